#include "features/kms/kms_name.h"

#include "common/base/digest.h"
#include "common/base/hex.h"

#define ALIAS_HASH_BYTES 20

static const uint8_t group_bytes[] = { 4, 2, 2, 2, 6 }; /* of a UUID */

void kms_id_text(const uint8_t id[KMS_ID_BYTES], char ret_text[KMS_ID_TEXT_BYTES])
{
    for (size_t i = 0; i < sizeof(group_bytes); id += group_bytes[i++]) {
        hex_encode(id, group_bytes[i], ret_text);
        ret_text += 2 * group_bytes[i];
        *ret_text++ = i + 1 < sizeof(group_bytes) ? '-' : '\0';
    }
}

static bool id_parse(struct slice text, uint8_t ret_id[KMS_ID_BYTES])
{
    bool is = text.len == KMS_ID_TEXT_BYTES - 1;
    for (size_t i = 0; is && i < sizeof(group_bytes); ret_id += group_bytes[i++]) {
        const size_t digits = 2u * group_bytes[i];
        is = hex_decode((const char *)text.data, digits, ret_id) && (text.len == digits || text.data[digits] == '-');
        text = slice_skip(text, digits + 1);
    }
    return is;
}

static bool alias_valid(struct slice alias)
{
    for (size_t i = 0; i < alias.len; i++) {
        const uint8_t c = alias.data[i];
        if (!(c >= '0' && c <= '9') && !((c | 0x20) >= 'a' && (c | 0x20) <= 'z') && c != '/' && c != '_' && c != '-') {
            return false;
        }
    }
    return alias.len > 0 && alias.len <= KMS_ALIAS_BYTES_MAX;
}

static bool prefix_take(struct slice *text, const char *prefix)
{
    const bool has = slice_starts(*text, slice_str(prefix));
    *text = slice_skip(*text, has ? strlen(prefix) : 0);
    return has;
}

bool kms_alias_may_be_made(struct slice name, struct kms_fault *fault)
{
    if (!prefix_take(&name, "alias/")) {
        return kms_fail(fault, KMS_INVALID, "The name of an alias must begin with alias/.");
    }
    return (alias_valid(name) && !slice_starts(name, slice_str("aws/"))) ||
           kms_fail(fault, KMS_BAD_ALIAS,
                    "An alias must be alias/ followed by 1 to %d characters from A-Z, a-z, 0-9, '/', '_' and '-', and must not begin with "
                    "alias/aws/.",
                    KMS_ALIAS_BYTES_MAX);
}

/* REGION:ACCOUNT: */
static bool place_take(struct slice *text, struct slice *ret_account)
{
    const uint8_t *colon = text->len > 0 ? memchr(text->data, ':', text->len) : NULL;
    const struct slice rest = colon != NULL ? slice_skip(*text, (size_t)(colon - text->data) + 1) : SLICE_EMPTY;
    bool is = rest.len > ACCOUNT_NUMBER_BYTES && rest.data[ACCOUNT_NUMBER_BYTES] == ':';
    for (size_t i = 0; is && i < ACCOUNT_NUMBER_BYTES; i++) {
        is = rest.data[i] >= '0' && rest.data[i] <= '9';
    }
    *ret_account = slice_of(rest.data, is ? ACCOUNT_NUMBER_BYTES : 0);
    *text = slice_skip(rest, ACCOUNT_NUMBER_BYTES + 1);
    return is;
}

bool kms_name_parse(struct slice text, struct kms_name *ret)
{
    *ret = (struct kms_name){ .alias = SLICE_EMPTY };
    text = text.len > 0 ? text : slice_str(KMS_DEFAULT_ALIAS);
    const bool is_arn = prefix_take(&text, "arn:aws:kms:");
    if (is_arn && !place_take(&text, &ret->account)) {
        return false;
    }
    const bool is_alias = prefix_take(&text, "alias/");
    if (is_arn && !is_alias) {
        return prefix_take(&text, "key/") && id_parse(text, ret->id);
    }
    if (!is_alias && id_parse(text, ret->id)) {
        return true;
    }
    ret->alias = text;
    return alias_valid(text);
}

/* RFC 9562: version 4 is random, 8 is of one's own making. */
static void version_set(uint8_t id[KMS_ID_BYTES], uint8_t version)
{
    id[6] = (uint8_t)(version << 4 | (id[6] & 0x0f));
    id[8] = (uint8_t)(0x80 | (id[8] & 0x3f));
}

void kms_id_make(struct env *env, uint8_t ret_id[KMS_ID_BYTES])
{
    env_random(env, ret_id, KMS_ID_BYTES);
    version_set(ret_id, 4);
}

void kms_id_of_default(struct slice canonical_id, uint8_t ret_id[KMS_ID_BYTES])
{
    uint8_t hash[SHA256_BYTES];
    hmac_sha256(canonical_id, slice_str(KMS_DEFAULT_ALIAS), hash);
    memcpy(ret_id, hash, KMS_ID_BYTES);
    version_set(ret_id, 8);
}

void kms_key_record_name(const uint8_t id[KMS_ID_BYTES], char ret_name[KMS_RECORD_NAME_BYTES])
{
    memcpy(ret_name, KMS_KEY_RECORDS, sizeof(KMS_KEY_RECORDS));
    kms_id_text(id, ret_name + strlen(KMS_KEY_RECORDS));
}

void kms_alias_record_name(struct slice canonical_id, struct slice alias, char ret_name[KMS_RECORD_NAME_BYTES])
{
    uint8_t hash[SHA256_BYTES];
    hmac_sha256(canonical_id, alias, hash);
    memcpy(ret_name, KMS_ALIAS_RECORDS, sizeof(KMS_ALIAS_RECORDS));
    hex_encode(hash, ALIAS_HASH_BYTES, ret_name + strlen(KMS_ALIAS_RECORDS));
}
