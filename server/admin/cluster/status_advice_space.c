/* Advice about full disks, and about data with less parity than the disks allow. */
#include "common/base/amount_text.h"
#include "common/base/codec.h"
#include "common/base/mem.h"
#include "server/admin/cluster/status_advice_parts.h"

#include <string.h>

#define NAMES_SHOWN 10

static void weak_buckets_advise(const struct advice *advice, long long count)
{
    struct enc names = ENC_INIT;
    long long shown = 0;
    const char *name;
    json_t *scheme;
    json_object_foreach(json_object_get(advice->status, "weak_buckets"), name, scheme)
    {
        if (shown < NAMES_SHOWN) {
            enc_format(&names, "%s%s (%s)", shown++ > 0 ? ", " : "", name, json_string_value(scheme));
        }
    }
    if (count > shown) {
        enc_format(&names, " and %lld more", count - shown);
    }
    advise(advice->notices, "weak_buckets", "cairn bucket upgrade",
           "%lld %s less parity than the default scheme %s, even for new objects: %.*s. An upgrade converts the stored data too.", count,
           count == 1 ? "bucket has" : "buckets have", text_of(advice->status, "erasure"), (int)names.len, (const char *)names.data);
    enc_free(&names);
}

void status_advice_parity(const struct advice *advice)
{
    const json_t *status = advice->status;
    char amount[AMOUNT_TEXT_BYTES];
    if (text_of(status, "scheme_with_parity")[0] != '\0') {
        char *command = mem_format("cairn class set STANDARD %s", text_of(status, "scheme_with_parity"));
        advise(advice->notices, "weak_default", command,
               "The default scheme has no parity, although there are enough disks. Change it, and then run 'cairn bucket upgrade'.");
        mem_free(command);
    }
    if (number_of(status, "weak_bucket_count") > 0) {
        weak_buckets_advise(advice, number_of(status, "weak_bucket_count"));
    } else if (number_of(status, "weak_data_bytes") > 0) {
        advise(advice->notices, "weak_data", "cairn bucket upgrade --wait",
               "%s of older data has less parity than the default scheme %s. Start an upgrade, or wait for the one that is running. "
               "Objects and buckets with a class of their own need 'cairn batch change-class'.",
               amount_text_size((uint64_t)number_of(status, "weak_data_bytes"), amount), text_of(status, "erasure"));
    }
}

static const char *limit_text(const char *kind)
{
    if (strcmp(kind, "option") == 0) {
        return "the cap of --dir-limit. Delete objects, or restart with a larger cap.";
    }
    if (strcmp(kind, "quota") == 0) {
        return "the quota of its btrfs subvolume. Delete objects, or raise it with 'btrfs qgroup limit'.";
    }
    return "a quota or another limit that df does not show. Delete objects, or raise it and then delete the file 'limit' there.";
}

static void limits_advise(const struct advice *advice, json_t *list)
{
    const json_t *limits = json_object_get(advice->status, "space_limits"), *first = json_array_get(limits, 0);
    if (first == NULL) {
        return;
    }
    struct enc place = ENC_INIT;
    if (advice->is_cluster && text_of(first, "node")[0] != '\0') {
        enc_format(&place, "%s:", text_of(first, "node"));
    }
    enc_format(&place, "%s", text_of(first, "path")[0] != '\0' ? text_of(first, "path") : "A voter's directory");
    if (json_array_size(limits) > 1) {
        enc_format(&place, " (and %zu more)", json_array_size(limits) - 1);
    }
    advise(list, "space_limit", "cairn space", "%.*s has reached %s", (int)place.len, (const char *)place.data,
           limit_text(text_of(first, "kind")));
    enc_free(&place);
}

void status_advice_space(const struct advice *advice)
{
    const bool refuses_writes = text_of(advice->status, "writes_refused")[0] != '\0';
    limits_advise(advice, refuses_writes ? advice->problems : advice->notices);
    const json_t *largest = json_object_get(advice->status, "space_advice");
    if (!json_is_object(largest)) {
        return;
    }
    advise(refuses_writes ? advice->problems : advice->notices, "disks_full", "cairn space", "%s are full. %s",
           refuses_writes ? "The disks" : "Some disks", text_of(largest, "text"));
}
