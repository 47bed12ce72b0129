#include "gateway/access/identity_login.h"

#include "common/base/digest.h"
#include "common/base/list.h"
#include "gateway/access/principal_builder.h"
#include "gateway/access/session_revocation.h"
#include "gateway/access/share_links.h"
#include "gateway/access/text_list.h"
#include "gateway/s3/s3_time.h"

#define TEXT(slice) (int)(slice).len, (slice).len > 0 ? (const char *)(slice).data : ""

static struct built_principal *kept(struct identity_set *set, struct identity_term term)
{
    struct principal *principal = identity_set_principal_kept(set, term);
    return principal != NULL ? container_of(principal, struct built_principal, principal) : NULL;
}

/* NULL: something has been missed since `misses`; a set with a source has failed then, and its verb with it. */
static struct built_principal *keep(struct identity_set *set, struct identity_term term, struct built_principal *built, uint64_t misses)
{
    if (identity_set_misses(set) != misses && identity_set_config(set)->source.fetch == NULL) {
        principal_unref(&built->principal);
        return NULL;
    }
    identity_set_principal_keep(set, term, &built->principal, principal_finish(built));
    return built;
}

static bool has_ended(uint64_t expires_ms, uint64_t wall_ms)
{
    return expires_ms != 0 && wall_ms >= expires_ms;
}

/* ---- users ---- */

static void holder_names(struct built_principal *built, const struct identity *holder)
{
    struct principal *principal = &built->principal;
    principal->arn = principal_arn(built, holder);
    principal->user_id = holder->id;
    if (holder->kind == IDENTITY_ROLE) {
        principal->role_arn = principal->arn;
        return;
    }
    principal->name = identity_short_name(holder->name);
    principal->full_name = principal->name.len < holder->name.len ? holder->name : SLICE_EMPTY;
    principal->owns_account = holder->owns_account;
}

static struct built_principal *holder_build(struct identity_set *set, const struct identity *holder)
{
    struct built_principal *built = principal_begin(holder->kind == IDENTITY_ROLE ? PRINCIPAL_ROLE : PRINCIPAL_USER);
    principal_grant(built, set, holder);
    principal_account(built, set, holder->account);
    holder_names(built, holder);
    return built;
}

/* `holder` may be that of a walk, and newer than what the set has. */
static struct built_principal *holder_get(struct identity_set *set, const struct identity *holder)
{
    const struct identity_term term = identity_term_name(holder->kind, holder->name);
    const uint64_t misses = identity_set_misses(set);
    struct built_principal *built = kept(set, term);
    identity_set_add(set, identity_entry_of(holder), NULL);
    return built != NULL ? built : keep(set, term, holder_build(set, holder), misses);
}

struct principal *identity_principal(struct identity_set *set, const struct identity *holder)
{
    struct built_principal *built = holder_get(set, holder);
    return built != NULL ? &built->principal : NULL;
}

bool identity_is_refused(struct identity_set *set, const struct identity *holder)
{
    struct built_principal *built = principal_begin(PRINCIPAL_USER);
    principal_grant(built, set, holder);
    principal_account(built, set, holder->account.len > 0 ? holder->account : slice_str(ACCOUNT_ROOT));
    const bool is_refused = built->is_refused;
    principal_unref(&built->principal);
    return is_refused;
}

/* Limits the principal to what this key of the user may. NULL: he has no such key, or it is out of use. */
static const struct identity_key *key_use(struct built_principal *built, const struct identity *user, struct slice access_key)
{
    uint32_t i = 0;
    while (i < user->key_count && !slice_equal(user->keys[i].access_key, access_key)) {
        i++;
    }
    if (i == user->key_count || user->keys[i].disabled || user->disabled) {
        return NULL;
    }
    if (user->keys[i].policy.len > 0) { /* one that cannot be read allows nothing */
        principal_limit(built, PRINCIPAL_KEY_POLICY, identity_entry_of(user)->of_keys[i]);
    }
    return &user->keys[i];
}

static bool is_revoked_link(struct identity_set *set, const struct session_token *session)
{
    char name[SHARE_LINKS_NAME_BYTES];
    struct share_link link;
    if (session->use != SESSION_FOR_LINK || session->sign_in.len == 0) {
        return false;
    }
    const struct identity *list = identity_set_find(set, IDENTITY_REVOCATIONS, share_links_name(session, name));
    return list == NULL || !share_links_find(list->text, session->sign_in, &link);
}

static struct built_principal *session_build(struct identity_set *set, struct identity_entry *entry, const struct session_token *session);

static struct built_principal *key_owner_build(struct identity_set *set, const struct identity *user)
{
    struct identity_entry *entry = identity_entry_of(user);
    if (entry->federated == NULL) {
        return holder_build(set, user);
    }
    struct built_principal *built = session_build(set, entry, entry->federated);
    principal_grant(built, set, user);
    return built;
}

