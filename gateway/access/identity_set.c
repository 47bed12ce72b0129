/*
 * One index finds everything: rows of (text, entry), in order of their text, whose first byte says what it is. Access keys stand in it by
 * their SHA-256, so that the time of a search says nothing about them.
 */
#include "gateway/access/identity_set.h"

#include "common/base/assert.h"
#include "common/base/digest.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "gateway/access/policy.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TEXTS_BYTES_MAX (1u << 30) /* IDENTITIES_MAX of them need a hundredth */
#define INDEX_TEXT_BYTES 320
#define ARN_BYTES 128

enum index_kind { BY_NAME = 'n', BY_KEY = 'k', BY_CANONICAL_ID = 'c', BY_NUMBER = 'a', BY_ARN = 'r', BY_EMAIL = 'e' };

struct entry {
    struct identity identity;
    struct enc text;                   /* opened record: has secrets */
    struct policy *policy;             /* of a policy */
    struct policy *inlines[IDENTITY_INLINE_MAX];
    struct principal principal;        /* of a user */
    struct identity_set *set;
};

struct index_row {
    struct slice text;
    struct entry *entry;
    const struct identity_key *key;    /* BY_KEY */
};

struct identity_set {
    _Atomic uint32_t references;       /* of those who ask */
    _Atomic uint32_t memory;           /* one for them together, one for each principal */
    uint64_t revision;
    struct principal *root;
    struct arena texts;                /* nothing secret */
    struct entry **entries;
    size_t count, capacity;
    struct index_row *rows;
    size_t row_count, row_capacity;
};

/* ---- life ---- */

struct identity_set *identity_set_create(void)
{
    struct identity_set *set = mem_zalloc(sizeof(*set));
    atomic_init(&set->references, 1);
    atomic_init(&set->memory, 1);
    arena_init(&set->texts, TEXTS_BYTES_MAX);
    return set;
}

