#include "gateway/access/identity_record.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "gateway/access/name_pin.h"
#include "gateway/access/policy/policy_edition.h"
#include "gateway/access/policy/policy_written.h"

#include <stdio.h>

#define RECORD_VERSION_FIRST 1 /* written wherever it says all: programs before level 9 read it */
#define RECORD_VERSION 2
#define RECORD_VERSION_SUSPENDED 3 /* the fields of version 2; an older program must not take the account for an active one */
#define RECORD_VERSION_FEDERATED 4 /* the fields of version 2, and a user's `text` */
#define RECORD_VERSION_PAUSED    5 /* like version 3, and the account's lifecycle rules are paused */

const char *identity_kind_text(enum identity_kind kind)
{
    static const char *const texts[] = { NULL, "user", "group", "policy", "role", "provider", "mapping", "revocations" };
    ASSERT(kind >= IDENTITY_USER);
    ASSERT(kind < IDENTITY_KIND_END);
    return texts[kind];
}

static bool name_char(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("_+=,.@-", c) != NULL);
}

bool identity_name_valid(enum identity_kind kind, struct slice name)
{
    bool valid =
        name.len > 0 && name.len <= (kind == IDENTITY_USER || kind == IDENTITY_ROLE ? USER_NAME_BYTES_MAX : IDENTITY_NAME_BYTES_MAX);
    for (size_t i = 0; i < name.len && valid; i++) {
        valid = name_char(name.data[i]);
    }
    return valid;
}

struct slice identity_short_name(struct slice name)
{
    const uint8_t *slash = name.len > 0 ? memchr(name.data, '/', name.len) : NULL;
    return slash != NULL ? slice_skip(name, (size_t)(slash - name.data) + 1) : name;
}

static bool is_qualified(struct slice name)
{
    return identity_short_name(name).len != name.len;
}

void identity_record_name(enum identity_kind kind, struct slice name, char ret_name[IDENTITY_RECORD_NAME_BYTES])
{
    ASSERT(name.len <= IDENTITY_FULL_NAME_BYTES_MAX);
    (void)snprintf(ret_name, IDENTITY_RECORD_NAME_BYTES, "%s/%.*s", identity_kind_text(kind), (int)name.len,
                   (const char *)name.data);
}

bool identity_record_name_split(struct slice record_name, enum identity_kind *ret_kind, struct slice *ret_name)
{
    *ret_name = identity_short_name(record_name);
    if (ret_name->len == 0 || ret_name->len == record_name.len || ret_name->len > IDENTITY_FULL_NAME_BYTES_MAX) {
        return false;
    }
    for (*ret_kind = IDENTITY_USER; *ret_kind < IDENTITY_KIND_END; (*ret_kind)++) {
        if (slice_equal_str(slice_of(record_name.data, record_name.len - ret_name->len - 1), identity_kind_text(*ret_kind))) {
            return true;
        }
    }
    return false;
}

void identity_arn(const struct identity *identity, struct enc *out)
{
    const bool is_provider = identity->kind == IDENTITY_PROVIDER;
    const struct slice account = identity->canned ? slice_str("aws") : identity->account;
    const struct slice path = identity->path.len > 0 ? identity->path : slice_str("/");
    const struct slice name = is_provider ? identity->subject : identity_short_name(identity->name);
    enc_format(out, "arn:aws:iam::%.*s:%s%.*s%.*s", (int)account.len, (const char *)account.data,
               is_provider ? "oidc-provider" : identity_kind_text(identity->kind), (int)path.len, (const char *)path.data, (int)name.len,
               (const char *)name.data);
}

static bool holder_is_newer(const struct identity *in)
{
    bool is = in->boundary.len > 0;
    for (uint32_t i = 0; i < in->attached_count; i++) {
        is = is || is_qualified(in->attached[i]);
    }
    for (uint32_t i = 0; i < in->inline_count; i++) {
        is = is || in->inlines[i].star_is_iam;
    }
    for (uint32_t i = 0; i < in->group_count; i++) {
        is = is || is_qualified(in->groups[i]);
    }
    for (uint32_t i = 0; i < in->key_count; i++) {
        is = is || in->keys[i].policy.len + in->keys[i].label.len + in->keys[i].description.len > 0;
    }
    return is;
}