enum login_outcome identity_login_key(struct identity_set *set, struct slice access_key, uint64_t wall_ms, struct identity_login *ret)
{
    const struct identity_term term = identity_term_key(access_key);
    const uint64_t misses = identity_set_misses(set);
    struct built_principal *built = kept(set, term);
    const struct identity *user = built == NULL ? identity_set_get(set, term) : NULL;
    if (user != NULL) {
        built = key_owner_build(set, user);
        const struct identity_key *key = key_use(built, user, access_key);
        built->is_refused = built->is_refused || key == NULL;
        built->secret_key = key != NULL ? key->secret_key : SLICE_EMPTY;
        built->expires_ms = key != NULL ? key->expires_ms : 0;
        built = keep(set, term, built, misses);
    }
    if (built == NULL || built->is_refused || has_ended(built->expires_ms, wall_ms)) {
        return LOGIN_UNKNOWN;
    }
    *ret = (struct identity_login){ &built->principal, built->secret_key, &built->note_ms, built->expires_ms };
    return LOGIN_OK;
}

/* ---- sessions ---- */

/* The very one that was there when the session began: not another of its name. */
static const struct identity *same_find(struct identity_set *set, enum identity_kind kind, struct slice name, struct slice id)
{
    const struct identity *found = identity_set_find(set, kind, name);
    return found != NULL && !found->disabled && slice_equal(found->id, id) ? found : NULL;
}

/* Root's sessions from STS are no root: they reach the buckets of his account, and not the admin port. */
static bool roots_grant(struct built_principal *built, struct identity_set *set, const struct session_token *session)
{
    const struct identity_set_config *config = identity_set_config(set);
    if (session_acts_as_key(session)) {
        built->principal.kind = PRINCIPAL_ROOT;
        built->principal.user_id = principal_text(built, "%.*s", TEXT(config->root->user_id));
        built->principal.arn = principal_text(built, "%.*s", TEXT(config->root->arn));
    } else {
        principal_grant(built, set, identity_set_find(set, IDENTITY_POLICY, slice_str("readwrite")));
    }
    return slice_equal(session->source_id, slice_of(config->root_mark, sizeof(config->root_mark)));
}

static bool secret_has_changed(const struct identity_key *key, const struct session_token *session)
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(key->secret_key.data, key->secret_key.len, hash);
    return session->parent_hash.len > 0 && !slice_equal(session->parent_hash, slice_of(hash, sizeof(hash)));
}

static bool users_grant(struct built_principal *built, struct identity_set *set, const struct session_token *session)
{
    if (session->source.len == 0) {
        return roots_grant(built, set, session);
    }
    const struct identity *user = same_find(set, IDENTITY_USER, session->source, session->source_id);
    const struct identity_key *key = user != NULL ? key_use(built, user, session->parent_key) : NULL;
    if (key == NULL || secret_has_changed(key, session)) {
        return false;
    }
    principal_grant(built, set, user);
    built->expires_ms = has_ended(key->expires_ms, built->expires_ms) ? key->expires_ms : built->expires_ms;
    if (session->kind == SESSION_USER) {
        built->principal.kind = PRINCIPAL_USER;
        holder_names(built, user);
    }
    return true;
}

static bool roles_grant(struct built_principal *built, struct identity_set *set, const struct session_token *session)
{
    const struct identity *role = same_find(set, IDENTITY_ROLE, session->source, session->source_id);
    if (role == NULL) {
        return false;
    }
    principal_grant(built, set, role);
    built->principal.kind = PRINCIPAL_ROLE;
    built->principal.role_arn = principal_arn(built, role);
    built->principal.user_id = principal_text(built, "%.*s:%.*s", TEXT(role->id), TEXT(session->name));
    built->principal.arn = principal_text(built, "arn:aws:sts::%.*s:assumed-role/%.*s/%.*s", TEXT(role->account),
                                          TEXT(identity_short_name(role->name)), TEXT(session->name));
    return true;
}

/* What has been deleted since gives nothing. */
static bool externals_grant(struct built_principal *built, struct identity_set *set, const struct session_token *session)
{
    enum identity_kind kind;
    struct slice rest = session->granted, record_name, name;
    while (text_list_next(&rest, &record_name)) {
        const struct identity *found = identity_record_name_split(record_name, &kind, &name) ? identity_set_find(set, kind, name) : NULL;
        if (found != NULL) {
            principal_grant(built, set, found);
        }
    }
    built->principal.name = session->name;
    built->principal.user_id = principal_text(built, "%.*s:%.*s", TEXT(session->provider_id), TEXT(session->subject));
    built->principal.arn = principal_text(built, "arn:aws:sts::%.*s:federated-user/%.*s/%.*s", TEXT(session->account),
                                          TEXT(identity_short_name(session->provider)), TEXT(session->name));
    return true;
}

