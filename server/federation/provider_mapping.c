#include "server/federation/provider_mapping.h"

#include "common/base/digest.h"
#include "common/base/hex.h"

void mapping_subject(const struct identity *provider, bool is_group, struct slice who, struct enc *out)
{
    enc_raw(out, provider->id.data, provider->id.len);
    enc_format(out, " %s ", is_group ? "group" : "user");
    enc_raw(out, who.data, who.len);
}

void mapping_name(struct slice subject, char ret_name[MAPPING_NAME_BYTES])
{
    uint8_t hash[SHA256_BYTES];
    sha256_once(subject.data, subject.len, hash);
    memcpy(ret_name, subject.data, IDENTITY_ID_BYTES);
    ret_name[IDENTITY_ID_BYTES] = '-';
    hex_encode(hash, MAPPING_HASH_BYTES, ret_name + IDENTITY_ID_BYTES + 1);
}

/* Its whole name, behind `prefix`. */
static void full_name(const struct identity *provider, const char *prefix, struct slice name, struct enc *out)
{
    enc_format(out, "%s", prefix);
    if (!slice_equal_str(provider->account, ACCOUNT_ROOT)) {
        enc_format(out, "%.*s/", (int)provider->account.len, (const char *)provider->account.data);
    }
    enc_raw(out, name.data, name.len);
}

/* By its name, which a damaged one has too: what that forbids is not known, and it lets nobody in. */
const struct identity *mapping_find(struct identity_set *set, const struct identity *provider, bool is_group, struct slice who)
{
    struct enc text = ENC_INIT;
    char name[MAPPING_NAME_BYTES];
    mapping_subject(provider, is_group, who, &text);
    mapping_name(enc_slice(&text), name);
    enc_reset(&text);
    full_name(provider, "", slice_str(name), &text);
    const struct identity *found = identity_set_find(set, IDENTITY_MAPPING, enc_slice(&text));
    enc_free(&text);
    return found;
}

struct slice mapping_who(const struct identity *mapping, bool *ret_is_group)
{
    const struct slice rest = slice_skip(mapping->subject, IDENTITY_ID_BYTES);
    *ret_is_group = slice_starts(rest, slice_str(" group "));
    return slice_skip(rest, strlen(*ret_is_group ? " group " : " user "));
}

bool mapping_is_of(const struct identity *mapping, const struct identity *provider)
{
    return provider->id.len > 0 && slice_starts(identity_short_name(mapping->name), provider->id);
}

struct walk {
    const struct identity *provider;
    identity_visit *visit;
    void *data;
};

static bool on_mapping(void *data, const struct identity *mapping)
{
    const struct walk *walk = data;
    return mapping_is_of(mapping, walk->provider) && walk->visit(walk->data, mapping);
}

void mapping_walk(struct identity_set *set, const struct identity *provider, identity_visit *visit, void *data)
{
    struct enc after = ENC_INIT;
    full_name(provider, "mapping/", provider->id, &after);
    (void)identity_set_walk(set, identity_term_all(IDENTITY_MAPPING), enc_slice(&after), on_mapping, &(struct walk){ provider, visit, data });
    enc_free(&after);
}

const struct identity *mapping_policy_find(struct identity_set *set, struct slice account, struct slice name)
{
    const bool is_plain = identity_name_valid(IDENTITY_POLICY, name);
    const struct identity *found = is_plain ? identity_set_get(set, identity_term_in_account(account, IDENTITY_POLICY, name)) : NULL;
    if (found != NULL) {
        return found;
    }
    found = identity_set_find(set, IDENTITY_POLICY, name);
    return found != NULL && found->canned ? found : NULL;
}
