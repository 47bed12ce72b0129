#include "gateway/access/principal_builder.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/access/text_list.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

static void pointer_add(struct enc *list, const void *pointer)
{
    enc_raw(list, &pointer, sizeof(pointer));
}

static void *pointer_at(const struct enc *list, size_t at)
{
    void *pointer;
    memcpy(&pointer, list->data + at, sizeof(pointer));
    return pointer;
}

static void built_destroy(struct principal *principal)
{
    struct built_principal *built = container_of(principal, struct built_principal, principal);
    for (size_t at = 0; at < built->held.len; at += sizeof(void *)) {
        identity_entry_unref(pointer_at(&built->held, at));
    }
    for (size_t at = 0; at < built->blocks.len; at += sizeof(void *)) {
        mem_free(pointer_at(&built->blocks, at));
    }
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        enc_free(&built->limits[kind]);
    }
    enc_free(&built->held);
    enc_free(&built->policies);
    enc_free(&built->keys);
    enc_free(&built->blocks);
    mem_free(built);
}

struct built_principal *principal_begin(enum principal_kind kind)
{
    struct built_principal *built = mem_zalloc(sizeof(*built));
    built->principal = (struct principal){ .references = 1, .kind = kind, .destroy = built_destroy };
    return built;
}

void principal_hold(struct built_principal *built, struct identity_entry *entry)
{
    pointer_add(&built->held, identity_entry_ref(entry));
    built->is_refused = built->is_refused || entry->is_unreadable;
}

static void *block_make(struct built_principal *built, size_t bytes)
{
    void *block = mem_alloc(bytes);
    pointer_add(&built->blocks, block);
    built->block_bytes += bytes;
    return block;
}

struct slice principal_text(struct built_principal *built, const char *format, ...)
{
    va_list args, again;
    va_start(args, format);
    va_copy(again, args);
    const size_t len = (size_t)vsnprintf(NULL, 0, format, args);
    char *text = block_make(built, len + 1);
    (void)vsnprintf(text, len + 1, format, again);
    va_end(again);
    va_end(args);
    return slice_of(text, len);
}

struct slice principal_arn(struct built_principal *built, const struct identity *identity)
{
    struct enc arn = ENC_INIT;
    identity_arn(identity, &arn);
    const struct slice text = principal_text(built, "%.*s", (int)arn.len, (const char *)arn.data);
    enc_free(&arn);
    return text;
}

void principal_account(struct built_principal *built, struct identity_set *set, struct slice number)
{
    const struct account *roots = &identity_set_config(set)->root->account;
    struct account *account = &built->principal.account;
    char canonical_id[CANONICAL_ID_BYTES + 1];
    account_canonical_id(number, canonical_id);
    *account = (struct account){ .number = number, .canonical_id = principal_text(built, "%s", canonical_id) };
    if (slice_equal(number, roots->number)) {
        account->display_name = principal_text(built, "%.*s", (int)roots->display_name.len, (const char *)roots->display_name.data);
        return;
    }
    const struct identity *owner = identity_set_get(set, identity_term_owner(account->canonical_id));
    if (owner != NULL) {
        pointer_add(&built->held, identity_entry_ref(identity_entry_of(owner))); /* his policies are his own affair */
        account->display_name = owner->display_name;
        account->email = owner->email;
        account->is_suspended = owner->suspends_account;
        built->is_refused = built->is_refused || owner->suspends_account;
    }
}

/* ---- policies ---- */

/* A Deny that cannot be read must not turn into an Allow: who has it is refused until it is repaired. */
static const struct identity *named_find(struct built_principal *built, struct identity_set *set, enum identity_kind kind,
                                         struct slice name)
{
    const struct identity *found = identity_set_find(set, kind, name);
    built->is_refused = built->is_refused || found == NULL;
    return found;
}

static void policy_add(struct enc *list, const struct policy *policy)
{
    if (policy != NULL) {
        pointer_add(list, policy);
    }
}

static void policy_grant(struct built_principal *built, const struct identity *policy)
{
    if (policy != NULL) {
        principal_hold(built, identity_entry_of(policy));
        policy_add(&built->policies, identity_entry_of(policy)->policy);
    }
}

static void holder_grant(struct built_principal *built, struct identity_set *set, const struct identity *holder)
{
    if (holder == NULL) {
        return;
    }
    principal_hold(built, identity_entry_of(holder));
    for (uint32_t i = 0; i < holder->inline_count; i++) {
        policy_add(&built->policies, identity_entry_of(holder)->inlines[i]);
    }
    for (uint32_t i = 0; i < holder->attached_count; i++) {
        policy_grant(built, named_find(built, set, IDENTITY_POLICY, holder->attached[i]));
    }
}