static bool is_federated(const struct identity *in)
{
    return in->kind == IDENTITY_USER && in->text.len > 0;
}

bool identity_is_newer(const struct identity *in)
{
    const bool is_roots = in->account.len == 0 || slice_equal_str(in->account, ACCOUNT_ROOT);
    return in->kind > IDENTITY_POLICY || is_qualified(in->name) || (in->kind != IDENTITY_USER && !is_roots) ||
           in->path.len + in->description.len + in->tags.len > 0 || in->star_is_iam || in->version > 1 || in->versions_made > 1 ||
           in->version_ms != 0 || in->suspends_account || (in->kind == IDENTITY_GROUP && in->disabled) || is_federated(in) ||
           holder_is_newer(in);
}

static bool has_text(enum identity_kind kind)
{
    return kind != IDENTITY_USER && kind != IDENTITY_GROUP && kind != IDENTITY_MAPPING;
}

static bool is_holder(enum identity_kind kind)
{
    return !has_text(kind) || kind == IDENTITY_ROLE;
}

/* ---- to bytes ---- */

static void text_encode(struct enc *enc, struct slice text, bool is_strict)
{
    const struct slice mark = slice_str(is_strict ? POLICY_STRICT_MARK : "");
    enc_uint(enc, text.len + mark.len);
    enc_raw(enc, text.data, text.len);
    enc_raw(enc, mark.data, mark.len);
}

static void holder_encode(struct enc *enc, const struct identity *in)
{
    enc_uint(enc, in->attached_count);
    for (uint32_t i = 0; i < in->attached_count; i++) {
        enc_bytes(enc, in->attached[i]);
    }
    enc_uint(enc, in->inline_count);
    for (uint32_t i = 0; i < in->inline_count; i++) {
        enc_bytes(enc, in->inlines[i].name);
        text_encode(enc, in->inlines[i].text, in->inlines[i].is_strict);
    }
}

static void user_encode(struct enc *enc, const struct identity *in)
{
    enc_u8(enc, in->disabled ? 1 : 0);
    enc_bytes(enc, in->account);
    enc_u8(enc, in->owns_account ? 1 : 0);
    enc_bytes(enc, in->display_name);
    enc_bytes(enc, in->email);
    enc_uint(enc, in->group_count);
    for (uint32_t i = 0; i < in->group_count; i++) {
        enc_bytes(enc, in->groups[i]);
    }
    enc_uint(enc, in->key_count);
    for (uint32_t i = 0; i < in->key_count; i++) {
        enc_bytes(enc, in->keys[i].access_key);
        enc_bytes(enc, in->keys[i].secret_key);
        enc_u8(enc, in->keys[i].disabled ? 1 : 0);
        enc_u64(enc, in->keys[i].created_ms);
        enc_u64(enc, in->keys[i].expires_ms);
    }
}

/* What version 2 has behind the rest, whatever the kind. */
static void addition_encode(struct enc *enc, const struct identity *in)
{
    enc_bytes(enc, in->account.len > 0 ? in->account : slice_str(ACCOUNT_ROOT));
    enc_bytes(enc, in->path);
    enc_bytes(enc, in->description);
    enc_bytes(enc, in->tags);
    enc_bytes(enc, in->boundary);
    enc_bytes(enc, in->subject);
    enc_u8(enc, in->disabled ? 1 : 0);
    enc_u8(enc, in->star_is_iam ? 1 : 0);
    enc_uint(enc, in->session_seconds_max);
    enc_uint(enc, in->version);
    enc_uint(enc, in->version_ms);
    enc_uint(enc, in->versions_made);
    enc_uint(enc, in->other_count);
    for (uint32_t i = 0; i < in->other_count; i++) {
        enc_uint(enc, in->others[i].number);
        enc_uint(enc, in->others[i].created_ms);
        text_encode(enc, in->others[i].text, in->others[i].is_strict);
    }
    for (uint32_t i = 0; i < in->inline_count; i++) {
        enc_u8(enc, in->inlines[i].star_is_iam ? 1 : 0);
    }
    for (uint32_t i = 0; i < in->key_count; i++) {
        text_encode(enc, in->keys[i].policy, in->keys[i].is_strict);
        enc_bytes(enc, in->keys[i].label);
        enc_bytes(enc, in->keys[i].description);
    }
}

