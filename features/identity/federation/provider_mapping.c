#include "features/identity/federation/provider_mapping.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "features/identity/federation/provider.h"
#include "gateway/access/ldap_name.h"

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
static const struct identity *exact_find(struct identity_set *set, const struct identity *provider, bool is_group, struct slice who)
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

static bool is_directory(const struct identity *record)
{
    struct provider provider;
    provider_init(&provider, record, NULL);
    const bool is = provider.type == PROVIDER_LDAP;
    provider_done(&provider);
    return is;
}

void mapping_who_fold(const struct identity *provider, struct slice who, struct enc *out)
{
    if (provider->subject.len == 0 && is_directory(provider)) { /* an issuer has a subject, which saves parsing its settings */
        ldap_name_fold(who, out);
    } else {
        enc_raw(out, who.data, who.len);
    }
}

const struct identity *mapping_find(struct identity_set *set, const struct identity *provider, bool is_group, struct slice who)
{
    const struct identity *found = exact_find(set, provider, is_group, who);
    if (found != NULL) {
        return found;
    }
    struct enc folded = ENC_INIT;
    mapping_who_fold(provider, who, &folded);
    if (!slice_equal(enc_slice(&folded), who)) {
        found = exact_find(set, provider, is_group, enc_slice(&folded));
    }
    enc_free(&folded);
    return found;
}

struct spelling_search {
    bool is_group;
    struct slice who;
    struct enc spelling;
};

static bool on_spelling(void *data, const struct identity *mapping)
{
    struct spelling_search *search = data;
    bool is_group = false;
    const struct slice who = mapping->damage == ERRC_OK ? mapping_who(mapping, &is_group) : SLICE_EMPTY;
    if (is_group != search->is_group || !ldap_names_equal(who, search->who)) {
        return true;
    }
    enc_raw(&search->spelling, who.data, who.len);
    return false;
}

const struct identity *mapping_find_any_spelling(struct identity_set *set, const struct identity *provider, bool is_group, struct slice who)
{
    const struct identity *found = mapping_find(set, provider, is_group, who);
    if (found != NULL || !is_directory(provider)) {
        return found;
    }
    struct spelling_search search = { .is_group = is_group, .who = who };
    mapping_walk(set, provider, on_spelling, &search);
    if (search.spelling.len > 0) {
        found = exact_find(set, provider, is_group, enc_slice(&search.spelling));
    }
    enc_free(&search.spelling);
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

struct person_walk {
    struct walk walk;
    json_t *wanted; /* by the name of a mapping: the DN of the group, or null for the person's own */
    json_t *mapped_groups;
};

enum spelling { AS_GIVEN, FOLDED };

static void dn_mapping_name(const struct identity *provider, bool is_group, struct slice dn, enum spelling spelling,
                            char ret_name[MAPPING_NAME_BYTES])
{
    struct enc folded = ENC_INIT, subject = ENC_INIT;
    if (spelling == FOLDED) {
        ldap_name_fold(dn, &folded);
        dn = enc_slice(&folded);
    }
    mapping_subject(provider, is_group, dn, &subject);
    mapping_name(enc_slice(&subject), ret_name);
    enc_free(&folded);
    enc_free(&subject);
}

static void dn_want(struct person_walk *search, bool is_group, json_t *dn)
{
    for (enum spelling spelling = AS_GIVEN; spelling <= FOLDED; spelling++) {
        char name[MAPPING_NAME_BYTES];
        dn_mapping_name(search->walk.provider, is_group, slice_str(json_string_value(dn)), spelling, name);
        (void)json_object_set(search->wanted, name, is_group ? dn : json_null());
    }
}

/* Of a damaged mapping only the name is known. */
static bool on_person_mapping(void *data, const struct identity *mapping)
{
    const struct person_walk *search = data;
    const struct slice name = identity_short_name(mapping->name);
    const json_t *match = json_object_getn(search->wanted, (const char *)name.data, name.len);
    if (match == NULL && mapping->damage == ERRC_OK) {
        char folded_name[MAPPING_NAME_BYTES];
        bool is_group;
        const struct slice dn = mapping_who(mapping, &is_group);
        dn_mapping_name(search->walk.provider, is_group, dn, FOLDED, folded_name);
        match = json_object_get(search->wanted, folded_name);
    }
    if (json_is_string(match)) {
        (void)json_object_set_new(search->mapped_groups, json_string_value(match), json_true());
    }
    if (match != NULL) {
        (void)search->walk.visit(search->walk.data, mapping);
    }
    return true;
}

json_t *mapping_walk_person(struct identity_set *set, const struct identity *provider, const json_t *person, identity_visit *visit,
                            void *data)
{
    struct person_walk search = { .walk = { provider, visit, data }, .wanted = json_object(), .mapped_groups = json_object() };
    const json_t *groups = json_object_get(person, "groups");
    dn_want(&search, false, json_object_get(person, "dn"));
    for (size_t i = 0; i < json_array_size(groups); i++) {
        dn_want(&search, true, json_array_get(groups, i));
    }
    mapping_walk(set, provider, on_person_mapping, &search);
    json_decref(search.wanted);
    return search.mapped_groups;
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