/* False: what it stands on is gone. Each record is asked for, whatever the others say: one reading brings them all. */
static bool session_grant(struct built_principal *built, struct identity_set *set, const struct session_token *session)
{
    const struct identity *revoked = identity_set_find(set, IDENTITY_REVOCATIONS, slice_str(SESSION_REVOCATIONS_NAME));
    const bool is_vouched =
        session->provider.len == 0 || same_find(set, IDENTITY_PROVIDER, session->provider, session->provider_id) != NULL;
    const bool stands = session->kind == SESSION_ROLE       ? roles_grant(built, set, session)
                        : session->kind == SESSION_EXTERNAL ? externals_grant(built, set, session)
                                                            : users_grant(built, set, session);
    if (built->principal.arn.len == 0) { /* a guest, or root */
        built->principal.user_id = principal_text(built, "%.*s:%.*s", TEXT(session->account), TEXT(session->name));
        built->principal.arn = principal_text(built, "arn:aws:sts::%.*s:federated-user/%.*s", TEXT(session->account), TEXT(session->name));
    }
    return stands && is_vouched && (revoked == NULL || (revoked->damage == ERRC_OK && !session_is_revoked(session, revoked->text)));
}

/*
 * A restore may have lost its sign-out. Each restore raises the revision by more than this (apply_rebuilt_counter()), and a store that
 * makes as many changes during one session only asks for a new sign-in.
 */
static bool predates_restore(const struct identity_set *set, const struct session_token *session)
{
    return identity_set_revision(set) > session->revision + IDENTITY_RESTORE_JUMP_MIN;
}

/* A damaged list does not count, or nobody could sign in to replace it. */
static bool has_signed_out(struct identity_set *set, const struct session_token *session)
{
    char name[SESSION_SIGN_OUTS_NAME_BYTES];
    if (session->use != SESSION_FOR_CONSOLE) {
        return false;
    }
    const struct identity *list = identity_set_find(set, IDENTITY_REVOCATIONS, session_sign_outs_name(session->account, name));
    return predates_restore(set, session) || (list != NULL && session_has_signed_out(session, list->text));
}

static struct built_principal *session_build(struct identity_set *set, struct identity_entry *entry, const struct session_token *session)
{
    struct built_principal *built = principal_begin(PRINCIPAL_FEDERATED);
    char issued[S3_TIME_ISO_BYTES];
    principal_hold(built, entry);
    built->principal.session = session;
    built->secret_key = session->secret_key;
    built->expires_ms = session->expires_ms;
    s3_time_iso(session->issued_ms, issued);
    principal_key(built, "aws:TokenIssueTime", principal_text(built, "%s", issued));
    if (session->source_identity.len > 0) {
        principal_key(built, "aws:SourceIdentity", session->source_identity);
    }
    principal_keys(built, "aws:PrincipalTag/", session->tags); /* before those of the role */
    principal_keys(built, "", session->claims);
    principal_account(built, set, session->account);
    const bool stands = session_grant(built, set, session);
    if (entry->policy != NULL || session->kind == SESSION_FEDERATED) { /* a guest without a policy may do nothing */
        principal_limit(built, PRINCIPAL_SESSION_POLICY, entry->policy);
    }
    for (struct slice rest = session->policy_names, name; text_list_next(&rest, &name);) {
        principal_limit_named(built, set, PRINCIPAL_SESSION_POLICY, name);
    }
    if (has_signed_out(set, session)) {
        built->expires_ms = 1; /* an expiry, unlike a revocation, does not stop the session's jobs (author.h) */
    }
    built->is_refused = is_revoked_link(set, session) || built->is_refused || !stands;
    return built;
}

/* The access key is part of it: a token is good with its own only. */
struct identity_term identity_login_session_term(struct slice access_key, struct slice token)
{
    uint8_t hashes[SHA256_BYTES + IDENTITY_TERM_BYTES], hash[SHA256_BYTES];
    struct identity_term term = identity_term_key(access_key);
    sha256_once(token.data, token.len, hashes);
    memcpy(hashes + SHA256_BYTES, term.bytes, sizeof(term.bytes));
    sha256_once(hashes, sizeof(hashes), hash);
    memcpy(term.bytes, hash, sizeof(term.bytes));
    return term;
}

