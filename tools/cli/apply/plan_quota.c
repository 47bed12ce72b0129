/* Quotas of users and buckets: the limits that the file names, and no others. */
#include "tools/cli/apply/apply_parts.h"

#include <string.h>

static const struct {
    const char *key, *member;
    bool is_size;
} limits[] = {
    { "size", "max_bytes", true },
    { "objects", "max_objects", false },
    { "soft_size", "soft_bytes", true },
    { "soft_objects", "soft_objects", false },
};

/* In the largest unit that says it exactly: "1TB" is to come back as it was written, not as 931.3 GiB. */
static void limit_write(struct enc *out, const json_t *limit, bool is_size)
{
    static const char *const units[2][6] = { { "B", "kB", "MB", "GB", "TB", "PB" }, { "B", "KiB", "MiB", "GiB", "TiB", "PiB" } };
    long long amounts[2] = { json_integer_value(limit), json_integer_value(limit) };
    size_t powers[2] = { 0, 0 };
    for (size_t i = 0; is_size && i < 2; i++) {
        for (long long base = i == 0 ? 1000 : 1024; powers[i] < 5 && amounts[i] > 0 && amounts[i] % base == 0; powers[i]++) {
            amounts[i] /= base;
        }
    }
    size_t best = amounts[1] < amounts[0];
    if (json_is_integer(limit)) {
        enc_format(out, "%lld%s", amounts[best], is_size ? units[best][powers[best]] : "");
    } else {
        enc_format(out, "none");
    }
}

static const json_t *own_quota(const json_t *shown, const char *scope)
{
    size_t index;
    json_t *quota;
    json_array_foreach(json_object_get(shown, "quotas"), index, quota) {
        if (apply_text(quota, "scope") != NULL && strcmp(apply_text(quota, "scope"), scope) == 0) {
            return quota;
        }
    }
    return NULL;
}

void apply_quota_plan(struct apply_plan *plan, const json_t *wanted, const json_t *shown)
{
    const json_t *quota = own_quota(shown, plan->kind);
    json_t *body = json_pack("{s:s,s:s}", "scope", plan->kind, "name", plan->name);
    struct enc words = ENC_INIT;
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        json_t *limit = json_object_get(wanted, limits[i].key);
        const json_t *there = json_object_get(quota, limits[i].member);
        if (limit == NULL || json_equal(limit, there != NULL ? there : json_null())) {
            continue;
        }
        (void)json_object_set(body, limits[i].member, limit);
        enc_format(&words, "%s%s ", words.len > 0 ? ", " : "", limits[i].key);
        if (json_is_integer(there)) {
            limit_write(&words, there, limits[i].is_size);
            enc_format(&words, " -> ");
        }
        limit_write(&words, limit, limits[i].is_size);
    }
    if (words.len > 0) {
        apply_plan_add(plan, quota == NULL ? APPLY_ADD : APPLY_CHANGE, apply_post_step, apply_post_data("quotas", json_incref(body)),
                       "quota of %.*s", (int)words.len, (const char *)words.data);
    }
    json_decref(body);
    enc_free(&words);
}
