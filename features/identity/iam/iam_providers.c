#include "features/identity/iam/iam_providers.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "features/identity/iam/iam_shapes.h"

#include <stdlib.h>

#define URL_CHARACTERS_MAX 255
#define CLIENT_IDS_MAX 100
#define CLIENT_ID_BYTES_MAX 255
#define THUMBPRINTS_MAX 5
#define THUMBPRINT_DIGITS 40
#define NAME_HASH_BYTES 8

/* ---- the settings: members that are not IAM's stay as they are ---- */

static json_t *settings_of(const struct identity *provider)
{
    return json_loadb((const char *)provider->text.data, provider->text.len, 0, NULL);
}

bool iam_provider_is_oidc(const struct identity *provider)
{
    json_t *settings = settings_of(provider);
    const char *type = json_string_value(json_object_get(settings, "type"));
    const bool is = type != NULL && strcmp(type, "oidc") == 0;
    json_decref(settings);
    return is;
}

/* Takes them; returns `ok`. */
static bool settings_put(struct iam_call *call, json_t *settings, bool ok)
{
    char *text = json_dumps(settings, JSON_COMPACT | JSON_PRESERVE_ORDER);
    call->target->text = arena_copy(&call->query->arena, slice_str(text));
    free(text);
    json_decref(settings);
    return ok;
}

static json_t *list_of(json_t *settings, const char *member)
{
    if (!json_is_array(json_object_get(settings, member))) {
        (void)json_object_set_new(settings, member, json_array());
    }
    return json_object_get(settings, member);
}

static size_t list_index(const json_t *list, const char *text)
{
    size_t i = 0;
    while (i < json_array_size(list) &&
           !(json_is_string(json_array_get(list, i)) && strcmp(json_string_value(json_array_get(list, i)), text) == 0)) {
        i++;
    }
    return i;
}

static bool client_add(struct iam_call *call, json_t *settings, const char *id)
{
    json_t *ids = list_of(settings, "client_ids");
    if (id == NULL || *id == '\0' || strlen(id) > CLIENT_ID_BYTES_MAX) {
        return query_fail(call->query, 400, "ValidationError", "A client id must have 1 to %d bytes", CLIENT_ID_BYTES_MAX);
    }
    if (list_index(ids, id) == json_array_size(ids)) {
        (void)json_array_append_new(ids, json_string(id));
    }
    return json_array_size(ids) <= CLIENT_IDS_MAX || iam_full(call, "ClientIdsPerOpenIdConnectProvider", CLIENT_IDS_MAX);
}

static bool thumbprints_read(struct iam_call *call, json_t *settings)
{
    json_t *prints = list_of(settings, "thumbprints");
    size_t count = 0;
    (void)json_array_clear(prints);
    if (!query_member_count(call->query, "ThumbprintList", THUMBPRINTS_MAX, &count)) {
        return false;
    }
    for (size_t i = 1; i <= count; i++) {
        const char *text = query_member(call->query, "ThumbprintList", i, NULL);
        if (text == NULL || strlen(text) != THUMBPRINT_DIGITS) {
            return query_fail(call->query, 400, "InvalidInput", "A thumbprint must have %d characters", THUMBPRINT_DIGITS);
        }
        (void)json_array_append_new(prints, json_string(text));
    }
    return true;
}

/* ---- actions ---- */

/* Keys that come without TLS can be anybody's: only root's account may choose that. */
static bool url_read(struct iam_call *call, const char **ret_url, struct slice *ret_subject)
{
    if (!query_text_check(call->query, "Url", 1, URL_CHARACTERS_MAX, "-._~:/%+=,[]", ret_url)) {
        return false;
    }
    const struct slice url = slice_str(*ret_url);
    const char *scheme = iam_is_roots(call) && slice_starts(url, slice_str("http://")) ? "http://" : "https://";
    *ret_subject = slice_starts(url, slice_str(scheme)) ? slice_skip(url, strlen(scheme)) : SLICE_EMPTY;
    while (ret_subject->len > 0 && ret_subject->data[ret_subject->len - 1] == '/') {
        ret_subject->len--;
    }
    return (ret_subject->len > 0 && ret_subject->data[0] != '/') ||
           query_fail(call->query, 400, "InvalidInput", "Url must be the issuer's URL: https://HOST or https://HOST/PATH");
}