enum login_outcome identity_login_session(struct identity_set *set, struct slice access_key, struct slice token, uint64_t wall_ms,
                                          struct identity_login *ret)
{
    const struct identity_term term = identity_login_session_term(access_key, token);
    const uint64_t misses = identity_set_misses(set);
    struct identity_entry *entry = identity_set_session(set, term, access_key, token);
    if (entry == NULL || wall_ms >= entry->session->expires_ms) {
        return entry == NULL ? LOGIN_BAD_TOKEN : LOGIN_EXPIRED;
    }
    struct built_principal *built = kept(set, term);
    built = built != NULL ? built : keep(set, term, session_build(set, entry, entry->session), misses);
    if (built == NULL || built->is_refused) {
        return LOGIN_VOID;
    }
    *ret = (struct identity_login){ &built->principal, built->secret_key, &built->note_ms, built->expires_ms };
    return has_ended(built->expires_ms, wall_ms) ? LOGIN_EXPIRED : LOGIN_OK;
}

/* ---- accounts ---- */

static struct principal *principal_if(struct identity_set *set, const struct identity *holder)
{
    const bool signs = holder != NULL && holder->damage == ERRC_OK && (holder->kind == IDENTITY_USER || holder->kind == IDENTITY_ROLE);
    return signs ? identity_principal(set, holder) : NULL;
}

static struct principal *by_canonical_id(struct identity_set *set, struct slice canonical_id)
{
    struct principal *root = identity_set_config(set)->root;
    return slice_equal(canonical_id, root->account.canonical_id)
               ? root
               : principal_if(set, identity_set_get(set, identity_term_owner(canonical_id)));
}

static struct principal *by_number(struct identity_set *set, struct slice number)
{
    char canonical_id[CANONICAL_ID_BYTES + 1];
    account_canonical_id(number, canonical_id);
    return by_canonical_id(set, slice_str(canonical_id));
}

/* NUMBER:assumed-role/ROLE/SESSION is there if its role is; a guest, if his account is. */
static struct principal *by_session(struct identity_set *set, struct slice rest)
{
    static const char of_role[] = ":assumed-role/";
    if (rest.len <= ACCOUNT_NUMBER_BYTES) {
        return NULL;
    }
    const struct slice number = slice_of(rest.data, ACCOUNT_NUMBER_BYTES), kinded = slice_skip(rest, ACCOUNT_NUMBER_BYTES);
    if (!slice_starts(kinded, slice_str(of_role))) {
        return slice_starts(kinded, slice_str(":federated-user/")) ? by_number(set, number) : NULL;
    }
    const struct slice names = slice_skip(kinded, sizeof(of_role) - 1), session = identity_short_name(names);
    const struct slice role = slice_of(names.data, session.len < names.len ? names.len - session.len - 1 : 0);
    return principal_if(set, identity_set_get(set, identity_term_in_account(number, IDENTITY_ROLE, role)));
}

static struct principal *by_principal(struct identity_set *set, struct slice text)
{
    static const char of_user[] = "arn:aws:iam:::user/"; /* without an account, as MinIO's tools write it (policy.h) */
    static const char of_session[] = "arn:aws:sts::";
    if (slice_starts(text, slice_str(of_user))) {
        const struct slice name = slice_skip(text, sizeof(of_user) - 1);
        const struct identity *user = identity_set_find(set, IDENTITY_USER, name);
        return user != NULL && slice_equal(user->name, name) ? principal_if(set, user) : NULL;
    }
    if (slice_starts(text, slice_str(of_session))) {
        return by_session(set, slice_skip(text, sizeof(of_session) - 1));
    }
    if (slice_starts(text, slice_str("arn:"))) {
        return principal_if(set, identity_set_by_arn(set, text));
    }
    return text.len == ACCOUNT_NUMBER_BYTES ? by_number(set, text) : by_canonical_id(set, text);
}

static struct principal *by_access_key(struct identity_set *set, struct slice access_key)
{
    const struct identity_set_config *config = identity_set_config(set);
    const struct identity_term term = identity_term_key(access_key);
    if (memcmp(term.bytes, config->root_key.bytes, sizeof(term.bytes)) == 0) {
        return config->root;
    }
    return principal_if(set, identity_set_get(set, term));
}

struct principal *identity_account(struct identity_set *set, enum account_question question, struct slice text)
{
    switch (question) {
    case ACCOUNT_BY_CANONICAL_ID: return by_canonical_id(set, text);
    case ACCOUNT_BY_EMAIL: return principal_if(set, identity_set_get(set, identity_term_email(text)));
    case ACCOUNT_BY_ACCESS_KEY:
        return by_access_key(set, text);
    case ACCOUNT_BY_PRINCIPAL: break;
    }
    return by_principal(set, text);
}

const struct principal *identity_holder_of(void *set, struct slice arn)
{
    return by_principal(set, arn);
}

bool identity_account_is_gone(struct identity_set *set, struct slice canonical_id)
{
    const struct principal *owner = identity_account(set, ACCOUNT_BY_CANONICAL_ID, canonical_id);
    return owner == NULL || owner->account.is_suspended;
}
