#include "common/base/assert.h"
#include "common/messages/metadata_parts.h"

#include <string.h>

static FIELDS(rule,
    BYTES(meta_replication_rule, prefix, KEY_BYTES_MAX),
    BYTES(meta_replication_rule, tags, BYTES_ANY),
    BYTES(meta_replication_rule, storage_class, 64),
    FLAGS,
    FLAG(meta_replication_rule, markers),
    FLAG(meta_replication_rule, deletes),
    FLAG(meta_replication_rule, existing),
    FLAG(meta_replication_rule, replicas),
    FLAG(meta_replication_rule, kms),
    WHEN(meta_replication_rule, kms, 1, 1),
    BYTES(meta_replication_rule, replica_key, BYTES_ANY),
    WHEN(meta_replication_rule, kms, 1, 1),
    BYTES(meta_replication_rule, author, BYTES_ANY));

void meta_replication_rule_encode(struct enc *enc, const struct meta_replication_rule *in)
{
    fields_encode(enc, &rule_fields, in);
}

static bool tag_is_among(const struct meta_pair *wanted, struct slice tags)
{
    struct meta_pair tag;
    for (size_t at = 0; meta_pairs_next(tags, &at, &tag);) {
        if (slice_equal(tag.name, wanted->name) && slice_equal(tag.value, wanted->value)) {
            return true;
        }
    }
    return false;
}

bool meta_replication_rule_find(struct slice rules, struct slice key, const struct slice *tags, struct meta_replication_rule *ret)
{
    bool fits = false;
    for (struct dec dec = dec_of(rules); !fits && !dec.failed && dec_left(&dec) > 0;) {
        struct meta_pair wanted;
        *ret = (struct meta_replication_rule){ .markers = false };
        fields_decode_part(&dec, &rule_fields, ret);
        fits = !dec.failed && slice_starts(key, ret->prefix);
        for (size_t at = 0; fits && tags != NULL && meta_pairs_next(ret->tags, &at, &wanted);) {
            fits = tag_is_among(&wanted, *tags);
        }
    }
    return fits;
}

bool meta_replication_rules_want_existing(struct slice rules)
{
    struct meta_replication_rule rule = { .existing = false };
    for (struct dec dec = dec_of(rules); !rule.existing && !dec.failed && dec_left(&dec) > 0;) {
        fields_decode_part(&dec, &rule_fields, &rule);
    }
    return rule.existing;
}

struct slice meta_replication_rules_prefix(struct slice rules)
{
    struct slice common = SLICE_EMPTY;
    bool is_first = true;
    for (struct dec dec = dec_of(rules); dec_left(&dec) > 0; is_first = false) {
        struct meta_replication_rule rule = { .existing = false };
        fields_decode_part(&dec, &rule_fields, &rule);
        if (dec.failed) {
            return SLICE_EMPTY;
        }
        if (is_first) {
            common = rule.prefix;
        }
        while (!slice_starts(rule.prefix, common)) {
            common.len--;
        }
    }
    return common;
}

struct meta_destination meta_mirror_destination(enum meta_mirror_start start)
{
    static const uint8_t everything[] = { 0, 0, 0, 0x0f }; /* one rule: no prefix, tags or class; all flags */
    static const uint8_t only_new[] = { 0, 0, 0, 0x0b };
    return (struct meta_destination){ .rules = slice_of(start == META_MIRROR_FOLLOW ? only_new : everything, sizeof(everything)) };
}

FIELDS(meta_destination,
    BYTES(meta_destination, remote, META_REMOTE_NAME_BYTES_MAX),
    BYTES(meta_destination, bucket, BUCKET_NAME_BYTES_MAX),
    BYTES(meta_destination, rules, META_DOCUMENT_BYTES_MAX),
    UINT(meta_destination, edition),
    UINT(meta_destination, resyncs),
    UINT(meta_destination, since));

FIELDS(meta_lag,
    UINT(meta_lag, pending),
    UINT(meta_lag, pending_bytes),
    UINT(meta_lag, failed));

void meta_plan_encode(struct enc *enc, const struct meta_plan *in)
{
    for (unsigned slot = 0; slot < META_SLOTS; slot++) {
        fields_encode(enc, &meta_destination_fields, &in->slots[slot]);
    }
}

bool meta_plan_decode(struct slice bytes, struct meta_plan *ret)
{
    struct dec dec = dec_of(bytes);
    memset(ret, 0, sizeof(*ret));
    for (unsigned slot = 0; bytes.len > 0 && slot < META_SLOTS; slot++) {
        fields_decode_part(&dec, &meta_destination_fields, &ret->slots[slot]);
    }
    return dec_done(&dec);
}

struct slice meta_replica_reader_name(struct slice remote, unsigned slot, char ret_text[META_REPLICA_READER_BYTES])
{
    ASSERT(remote.len > 0 && remote.len <= META_REMOTE_NAME_BYTES_MAX && slot < META_SLOTS);
    memcpy(ret_text, remote.data, remote.len);
    ret_text[remote.len] = '/';
    ret_text[remote.len + 1] = (char)('0' + slot);
    return slice_of(ret_text, remote.len + 2);
}

bool meta_replica_reader_parse(struct slice name, struct slice *ret_remote, unsigned *ret_slot)
{
    if (name.len < 3 || name.data[name.len - 2] != '/') {
        return false;
    }
    *ret_remote = slice_of(name.data, name.len - 2);
    *ret_slot = (unsigned)(name.data[name.len - 1] - '0');
    return *ret_slot < META_SLOTS;
}

FIELDS(meta_replica,
    IMPLIED(meta_replica, given),
    FLAGS,
    FLAG(meta_replica, null_version),
    FLAG(meta_replica, is_mirror),
    U64(meta_replica, alias),
    U64(meta_replica, nonce),
    UINT(meta_replica, mtime_ms),
    U64(meta_replica, origin),
    U64(meta_replica, here),
    BYTES(meta_replica, etag, ETAG_BYTES_MAX),
    BYTES(meta_replica, owner, 128),
    PART(meta_replica, attributes, meta_attributes));
