#include "gateway/access/identity_entry.h"

#include "common/base/mem.h"
#include "gateway/access/policy/policy.h"
#include "gateway/access/policy/policy_document.h"

static struct identity_entry *entry_make(size_t more_bytes)
{
    struct identity_entry *entry = mem_zalloc(sizeof(*entry) + more_bytes);
    atomic_init(&entry->references, 1);
    entry->bytes = sizeof(*entry) + more_bytes;
    return entry;
}

/* NULL: it cannot be read. It was good when it was taken: the story is for whoever puts it. */
static struct policy *text_parse(struct identity_entry *entry, struct policy_scope scope, struct slice name, struct slice text)
{
    struct policy *policy = NULL;
    if (policy_parse(text, &scope, &policy, NULL) != ERRC_OK) {
        return NULL;
    }
    policy_name_set(policy, name);
    entry->bytes += policy_bytes(policy);
    return policy;
}

static struct policy_scope of_identity(bool star_is_iam, bool is_strict)
{
    return (struct policy_scope){ .kind = POLICY_IDENTITY, .star_is_iam = star_is_iam, .is_strict = is_strict, .takes_minio_forms = true };
}

static void policies_parse(struct identity_entry *entry)
{
    struct identity *identity = entry->identity;
    if (identity->kind == IDENTITY_POLICY) {
        entry->policy = text_parse(entry, of_identity(identity->star_is_iam, identity->is_strict), identity->name, identity->text);
        identity->damage = entry->policy != NULL ? ERRC_OK : ERRC_INVALID;
        entry->is_unreadable = entry->policy == NULL;
    } else if (identity->kind == IDENTITY_ROLE) {
        entry->policy =
            text_parse(entry, (struct policy_scope){ .kind = POLICY_TRUST, .pins = identity->pins }, slice_str("(trust)"), identity->text);
    }
    for (uint32_t i = 0; i < identity->inline_count; i++) {
        const struct identity_document *document = &identity->inlines[i];
        entry->inlines[i] = text_parse(entry, of_identity(document->star_is_iam, document->is_strict), document->name, document->text);
        entry->is_unreadable = entry->is_unreadable || entry->inlines[i] == NULL;
    }
    for (uint32_t i = 0; i < identity->key_count; i++) {
        const struct slice text = identity->keys[i].policy;
        const struct policy_scope scope = of_identity(false, identity->keys[i].is_strict);
        entry->of_keys[i] = text.len > 0 ? text_parse(entry, scope, slice_str("(of the key)"), text) : NULL;
    }
}

static void federated_parse(struct identity_entry *entry)
{
    struct session_token user;
    if (entry->identity->kind != IDENTITY_USER || entry->identity->text.len == 0) {
        return;
    }
    if (session_token_decode(entry->identity->text, &user) != ERRC_OK || user.use != SESSION_FOR_OWN_KEYS ||
        user.kind != SESSION_EXTERNAL) {
        entry->is_unreadable = true;
        return;
    }
    entry->federated = mem_alloc(sizeof(user));
    *entry->federated = user;
    entry->bytes += sizeof(user);
}

struct identity_entry *identity_entry_open(struct slice record_name, struct slice record, const uint8_t key[SEALED_BOX_KEY_BYTES])
{
    enum identity_kind kind;
    struct slice name;
    if (!identity_record_name_split(record_name, &kind, &name)) {
        return NULL;
    }
    struct identity_entry *entry = entry_make(sizeof(struct identity));
    enum errc rc = identity_record_open(record_name, record, key, &entry->text, entry->identity);
    if (rc == ERRC_OK) {
        policies_parse(entry);
        federated_parse(entry);
    } else {
        enc_raw(&entry->text, name.data, name.len);
        *entry->identity = (struct identity){ .kind = kind, .name = enc_slice(&entry->text), .damage = rc };
        entry->is_unreadable = true;
    }
    entry->bytes += entry->text.len;
    return entry;
}

struct identity_entry *identity_entry_canned(size_t index)
{
    const struct slice name = slice_str(policy_canned_name(index));
    struct identity_entry *entry = entry_make(sizeof(struct identity));
    *entry->identity = (struct identity){ .kind = IDENTITY_POLICY,
                                          .name = name,
                                          .account = slice_str(ACCOUNT_ROOT),
                                          .text = slice_str(policy_canned(name)),
                                          .canned = true };
    policies_parse(entry);
    entry->policy->is_built_in = true;
    return entry;
}

struct identity_entry *identity_entry_session(struct slice access_key, struct slice token, const uint8_t key[SEALED_BOX_KEY_BYTES])
{
    struct identity_entry *entry = entry_make(0);
    entry->session = mem_zalloc(sizeof(*entry->session));
    if (session_token_open(access_key, token, key, &entry->text, entry->session) != ERRC_OK) {
        identity_entry_unref(entry);
        return NULL;
    }
    if (entry->session->policy.len > 0) {
        entry->policy = text_parse(entry, of_identity(false, true), slice_str("(of the session)"), entry->session->policy);
        entry->is_unreadable = entry->policy == NULL;
    }
    entry->bytes += sizeof(*entry->session) + entry->text.len;
    return entry;
}

struct identity_entry *identity_entry_ref(struct identity_entry *entry)
{
    (void)atomic_fetch_add_explicit(&entry->references, 1, memory_order_relaxed);
    return entry;
}

void identity_entry_unref(struct identity_entry *entry)
{
    if (entry == NULL || atomic_fetch_sub_explicit(&entry->references, 1, memory_order_acq_rel) != 1) {
        return;
    }
    policy_destroy(entry->policy);
    for (size_t i = 0; i < IDENTITY_INLINE_MAX; i++) {
        policy_destroy(entry->inlines[i]);
    }
    for (size_t i = 0; i < IDENTITY_KEYS_MAX; i++) {
        policy_destroy(entry->of_keys[i]);
    }
    if (entry->text.len > 0) {
        mem_wipe(entry->text.data, entry->text.len);
    }
    enc_free(&entry->text);
    mem_free(entry->session);
    mem_free(entry->federated);
    mem_free(entry);
}