void principal_grant(struct built_principal *built, struct identity_set *set, const struct identity *identity)
{
    if (identity->kind == IDENTITY_POLICY) {
        policy_grant(built, identity);
        return;
    }
    holder_grant(built, set, identity);
    for (uint32_t i = 0; i < identity->group_count; i++) {
        const struct identity *group = named_find(built, set, IDENTITY_GROUP, identity->groups[i]);
        if (group != NULL && group->disabled) {
            built->principal.has_disabled_group = true;
            principal_hold(built, identity_entry_of(group));
        } else {
            holder_grant(built, set, group);
        }
    }
    for (uint32_t i = 0; i < identity->key_count; i++) {
        if (slice_equal(identity->keys[i].access_key, identity->name) && slice_equal_str(identity->account, ACCOUNT_ROOT)) {
            built->principal.is_minio_user = true;
        }
    }
    if (identity->boundary.len > 0) {
        principal_limit_named(built, set, PRINCIPAL_BOUNDARY, identity->boundary);
    }
    if (identity->kind == IDENTITY_USER || identity->kind == IDENTITY_ROLE) {
        principal_keys(built, "aws:PrincipalTag/", identity->tags);
    }
}

void principal_limit(struct built_principal *built, enum principal_limit_kind kind, const struct policy *policy)
{
    built->principal.limits[kind].applies = true;
    policy_add(&built->limits[kind], policy);
}

void principal_limit_named(struct built_principal *built, struct identity_set *set, enum principal_limit_kind kind, struct slice name)
{
    const struct identity *found = named_find(built, set, IDENTITY_POLICY, name);
    if (found != NULL) {
        principal_hold(built, identity_entry_of(found));
    }
    principal_limit(built, kind, found != NULL ? identity_entry_of(found)->policy : NULL);
}

/* ---- condition keys ---- */

/* An issuer that is called "aws" must not say where a request comes from. */
static bool is_no_claim(struct slice name)
{
    static const char *const services[] = { "aws:", "s3:", "sts:", "iam:", "cairn:" };
    bool is = false;
    for (size_t i = 0; i < sizeof(services) / sizeof(services[0]); i++) {
        is = is || (name.len >= strlen(services[i]) && strncasecmp((const char *)name.data, services[i], strlen(services[i])) == 0);
    }
    return is && !slice_equal_str(name, "aws:FederatedProvider");
}

void principal_keys(struct built_principal *built, const char *prefix, struct slice pairs)
{
    struct slice *values = pairs.len > 0 ? block_make(built, (text_list_count(pairs) / 2 + 1) * sizeof(*values)) : NULL;
    struct slice name, value, before = SLICE_EMPTY;
    for (size_t i = 0; text_pair_next(&pairs, &name, &value); i++) {
        values[i] = value;
        if (name.len == 0 || (*prefix == '\0' && is_no_claim(name))) {
            before = SLICE_EMPTY;
            continue;
        }
        if (slice_equal(name, before)) {
            ((struct principal_key *)(void *)(built->keys.data + built->keys.len))[-1].count++;
            continue;
        }
        const struct principal_key key = {
            *prefix != '\0' ? principal_text(built, "%s%.*s", prefix, (int)name.len, (const char *)name.data) : name, &values[i], 1
        };
        enc_raw(&built->keys, &key, sizeof(key));
        before = name;
    }
}

void principal_key(struct built_principal *built, const char *name, struct slice value)
{
    struct slice *kept = block_make(built, sizeof(*kept));
    const struct principal_key key = { slice_str(name), kept, 1 };
    *kept = value;
    enc_raw(&built->keys, &key, sizeof(key));
}

size_t principal_finish(struct built_principal *built)
{
    struct principal *principal = &built->principal;
    principal->policies = (const void *)built->policies.data;
    principal->policy_count = built->is_refused ? 0 : built->policies.len / sizeof(void *);
    for (size_t kind = 0; kind < PRINCIPAL_LIMITS; kind++) {
        principal->limits[kind].policies = (const void *)built->limits[kind].data;
        principal->limits[kind].count = built->limits[kind].len / sizeof(void *);
    }
    principal->keys = (const void *)built->keys.data;
    principal->key_count = built->keys.len / sizeof(struct principal_key);
    return sizeof(*built) + built->block_bytes + built->held.capacity + built->policies.capacity + built->keys.capacity +
           built->blocks.capacity;
}