static uint8_t record_version(const struct identity *in)
{
    if (is_federated(in)) {
        return RECORD_VERSION_FEDERATED;
    }
    if (in->suspends_account) {
        return in->pauses_lifecycle ? RECORD_VERSION_PAUSED : RECORD_VERSION_SUSPENDED;
    }
    return identity_is_newer(in) ? RECORD_VERSION : RECORD_VERSION_FIRST;
}

static void identity_encode(struct enc *enc, const struct identity *in)
{
    const bool is_newer = identity_is_newer(in);
    enc_u8(enc, record_version(in));
    enc_u8(enc, (uint8_t)in->kind);
    enc_bytes(enc, in->name);
    enc_bytes(enc, in->id.len == IDENTITY_LONG_ID_BYTES ? slice_skip(in->id, 1) : in->id); /* see long_id_restore() */
    enc_u64(enc, in->created_ms);
    if (in->kind == IDENTITY_ROLE) {
        enc_uint(enc, in->text.len + in->pins.len);
        enc_raw(enc, in->text.data, in->text.len);
        enc_raw(enc, in->pins.data, in->pins.len);
    } else if (has_text(in->kind)) {
        text_encode(enc, in->text, in->is_strict);
    }
    if (is_holder(in->kind)) {
        holder_encode(enc, in);
    }
    if (in->kind == IDENTITY_USER) {
        user_encode(enc, in);
    }
    if (is_newer) {
        addition_encode(enc, in);
    }
    if (is_federated(in)) {
        enc_bytes(enc, in->text);
    }
}

/* Bytes that it takes at most, so that no copy of a secret is left behind by a block that grew. */
static size_t identity_size(const struct identity *in)
{
    size_t bytes = sizeof(*in) + in->text.len + in->name.len + in->id.len + in->display_name.len + in->email.len + in->path.len +
                   in->description.len + in->tags.len + in->boundary.len + in->subject.len + in->pins.len;
    for (uint32_t i = 0; i < in->other_count; i++) {
        bytes += in->others[i].text.len;
    }
    for (uint32_t i = 0; i < in->attached_count; i++) {
        bytes += in->attached[i].len;
    }
    for (uint32_t i = 0; i < in->inline_count; i++) {
        bytes += in->inlines[i].name.len + in->inlines[i].text.len;
    }
    for (uint32_t i = 0; i < in->group_count; i++) {
        bytes += in->groups[i].len;
    }
    for (uint32_t i = 0; i < in->key_count; i++) {
        const struct identity_key *key = &in->keys[i];
        bytes += key->access_key.len + key->secret_key.len + key->policy.len + key->label.len + key->description.len;
    }
    return bytes;
}

/* Written texts are only shown, so they give way when a record needs their room. */
static const struct identity *identity_fit(const struct identity *identity, struct identity *smaller)
{
    if (identity_size(identity) - sizeof(*identity) <= IDENTITY_RECORD_BYTES_MAX) {
        return identity;
    }
    *smaller = *identity;
    for (uint32_t i = 0; i < smaller->key_count; i++) {
        smaller->keys[i].policy = policy_written_drop(smaller->keys[i].policy);
    }
    for (uint32_t i = 0; i < smaller->inline_count; i++) {
        smaller->inlines[i].text = policy_written_drop(smaller->inlines[i].text);
    }
    return smaller;
}

enum errc identity_record_seal(const struct identity *identity, const uint8_t key[SEALED_BOX_KEY_BYTES],
                               const uint8_t nonce[SEALED_BOX_NONCE_BYTES], struct enc *out)
{
    char name[IDENTITY_RECORD_NAME_BYTES];
    struct enc text = ENC_INIT;
    struct identity smaller;
    identity = identity_fit(identity, &smaller);
    size_t size = identity_size(identity);
    if (size - sizeof(*identity) > IDENTITY_RECORD_BYTES_MAX) {
        return ERRC_LIMIT;
    }
    (void)enc_reserve(&text, size);
    enc_reset(&text);
    identity_encode(&text, identity);
    ASSERT(text.len <= size);
    identity_record_name(identity->kind, identity->name, name);
    sealed_box_close(key, nonce, slice_str(name), enc_slice(&text), out);
    mem_wipe(text.data, text.len);
    enc_free(&text);
    return ERRC_OK;
}

