#include "features/replication/site/site_change.h"

#include "common/base/bytes.h"
#include "common/base/digest.h"
#include "gateway/access/identity_record.h"

#define SINGLE_PARTS_MAX 6 /* that an identity has at most once */

_Static_assert(SINGLE_PARTS_MAX + 3 * IDENTITY_KEYS_MAX + IDENTITY_ATTACHED_MAX + IDENTITY_INLINE_MAX + IDENTITY_GROUPS_MAX <=
                   SITE_PARTS_MAX,
               "an identity's parts must fit");

struct part {
    enum site_part kind;
    struct slice name;
    uint64_t digest;
};

/* ---- parts ---- */

/* Never 0. */
static uint64_t digest_of(struct slice bytes)
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(bytes.data, bytes.len, hash);
    return load_le64(hash) | 1;
}

static void part_put(struct enc *out, enum site_part kind, struct slice name, struct slice content)
{
    enc_u8(out, (uint8_t)kind);
    enc_bytes(out, name);
    enc_u64(out, digest_of(content));
}

static bool part_next(struct dec *parts, struct part *ret)
{
    const uint8_t kind = dec_u8(parts);
    ret->kind = (enum site_part)kind;
    ret->name = dec_bytes(parts);
    ret->digest = dec_u64(parts);
    return !parts->failed && kind < SITE_PART_END;
}

static uint64_t part_find(struct slice parts, enum site_part kind, struct slice name)
{
    struct dec dec = dec_of(parts);
    for (struct part part; part_next(&dec, &part);) {
        if (part.kind == kind && slice_equal(part.name, name)) {
            return part.digest;
        }
    }
    return 0;
}

static void key_parts_put(struct enc *out, const struct identity_key *key)
{
    part_put(out, SITE_PART_KEY, key->access_key, key->secret_key);
    if (key->disabled) {
        part_put(out, SITE_PART_KEY_DISABLED, key->access_key, SLICE_EMPTY);
    }
    if (key->expires_ms != 0 || key->policy.len > 0) {
        struct enc limits = ENC_INIT;
        enc_uint(&limits, key->expires_ms);
        enc_bytes(&limits, key->policy);
        part_put(out, SITE_PART_KEY_LIMITS, key->access_key, enc_slice(&limits));
        enc_free(&limits);
    }
}

static void identity_parts_put(struct enc *out, const struct identity *identity)
{
    const struct {
        enum site_part kind;
        bool exists;
        struct slice content;
    } singles[SINGLE_PARTS_MAX] = {
        { SITE_PART_IDENTITY, true, identity->id },
        { SITE_PART_DISABLED, identity->disabled, SLICE_EMPTY },
        { SITE_PART_SUSPENDED, identity->suspends_account, SLICE_EMPTY },
        { SITE_PART_BOUNDARY, identity->boundary.len > 0, identity->boundary },
        { SITE_PART_DOCUMENT, identity->text.len > 0, identity->text },
        { SITE_PART_TAGS, identity->tags.len > 0, identity->tags },
    };
    for (size_t i = 0; i < SINGLE_PARTS_MAX; i++) {
        if (singles[i].exists) {
            part_put(out, singles[i].kind, SLICE_EMPTY, singles[i].content);
        }
    }
    for (uint32_t i = 0; i < identity->key_count; i++) {
        key_parts_put(out, &identity->keys[i]);
    }
    for (uint32_t i = 0; i < identity->attached_count; i++) {
        part_put(out, SITE_PART_ATTACHED, identity->attached[i], SLICE_EMPTY);
    }
    for (uint32_t i = 0; i < identity->inline_count; i++) {
        part_put(out, SITE_PART_INLINE, identity->inlines[i].name, identity->inlines[i].text);
    }
    for (uint32_t i = 0; i < identity->group_count; i++) {
        part_put(out, SITE_PART_GROUP, identity->groups[i], SLICE_EMPTY);
    }
}