bool iam_provider_create(struct iam_call *call)
{
    struct identity draft = { .subject = SLICE_EMPTY };
    uint8_t hash[SHA256_BYTES];
    char digits[2 * NAME_HASH_BYTES + 1];
    const char *url;
    size_t count = 0;
    if (!url_read(call, &url, &draft.subject) || !query_member_count(call->query, "ClientIDList", CLIENT_IDS_MAX, &count)) {
        return false;
    }
    sha256_once(draft.subject.data, draft.subject.len, hash);
    hex_encode(hash, NAME_HASH_BYTES, digits);
    draft.name = slice_str(arena_format(&call->query->arena, "oidc-%s", digits));
    if (!iam_create(call, draft, "AOPA")) {
        return false;
    }
    json_t *settings = json_pack("{s:s,s:s,s:[]}", "type", "oidc", "url", url, "client_ids");
    bool ok = thumbprints_read(call, settings);
    for (size_t i = 1; ok && i <= count; i++) {
        ok = client_add(call, settings, query_member(call->query, "ClientIDList", i, NULL));
    }
    s3_xml_element(call->out, "OpenIDConnectProviderArn", iam_arn(call, call->target));
    iam_tags_write(call->out, call->tags);
    return settings_put(call, settings, ok);
}

static void list_write(struct enc *out, const char *element, const json_t *list)
{
    s3_xml_open(out, element);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        s3_xml_element_str(out, "member", text != NULL ? text : "");
    }
    s3_xml_close(out, element);
}

bool iam_provider_get(struct iam_call *call)
{
    json_t *settings = settings_of(call->entity);
    s3_xml_element(call->out, "Url", call->entity->subject);
    list_write(call->out, "ClientIDList", json_object_get(settings, "client_ids"));
    list_write(call->out, "ThumbprintList", json_object_get(settings, "thumbprints"));
    s3_xml_element_time(call->out, "CreateDate", call->entity->created_ms);
    iam_tags_write(call->out, call->entity->tags);
    json_decref(settings);
    return true;
}

static bool on_provider(void *data, const struct identity *provider)
{
    struct iam_call *call = data;
    if (iam_is_visible(call, provider)) {
        s3_xml_open(call->out, "member");
        s3_xml_element(call->out, "Arn", iam_arn(call, provider));
        s3_xml_close(call->out, "member");
    }
    return true;
}

bool iam_provider_list(struct iam_call *call)
{
    s3_xml_open(call->out, "OpenIDConnectProviderList");
    (void)identity_set_walk(call->set, identity_term_all_in(call->account, IDENTITY_PROVIDER), SLICE_EMPTY, on_provider, call);
    s3_xml_close(call->out, "OpenIDConnectProviderList");
    return true;
}

bool iam_provider_delete(struct iam_call *call)
{
    call->change->remove = true;
    return true;
}

bool iam_provider_client_add(struct iam_call *call)
{
    json_t *settings = settings_of(call->entity);
    return settings_put(call, settings, client_add(call, settings, query_text(call->query, "ClientID")));
}

bool iam_provider_client_remove(struct iam_call *call)
{
    const char *id;
    if (!query_text_check(call->query, "ClientID", 1, CLIENT_ID_BYTES_MAX, NULL, &id)) {
        return false;
    }
    json_t *settings = settings_of(call->entity), *ids = list_of(settings, "client_ids");
    (void)json_array_remove(ids, list_index(ids, id)); /* one that it does not have is no error, as on AWS */
    return settings_put(call, settings, true);
}

bool iam_provider_thumbprints(struct iam_call *call)
{
    json_t *settings = settings_of(call->entity);
    return settings_put(call, settings, thumbprints_read(call, settings));
}