static void memory_release(struct identity_set *set)
{
    if (atomic_fetch_sub_explicit(&set->memory, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (size_t i = 0; i < set->count; i++) {
        struct entry *entry = set->entries[i];
        policy_destroy(entry->policy);
        for (size_t j = 0; j < IDENTITY_INLINE_MAX; j++) {
            policy_destroy(entry->inlines[j]);
        }
        enc_free(&entry->text);
        mem_free(entry);
    }
    principal_unref(set->root);
    arena_done(&set->texts);
    mem_free(set->entries);
    mem_free(set->rows);
    mem_free(set);
}

static void on_principal_ended(struct principal *principal)
{
    memory_release(container_of(principal, struct entry, principal)->set);
}

struct identity_set *identity_set_ref(struct identity_set *set)
{
    (void)atomic_fetch_add_explicit(&set->references, 1, memory_order_relaxed);
    return set;
}

static void secrets_wipe(struct identity *identity)
{
    for (uint32_t i = 0; i < identity->key_count; i++) {
        struct slice secret = identity->keys[i].secret_key;
        mem_wipe((void *)(uintptr_t)secret.data, secret.len); /* it lies in entry->text, which is ours */
    }
}

void identity_set_unref(struct identity_set *set)
{
    if (set == NULL || atomic_fetch_sub_explicit(&set->references, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (size_t i = 0; i < set->count; i++) {
        secrets_wipe(&set->entries[i]->identity);
        if (set->entries[i]->principal.destroy != NULL) {
            principal_unref(&set->entries[i]->principal);
        }
    }
    memory_release(set);
}

/* ---- the index ---- */

static void *text_alloc(struct identity_set *set, size_t bytes)
{
    void *text = arena_zalloc(&set->texts, bytes);
    ASSERT(text != NULL);
    return text;
}

/* The text as it stands in the index; `text` itself may be any that a client sent. False: nothing can be called so. */
static bool index_text(enum index_kind kind, struct slice text, char ret_text[INDEX_TEXT_BYTES], size_t *ret_len)
{
    ret_text[0] = (char)kind;
    if (kind == BY_KEY) {
        sha256_once(text.data, text.len, (uint8_t *)ret_text + 1);
        *ret_len = 1 + SHA256_BYTES;
        return true;
    }
    if (text.len >= INDEX_TEXT_BYTES) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        bool folds = (kind == BY_EMAIL || kind == BY_NAME) && text.data[i] >= 'A' && text.data[i] <= 'Z';
        ret_text[i + 1] = (char)(folds ? text.data[i] | 0x20 : text.data[i]);
    }
    *ret_len = text.len + 1;
    return true;
}

static void index_add(struct identity_set *set, enum index_kind kind, struct slice text, struct entry *entry,
                      const struct identity_key *key)
{
    char buffer[INDEX_TEXT_BYTES];
    size_t len = 0;
    if (!index_text(kind, text, buffer, &len)) {
        return;
    }
    if (set->row_count == set->row_capacity) {
        set->row_capacity = set->row_capacity > 0 ? 2 * set->row_capacity : 64;
        set->rows = mem_realloc(set->rows, set->row_capacity * sizeof(*set->rows));
    }
    char *copy = text_alloc(set, len);
    memcpy(copy, buffer, len);
    set->rows[set->row_count++] = (struct index_row){ slice_of(copy, len), entry, key };
}

static int row_compare(const void *a, const void *b)
{
    return slice_compare(((const struct index_row *)a)->text, ((const struct index_row *)b)->text);
}

static const struct index_row *index_find(const struct identity_set *set, enum index_kind kind, struct slice text)
{
    char buffer[INDEX_TEXT_BYTES];
    size_t len = 0;
    if (set->row_count == 0 || !index_text(kind, text, buffer, &len)) {
        return NULL;
    }
    const struct index_row wanted = { slice_of(buffer, len), NULL, NULL };
    return bsearch(&wanted, set->rows, set->row_count, sizeof(*set->rows), row_compare);
}

static struct entry *entry_find(const struct identity_set *set, enum identity_kind kind, struct slice name)
{
    char record_name[IDENTITY_RECORD_NAME_BYTES];
    if (name.len > IDENTITY_NAME_BYTES_MAX) {
        return NULL;
    }
    identity_record_name(kind, name, record_name);
    const struct index_row *row = index_find(set, BY_NAME, slice_str(record_name));
    return row != NULL ? row->entry : NULL;
}

/* ---- what it is made of ---- */

static struct entry *entry_add(struct identity_set *set)
{
    if (set->count == set->capacity) {
        set->capacity = set->capacity > 0 ? 2 * set->capacity : 64;
        set->entries = mem_realloc(set->entries, set->capacity * sizeof(struct entry *));
    }
    struct entry *entry = mem_zalloc(sizeof(*entry));
    entry->set = set;
    set->entries[set->count++] = entry;
    return entry;
}

/* Of a record that cannot be opened: its name says what it was. Names of a kind that a newer program made are left out. */
static bool damaged_name(struct identity_set *set, struct slice record_name, struct identity *ret)
{
    for (enum identity_kind kind = IDENTITY_USER; kind < IDENTITY_KIND_END; kind++) {
        struct slice prefix = slice_str(identity_kind_text(kind));
        struct slice name = slice_skip(record_name, prefix.len + 1);
        if (slice_starts(record_name, prefix) && record_name.data[prefix.len] == '/' && name.len > 0 &&
            name.len <= IDENTITY_NAME_BYTES_MAX) {
            char *copy = text_alloc(set, name.len);
            memcpy(copy, name.data, name.len);
            *ret = (struct identity){ .kind = kind, .name = slice_of(copy, name.len) };
            return true;
        }
    }
    return false;
}

void identity_set_add(struct identity_set *set, struct slice record_name, struct slice record,
                      const uint8_t key[SEALED_BOX_KEY_BYTES])
{
    struct enc text = ENC_INIT;
    struct identity identity;
    enum errc rc = identity_record_open(record_name, record, key, &text, &identity);
    if (rc != ERRC_OK && !damaged_name(set, record_name, &identity)) {
        enc_free(&text);
        return;
    }
    struct entry *entry = entry_add(set);
    entry->identity = identity;
    entry->identity.damage = rc;
    entry->text = text;
}

static void canned_add(struct identity_set *set)
{
    static const char *const names[] = { "readwrite", "readonly", "writeonly", "consoleAdmin", "diagnostics" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *text = policy_canned(slice_str(names[i]));
        ASSERT(text != NULL);
        entry_add(set)->identity = (struct identity){ .kind = IDENTITY_POLICY, .name = slice_str(names[i]),
                                                      .text = slice_str(text), .canned = true };
    }
}

/* ---- policies ---- */

static enum errc text_parse(struct slice name, struct slice text, struct policy **ret_policy)
{
    const struct policy_scope scope = { .kind = POLICY_IDENTITY };
    enum errc rc = policy_parse(text, &scope, ret_policy, NULL); /* it was good when it was taken: the story is for whoever puts it */
    if (rc == ERRC_OK) {
        policy_name_set(*ret_policy, name);
    }
    return rc;
}

static void policies_parse(struct entry *entry)
{
    struct identity *identity = &entry->identity;
    if (identity->damage != ERRC_OK) {
        return;
    }
    if (identity->kind == IDENTITY_POLICY) {
        identity->damage = text_parse(identity->name, identity->text, &entry->policy);
    }
    for (uint32_t i = 0; i < identity->inline_count; i++) {
        identity->refused = text_parse(identity->inlines[i].name, identity->inlines[i].text, &entry->inlines[i]) != ERRC_OK ||
            identity->refused;
    }
}

struct policy_list {
    const struct policy *items[(1 + IDENTITY_GROUPS_MAX) * (IDENTITY_ATTACHED_MAX + IDENTITY_INLINE_MAX)];
    size_t count;
    bool complete;
};

static void policies_collect(const struct identity_set *set, const struct entry *holder, struct policy_list *list)
{
    list->complete = list->complete && !holder->identity.refused && holder->identity.damage == ERRC_OK;
    for (uint32_t i = 0; i < holder->identity.inline_count && list->complete; i++) {
        list->items[list->count++] = holder->inlines[i];
    }
    for (uint32_t i = 0; i < holder->identity.attached_count && list->complete; i++) {
        const struct entry *policy = entry_find(set, IDENTITY_POLICY, holder->identity.attached[i]);
        list->complete = policy != NULL && policy->identity.damage == ERRC_OK;
        if (list->complete) {
            list->items[list->count++] = policy->policy;
        }
    }
}

/* A Deny that cannot be read must not turn into an Allow: such a user is refused until it is repaired. */
static void principal_policies(struct identity_set *set, struct entry *user)
{
    struct policy_list list = { .complete = true };
    policies_collect(set, user, &list);
    for (uint32_t i = 0; i < user->identity.group_count && list.complete; i++) {
        const struct entry *group = entry_find(set, IDENTITY_GROUP, user->identity.groups[i]);
        list.complete = group != NULL;
        if (list.complete) {
            policies_collect(set, group, &list);
        }
    }
    user->identity.refused = !list.complete;
    if (list.complete && list.count > 0) {
        const struct policy **copy = text_alloc(set, list.count * sizeof(*copy));
        memcpy(copy, list.items, list.count * sizeof(*copy));
        user->principal.policies = copy;
        user->principal.policy_count = list.count;
    }
}

/* ---- principals ---- */

static struct slice user_arn(struct identity_set *set, const struct identity *user)
{
    char *arn = text_alloc(set, ARN_BYTES);
    int len = snprintf(arn, ARN_BYTES, "arn:aws:iam::%.*s:user/%.*s", (int)user->account.len, (const char *)user->account.data,
                       (int)user->name.len, (const char *)user->name.data);
    ASSERT(len > 0 && len < ARN_BYTES);
    return slice_of(arn, (size_t)len);
}

static void principal_make(struct identity_set *set, struct entry *entry)
{
    const struct identity *user = &entry->identity;
    char *canonical_id = text_alloc(set, CANONICAL_ID_BYTES + 1);
    account_canonical_id(user->account, canonical_id);
    entry->principal = (struct principal){
        .references = 1, .kind = PRINCIPAL_USER, .name = user->name, .user_id = user->id, .arn = user_arn(set, user),
        .owns_account = user->owns_account,
        .account = { user->account, slice_of(canonical_id, CANONICAL_ID_BYTES), user->display_name, user->email },
        .destroy = on_principal_ended,
    };
    (void)atomic_fetch_add_explicit(&set->memory, 1, memory_order_relaxed);
}

static void principal_index(struct identity_set *set, struct entry *entry)
{
    const struct identity *user = &entry->identity;
    index_add(set, BY_ARN, entry->principal.arn, entry, NULL);
    for (uint32_t i = 0; i < user->key_count; i++) {
        index_add(set, BY_KEY, user->keys[i].access_key, entry, &user->keys[i]);
    }
    if (user->owns_account) {
        index_add(set, BY_NUMBER, user->account, entry, NULL);
        index_add(set, BY_CANONICAL_ID, entry->principal.account.canonical_id, entry, NULL);
    }
    if (user->owns_account && user->email.len > 0) {
        index_add(set, BY_EMAIL, user->email, entry, NULL);
    }
}

/* Names of an account are those of the user whose it is, for everybody in it. */
static void account_join(struct identity_set *set, struct entry *entry)
{
    const struct index_row *owner = index_find(set, BY_NUMBER, entry->identity.account);
    struct account *account = &entry->principal.account;
    if (slice_equal(entry->identity.account, set->root->account.number)) {
        *account = set->root->account;
    } else if (owner != NULL) {
        *account = owner->entry->principal.account;
    }
}

static bool is_user(const struct entry *entry)
{
    return entry->identity.kind == IDENTITY_USER && entry->identity.damage == ERRC_OK;
}

static int entry_compare(const void *a, const void *b)
{
    const struct identity *left = &(*(struct entry *const *)a)->identity;
    const struct identity *right = &(*(struct entry *const *)b)->identity;
    return left->kind != right->kind ? (left->kind > right->kind) - (left->kind < right->kind)
                                     : slice_compare(left->name, right->name);
}

void identity_set_finish(struct identity_set *set, uint64_t revision, struct principal *root)
{
    set->revision = revision;
    set->root = principal_ref(root);
    canned_add(set);
    qsort(set->entries, set->count, sizeof(struct entry *), entry_compare);
    for (size_t i = 0; i < set->count; i++) {
        char name[IDENTITY_RECORD_NAME_BYTES];
        struct entry *entry = set->entries[i];
        identity_record_name(entry->identity.kind, entry->identity.name, name);
        index_add(set, BY_NAME, slice_str(name), entry, NULL);
        policies_parse(entry);
        if (is_user(entry)) {
            principal_make(set, entry);
            principal_index(set, entry);
        }
    }
    qsort(set->rows, set->row_count, sizeof(*set->rows), row_compare);
    for (size_t i = 0; i < set->count; i++) {
        if (is_user(set->entries[i])) {
            account_join(set, set->entries[i]);
            principal_policies(set, set->entries[i]);
        }
    }
}

/* ---- questions ---- */

bool identity_set_login(struct identity_set *set, struct slice access_key, uint64_t wall_ms, struct identity_login *ret_login)
{
    const struct index_row *row = index_find(set, BY_KEY, access_key);
    if (row == NULL || row->entry->identity.disabled || row->entry->identity.refused || row->key->disabled ||
        (row->key->expires_ms != 0 && wall_ms >= row->key->expires_ms)) {
        return false;
    }
    *ret_login = (struct identity_login){ principal_ref(&row->entry->principal), row->key->secret_key };
    return true;
}

struct principal *identity_set_by_canonical_id(const struct identity_set *set, struct slice canonical_id)
{
    if (slice_equal(canonical_id, set->root->account.canonical_id)) {
        return principal_ref(set->root);
    }
    const struct index_row *row = index_find(set, BY_CANONICAL_ID, canonical_id);
    return row != NULL ? principal_ref(&row->entry->principal) : NULL;
}

struct principal *identity_set_by_email(const struct identity_set *set, struct slice email)
{
    const struct index_row *row = index_find(set, BY_EMAIL, email);
    return row != NULL ? principal_ref(&row->entry->principal) : NULL;
}

/* An ARN without an account, as MinIO's tools write it (policy.h). */
static bool user_exists(const struct identity_set *set, struct slice name)
{
    const struct identity *user = identity_set_find(set, IDENTITY_USER, name);
    return user != NULL && slice_equal(user->name, name);
}

bool identity_set_exists(const struct identity_set *set, struct slice name)
{
    static const char user_prefix[] = "arn:aws:iam:::user/";
    if (slice_starts(name, slice_str(user_prefix))) {
        return user_exists(set, slice_skip(name, sizeof(user_prefix) - 1));
    }
    return slice_equal(name, set->root->account.canonical_id) || index_find(set, BY_CANONICAL_ID, name) != NULL ||
           index_find(set, BY_ARN, name) != NULL || index_find(set, BY_NUMBER, name) != NULL;
}

uint64_t identity_set_revision(const struct identity_set *set)
{
    return set->revision;
}

size_t identity_set_count(const struct identity_set *set)
{
    return set->count;
}

const struct identity *identity_set_at(const struct identity_set *set, size_t index)
{
    ASSERT(index < set->count);
    return &set->entries[index]->identity;
}

const struct identity *identity_set_find(const struct identity_set *set, enum identity_kind kind, struct slice name)
{
    const struct entry *entry = entry_find(set, kind, name);
    return entry != NULL ? &entry->identity : NULL;
}

const struct identity *identity_set_key_owner(const struct identity_set *set, struct slice access_key)
{
    const struct index_row *row = index_find(set, BY_KEY, access_key);
    return row != NULL ? &row->entry->identity : NULL;
}

const struct identity *identity_set_email_owner(const struct identity_set *set, struct slice email)
{
    const struct index_row *row = index_find(set, BY_EMAIL, email);
    return row != NULL ? &row->entry->identity : NULL;
}

const struct principal *identity_set_principal(const struct identity *user)
{
    ASSERT(user->kind == IDENTITY_USER);
    ASSERT(user->damage == ERRC_OK);
    return &((const struct entry *)(const void *)((const char *)user - offsetof(struct entry, identity)))->principal;
}