void site_parts_encode(struct enc *out, enum site_scope scope, const struct site_item *item)
{
    struct identity identity;
    enum identity_kind kind;
    struct slice name;
    if (scope == SITE_IDENTITIES && identity_record_name_split(item->name, &kind, &name) &&
        identity_record_decode(item->value, &identity) == ERRC_OK) {
        identity_parts_put(out, &identity);
    } else if (scope != SITE_BLOCKS || item->value.len > 0) { /* an empty block is none */
        part_put(out, SITE_PART_VALUE, SLICE_EMPTY, item->value);
    }
}

/* ---- the baseline ---- */

static uint64_t path_of(const struct site_place *place, struct slice item_name, const struct part *part)
{
    struct enc path = ENC_INIT;
    enc_u8(&path, place->scope);
    enc_bytes(&path, place->bucket);
    enc_bytes(&path, item_name);
    enc_u8(&path, (uint8_t)part->kind);
    enc_bytes(&path, part->name);
    const uint64_t digest = digest_of(enc_slice(&path));
    enc_free(&path);
    return digest;
}

void site_baseline_append(struct enc *baseline, const struct site_place *place, const struct site_item *item)
{
    struct enc parts = ENC_INIT;
    site_parts_encode(&parts, place->scope, item);
    struct dec dec = dec_of(enc_slice(&parts));
    for (struct part part; part_next(&dec, &part);) {
        enc_u64(baseline, path_of(place, item->name, &part));
        enc_u64(baseline, part.digest);
    }
    enc_free(&parts);
}

static uint64_t baseline_find(struct slice baseline, uint64_t path)
{
    const size_t entry_bytes = 2 * sizeof(uint64_t);
    for (size_t at = 0; at + entry_bytes <= baseline.len; at += entry_bytes) {
        if (load_le64(baseline.data + at) == path) {
            return load_le64(baseline.data + at + sizeof(uint64_t));
        }
    }
    return 0;
}

/* ---- changes ---- */

static bool both_have(const struct site_change_query *query, enum site_part kind, struct slice name)
{
    return part_find(query->here, kind, name) != 0 && part_find(query->there, kind, name) != 0;
}

/* The details of something that one site lacks say nothing more. An unreadable record has none, but has not lost them. */
static bool is_comparable(const struct site_change_query *query, const struct part *part)
{
    switch (part->kind) {
    case SITE_PART_VALUE:
    case SITE_PART_IDENTITY:
        return query->here.len == 0 || query->there.len == 0 || both_have(query, part->kind, SLICE_EMPTY);
    case SITE_PART_KEY_DISABLED:
    case SITE_PART_KEY_LIMITS:
        return both_have(query, SITE_PART_KEY, part->name);
    default:
        return both_have(query, SITE_PART_IDENTITY, SLICE_EMPTY);
    }
}

/* A group or a policy grants nothing by itself, and the removal of its members or holders is a change of theirs. */
static bool identity_grants_access(struct slice record_name)
{
    enum identity_kind kind;
    struct slice name;
    return identity_record_name_split(record_name, &kind, &name) && kind != IDENTITY_GROUP && kind != IDENTITY_POLICY;
}

/* A policy's new text may grant more as well as less, so it is never taken for a revocation. */
static bool takes_access_away(const struct site_change_query *query, const struct site_change *change)
{
    switch (change->part) {
    case SITE_PART_VALUE:
        return change->here == 0 && query->place->scope == SITE_DOCUMENTS && query->item_name.data[0] == META_DOC_POLICY;
    case SITE_PART_IDENTITY:
        return change->here == 0 && identity_grants_access(query->item_name);
    case SITE_PART_KEY:
        return change->there != 0; /* it was deleted, or its secret was replaced */
    case SITE_PART_DISABLED:
    case SITE_PART_SUSPENDED:
    case SITE_PART_KEY_DISABLED:
        return change->here != 0;
    case SITE_PART_ATTACHED:
    case SITE_PART_INLINE:
    case SITE_PART_GROUP:
        return change->here == 0;
    default:
        return false;
    }
}