/* ---- and back ---- */

static uint32_t count_decode(struct dec *dec, uint32_t max)
{
    uint32_t count = dec_uint32(dec);
    dec->failed = dec->failed || count > max;
    return dec->failed ? 0 : count;
}

static bool bool_decode(struct dec *dec)
{
    uint8_t value = dec_u8(dec);
    dec->failed = dec->failed || value > 1;
    return value == 1;
}

static void holder_decode(struct dec *dec, struct identity *ret)
{
    ret->attached_count = count_decode(dec, IDENTITY_ATTACHED_MAX);
    for (uint32_t i = 0; i < ret->attached_count; i++) {
        ret->attached[i] = dec_bytes(dec);
    }
    ret->inline_count = count_decode(dec, IDENTITY_INLINE_MAX);
    for (uint32_t i = 0; i < ret->inline_count; i++) {
        ret->inlines[i].name = dec_bytes(dec);
        ret->inlines[i].text = dec_bytes(dec);
        ret->inlines[i].is_strict = policy_mark_take(&ret->inlines[i].text);
    }
}

static void key_decode(struct dec *dec, struct identity_key *ret)
{
    ret->access_key = dec_bytes(dec);
    ret->secret_key = dec_bytes(dec);
    ret->disabled = bool_decode(dec);
    ret->created_ms = dec_u64(dec);
    ret->expires_ms = dec_u64(dec);
    dec->failed = dec->failed || ret->access_key.len == 0 || ret->access_key.len > IDENTITY_ACCESS_KEY_BYTES_MAX ||
                  ret->secret_key.len == 0 || ret->secret_key.len > IDENTITY_SECRET_KEY_BYTES_MAX;
}

static void user_decode(struct dec *dec, struct identity *ret)
{
    ret->disabled = bool_decode(dec);
    ret->account = dec_bytes(dec);
    ret->owns_account = bool_decode(dec);
    ret->display_name = dec_bytes(dec);
    ret->email = dec_bytes(dec);
    ret->group_count = count_decode(dec, IDENTITY_GROUPS_MAX);
    for (uint32_t i = 0; i < ret->group_count; i++) {
        ret->groups[i] = dec_bytes(dec);
    }
    ret->key_count = count_decode(dec, IDENTITY_KEYS_MAX);
    for (uint32_t i = 0; i < ret->key_count; i++) {
        key_decode(dec, &ret->keys[i]);
    }
}

static void addition_decode(struct dec *dec, struct identity *ret)
{
    ret->account = dec_bytes(dec);
    ret->path = dec_bytes(dec);
    ret->description = dec_bytes(dec);
    ret->tags = dec_bytes(dec);
    ret->boundary = dec_bytes(dec);
    ret->subject = dec_bytes(dec);
    ret->disabled = bool_decode(dec);
    ret->star_is_iam = bool_decode(dec);
    ret->session_seconds_max = dec_uint32(dec);
    ret->version = dec_uint32(dec);
    ret->version_ms = dec_uint(dec);
    ret->versions_made = dec_uint32(dec);
    ret->other_count = count_decode(dec, IDENTITY_VERSIONS_MAX - 1);
    for (uint32_t i = 0; i < ret->other_count; i++) {
        ret->others[i].number = dec_uint32(dec);
        ret->others[i].created_ms = dec_uint(dec);
        ret->others[i].text = dec_bytes(dec);
        ret->others[i].is_strict = policy_mark_take(&ret->others[i].text);
    }
    for (uint32_t i = 0; i < ret->inline_count; i++) {
        ret->inlines[i].star_is_iam = bool_decode(dec);
    }
    for (uint32_t i = 0; i < ret->key_count; i++) {
        ret->keys[i].policy = dec_bytes(dec);
        ret->keys[i].is_strict = policy_mark_take(&ret->keys[i].policy);
        ret->keys[i].label = dec_bytes(dec);
        ret->keys[i].description = dec_bytes(dec);
    }
}