static struct site_change change_of(const struct site_change_query *query, const struct part *part)
{
    struct site_change change = { .part = part->kind,
                                  .name = part->name,
                                  .here = part_find(query->here, part->kind, part->name),
                                  .there = part_find(query->there, part->kind, part->name) };
    if (query->baseline == NULL) {
        return change;
    }
    change.before = baseline_find(*query->baseline, path_of(query->place, query->item_name, part));
    change.origin = change.before == change.there ? SITE_ORIGIN_HERE : change.before == change.here ? SITE_ORIGIN_THERE : SITE_ORIGIN_BOTH;
    change.is_revocation = change.origin == SITE_ORIGIN_HERE && takes_access_away(query, &change);
    return change;
}

size_t site_changes_find(const struct site_change_query *query, struct site_change ret_changes[SITE_CHANGES_MAX])
{
    struct dec here = dec_of(query->here), there = dec_of(query->there);
    struct part part;
    size_t count = 0;
    while (count < SITE_CHANGES_MAX && part_next(&here, &part)) {
        if (part_find(query->there, part.kind, part.name) != part.digest && is_comparable(query, &part)) {
            ret_changes[count++] = change_of(query, &part);
        }
    }
    while (count < SITE_CHANGES_MAX && part_next(&there, &part)) {
        if (part_find(query->here, part.kind, part.name) == 0 && is_comparable(query, &part)) {
            ret_changes[count++] = change_of(query, &part);
        }
    }
    return count;
}

/* ---- words ---- */

static const struct part_words {
    const char *noun; /* the part's name and "of" follow it; NULL: the subject itself is meant */
    const char *added, *removed, *changed;
} part_words[SITE_PART_END] = {
    [SITE_PART_VALUE] = { NULL, "created", "deleted", "changed" },
    [SITE_PART_IDENTITY] = { NULL, "created", "deleted", "deleted and created again" },
    [SITE_PART_DISABLED] = { NULL, "disabled", "enabled", "changed" },
    [SITE_PART_SUSPENDED] = { "the account", "suspended", "resumed", "changed" },
    [SITE_PART_KEY] = { "key ", "created", "deleted", "given a new secret" },
    [SITE_PART_KEY_DISABLED] = { "key ", "disabled", "enabled", "changed" },
    [SITE_PART_KEY_LIMITS] = { "the expiry or policy of key ", "set", "removed", "changed" },
    [SITE_PART_ATTACHED] = { "policy ", "attached", "detached", "changed" },
    [SITE_PART_INLINE] = { "inline policy ", "added", "removed", "changed" },
    [SITE_PART_GROUP] = { "the membership in group ", "added", "removed", "changed" },
    [SITE_PART_BOUNDARY] = { "the permissions boundary", "set", "removed", "changed" },
    [SITE_PART_DOCUMENT] = { "the document", "set", "removed", "changed" },
    [SITE_PART_TAGS] = { "the set of tags", "added", "removed", "changed" },
};

static const char *action_of(const struct part_words *words, uint64_t before, uint64_t after)
{
    return before == 0 ? words->added : after == 0 ? words->removed : words->changed;
}

void site_change_describe(struct enc *out, const struct site_change *change, const char *subject)
{
    const struct part_words *words = &part_words[change->part];
    const char *here = action_of(words, change->there, change->here), *there = action_of(words, change->here, change->there);
    if (words->noun != NULL) {
        enc_format(out, "%s", words->noun);
        enc_raw(out, change->name.data, change->name.len);
        enc_format(out, " of ");
    }
    switch (change->origin) {
    case SITE_ORIGIN_HERE:
        enc_format(out, "%s was %s here", subject, here);
        return;
    case SITE_ORIGIN_THERE:
        enc_format(out, "%s was %s there", subject, there);
        return;
    case SITE_ORIGIN_BOTH:
        enc_format(out, "%s was %s here and %s there", subject, action_of(words, change->before, change->here),
                   action_of(words, change->before, change->there));
        return;
    case SITE_ORIGIN_UNKNOWN:
        enc_format(out, "%s was either %s here or %s there", subject, here, there);
        return;
    }
}

const char *site_origin_word(enum site_origin origin)
{
    static const char *const words[] = { "unknown", "here", "there", "both" };
    return words[origin];
}