/* A name that begins with an account begins with its own. */
static bool names_fit(const struct identity *identity)
{
    const struct slice name = identity_short_name(identity->name);
    return identity->account.len == ACCOUNT_NUMBER_BYTES && identity->id.len <= IDENTITY_ID_BYTES &&
           identity_name_valid(identity->kind, name) &&
           (name.len == identity->name.len ||
            (identity->name.len == ACCOUNT_NUMBER_BYTES + 1 + name.len && slice_starts(identity->name, identity->account)));
}

enum errc identity_record_decode(struct slice text, struct identity *ret)
{
    struct dec dec = dec_of(text);
    uint8_t version = dec_u8(&dec);
    if (version > RECORD_VERSION_PAUSED) {
        return ERRC_FORMAT;
    }
    uint8_t kind = dec_u8(&dec);
    if (version == 0 || kind < IDENTITY_USER || kind >= (version == RECORD_VERSION_FIRST ? IDENTITY_ROLE : IDENTITY_KIND_END)) {
        return ERRC_CORRUPT;
    }
    *ret = (struct identity){ .kind = (enum identity_kind)kind, .name = dec_bytes(&dec), .account = slice_str(ACCOUNT_ROOT) };
    ret->id = dec_bytes(&dec);
    ret->created_ms = dec_u64(&dec);
    if (has_text(ret->kind)) {
        ret->text = dec_bytes(&dec);
        ret->is_strict = ret->kind == IDENTITY_POLICY && policy_mark_take(&ret->text);
        ret->pins = ret->kind == IDENTITY_ROLE ? name_pins_take(&ret->text) : SLICE_EMPTY;
    }
    if (is_holder(ret->kind)) {
        holder_decode(&dec, ret);
    }
    if (ret->kind == IDENTITY_USER) {
        user_decode(&dec, ret);
    }
    if (version > RECORD_VERSION_FIRST) {
        addition_decode(&dec, ret);
    }
    if (version == RECORD_VERSION_FEDERATED) {
        ret->text = dec_bytes(&dec);
        dec.failed = dec.failed || !is_federated(ret) || ret->owns_account;
    }
    ret->pauses_lifecycle = version == RECORD_VERSION_PAUSED;
    ret->suspends_account = version == RECORD_VERSION_SUSPENDED || ret->pauses_lifecycle;
    return dec_done(&dec) && names_fit(ret) && (!ret->suspends_account || ret->owns_account) ? ERRC_OK : ERRC_CORRUPT;
}

/*
 * A long id is stored without its first letter. A standby of an earlier release would take a record with a longer id for damaged, and
 * leave its access keys out of its index for good.
 */
static void long_id_restore(struct enc *text, struct identity *identity)
{
    if (identity->kind > IDENTITY_ROLE || identity->id.len != IDENTITY_ID_BYTES || identity->id.data[0] == 'A') {
        return;
    }
    const struct slice record = enc_slice(text);
    uint8_t *id = enc_reserve(text, IDENTITY_LONG_ID_BYTES);
    ASSERT(text->data == record.data); /* the identity borrows it */
    id[0] = 'A';
    memcpy(id + 1, identity->id.data, IDENTITY_ID_BYTES);
    identity->id = slice_of(id, IDENTITY_LONG_ID_BYTES);
}

enum errc identity_record_open(struct slice record_name, struct slice record, const uint8_t key[SEALED_BOX_KEY_BYTES],
                               struct enc *ret_text, struct identity *ret_identity)
{
    char name[IDENTITY_RECORD_NAME_BYTES];
    ASSERT(ret_text->len == 0);
    (void)enc_reserve(ret_text, record.len + IDENTITY_LONG_ID_BYTES);
    enc_reset(ret_text);
    enum errc rc = sealed_box_open(key, record_name, record, ret_text);
    if (rc == ERRC_OK) {
        rc = identity_record_decode(enc_slice(ret_text), ret_identity);
    }
    if (rc == ERRC_OK) {
        long_id_restore(ret_text, ret_identity);
        identity_record_name(ret_identity->kind, ret_identity->name, name);
        rc = slice_equal_str(record_name, name) ? ERRC_OK : ERRC_CORRUPT;
    }
    if (rc != ERRC_OK && ret_text->len > 0) { /* nobody knows where its secrets stand */
        mem_wipe(ret_text->data, ret_text->len);
        enc_reset(ret_text);
    }
    return rc;
}
