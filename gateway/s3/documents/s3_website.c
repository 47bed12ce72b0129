#include "gateway/s3/documents/s3_website.h"

#include "gateway/s3/s3_uri.h"

/* ---- the document ---- */

#define PROTOCOL { .name = "Protocol", .max = 1, .kind = S3_XML_ENUM, .values = "http|https", .code = S3_ERROR_INVALID_REQUEST }

static const struct s3_xml_rule all_fields[] = {
    { .name = "HostName", .min = 1, .max = 1, .kind = S3_XML_TOKEN, .low = 1 }, PROTOCOL, S3_XML_RULES_END
};
static const struct s3_xml_rule index_fields[] = {
    { .name = "Suffix", .min = 1, .max = 1, .kind = S3_XML_TEXT, .low = 1, .high = 1024, .code = S3_ERROR_INVALID_ARGUMENT },
    S3_XML_RULES_END
};
static const struct s3_xml_rule error_fields[] = {
    { .name = "Key", .min = 1, .max = 1, .kind = S3_XML_TEXT, .low = 1, .high = 1024, .code = S3_ERROR_INVALID_ARGUMENT },
    S3_XML_RULES_END
};
static const struct s3_xml_rule condition_fields[] = {
    { .name = "KeyPrefixEquals", .max = 1, .kind = S3_XML_TEXT },
    { .name = "HttpErrorCodeReturnedEquals", .max = 1, .kind = S3_XML_INTEGER, .low = 400, .high = 599,
      .code = S3_ERROR_INVALID_REQUEST },
    S3_XML_RULES_END
};
static const struct s3_xml_rule redirect_fields[] = {
    { .name = "HostName", .max = 1, .kind = S3_XML_TOKEN, .low = 1 },
    { .name = "HttpRedirectCode", .max = 1, .kind = S3_XML_INTEGER, .low = 301, .high = 399, .code = S3_ERROR_INVALID_REQUEST },
    PROTOCOL,
    { .name = "ReplaceKeyPrefixWith", .max = 1, .kind = S3_XML_TEXT },
    { .name = "ReplaceKeyWith", .max = 1, .kind = S3_XML_TEXT },
    S3_XML_RULES_END
};
static const struct s3_xml_rule routing_fields[] = {
    { .name = "Condition", .max = 1, .kind = S3_XML_GROUP, .children = condition_fields },
    { .name = "Redirect", .min = 1, .max = 1, .kind = S3_XML_GROUP, .children = redirect_fields },
    S3_XML_RULES_END
};
static const struct s3_xml_rule routing_rules[] = {
    { .name = "RoutingRule", .max = S3_XML_MANY, .kind = S3_XML_GROUP, .children = routing_fields }, S3_XML_RULES_END
};
static const struct s3_xml_rule website_rules[] = {
    { .name = "RedirectAllRequestsTo", .max = 1, .kind = S3_XML_GROUP, .children = all_fields },
    { .name = "IndexDocument", .max = 1, .kind = S3_XML_GROUP, .children = index_fields },
    { .name = "ErrorDocument", .max = 1, .kind = S3_XML_GROUP, .children = error_fields },
    { .name = "RoutingRules", .max = 1, .kind = S3_XML_GROUP, .children = routing_rules },
    S3_XML_RULES_END
};
static const struct s3_xml_rule website_rule = { .name = "WebsiteConfiguration", .children = website_rules };

/* It becomes part of a header. */
static enum s3_error host_check(const struct s3_xml_node *redirect, struct s3_error_info *err)
{
    struct slice host = s3_xml_child_text(redirect, "HostName");
    for (size_t i = 0; i < host.len; i++) {
        if (host.data[i] <= ' ' || host.data[i] > '~') {
            return s3_fail(err, S3_ERROR_INVALID_REQUEST, "HostName contains an invalid character");
        }
    }
    return S3_ERROR_NONE;
}

static enum s3_error routing_check(const struct s3_xml_node *rule, struct s3_error_info *err)
{
    const struct s3_xml_node *condition = s3_xml_child(rule, "Condition");
    const struct s3_xml_node *redirect = s3_xml_child(rule, "Redirect");
    if (condition != NULL && condition->child == NULL) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "A Condition must specify a key prefix or an error code");
    }
    if (redirect->child == NULL) {
        return s3_fail_xml(err, "<Redirect> is empty");
    }
    if (s3_xml_child(redirect, "ReplaceKeyWith") != NULL && s3_xml_child(redirect, "ReplaceKeyPrefixWith") != NULL) {
        return s3_fail(err, S3_ERROR_INVALID_REQUEST, "ReplaceKeyWith and ReplaceKeyPrefixWith cannot be used together");
    }
    return host_check(redirect, err);
}

static enum s3_error together_refuse(const struct s3_xml_node *root, struct slice suffix, struct s3_error_info *err)
{
    static const char message[] = "RedirectAllRequestsTo cannot be combined with other elements";
    return s3_xml_child(root, "IndexDocument") != NULL ? s3_fail_argument(err, message, "IndexDocument", suffix)
                                                       : s3_fail(err, S3_ERROR_INVALID_REQUEST, message);
}

static enum s3_error website_check(struct arena *arena, struct s3_xml_node *root, struct s3_error_info *err)
{
    const struct s3_xml_node *rules = s3_xml_child(root, "RoutingRules");
    struct slice suffix = s3_xml_child_text(s3_xml_child(root, "IndexDocument"), "Suffix");
    const struct s3_xml_node *all = s3_xml_child(root, "RedirectAllRequestsTo");
    if (all != NULL) {
        return root->child->next == NULL ? host_check(all, err) : together_refuse(root, suffix, err);
    }
    if (suffix.len == 0 || memchr(suffix.data, '/', suffix.len) != NULL) {
        return s3_fail_argument(err, "An IndexDocument with a Suffix that has no slash is needed", "IndexDocument", suffix);
    }
    size_t count = s3_xml_count(rules, "RoutingRule");
    if (count > S3_ROUTING_RULES_MAX) {
        return s3_fail(
            err, S3_ERROR_INVALID_REQUEST,
            arena_format(arena, "%zu routing rules were sent; a website configuration can have at most %d", count, S3_ROUTING_RULES_MAX));
    }
    enum s3_error code = S3_ERROR_NONE;
    for (const struct s3_xml_node *rule = s3_xml_child(rules, "RoutingRule"); rule != NULL && code == S3_ERROR_NONE;
         rule = rule->next) {
        code = routing_check(rule, err);
    }
    return code;
}

/* That of a rule, where it has one: in one of two ranges. */
static enum s3_error code_check(struct arena *arena, const struct s3_xml_node *parent, const char *name, const unsigned ranges[4],
                                struct s3_error_info *err)
{
    const struct s3_xml_node *node = s3_xml_child(parent, name);
    uint64_t code = s3_xml_integer(node);
    bool fits = node == NULL || (code >= ranges[0] && code <= ranges[1]) || (code >= ranges[2] && code <= ranges[3]);
    return fits ? S3_ERROR_NONE
                : s3_fail(err, S3_ERROR_INVALID_REQUEST,
                          arena_format(arena, "%s cannot be %u; it must be %u to %u or %u to %u", name, (unsigned)code, ranges[0],
                                       ranges[1], ranges[2], ranges[3]));
}

/* Codes that HTTP has, and no empty list (S3-SURFACE B11). */
static enum s3_error website_check_new(struct arena *arena, const struct s3_xml_node *root, struct s3_error_info *err)
{
    static const unsigned errors[] = { 400, 417, 500, 505 };
    static const unsigned redirects[] = { 301, 305, 307, 308 };
    const struct s3_xml_node *rules = s3_xml_child(root, "RoutingRules");
    enum s3_error code = rules != NULL && rules->child == NULL ? s3_fail_xml(err, "<RoutingRules> is empty") : S3_ERROR_NONE;
    for (const struct s3_xml_node *rule = s3_xml_child(rules, "RoutingRule"); rule != NULL && code == S3_ERROR_NONE; rule = rule->next) {
        code = code_check(arena, s3_xml_child(rule, "Condition"), "HttpErrorCodeReturnedEquals", errors, err);
        code = code == S3_ERROR_NONE ? code_check(arena, s3_xml_child(rule, "Redirect"), "HttpRedirectCode", redirects, err) : code;
    }
    return code;
}

const struct s3_document s3_document_website = { &website_rule, website_check, website_check_new };

/* ---- requests ---- */

/* What a configuration says of a key goes out as it is, `#` and `?` too (pages that route themselves live by it); only what no
 * header may hold is encoded. */
static void put_configured(struct enc *url, struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] > ' ' && text.data[i] < 0x7f) {
            enc_u8(url, text.data[i]);
        } else {
            s3_uri_encode(url, slice_of(text.data + i, 1), true);
        }
    }
}

/* redirect: HostName and Protocol of a rule, or of all requests. The new key: `configured`, then `rest` of the old one. */
static void redirect_to(struct arena *arena, const struct s3_xml_node *redirect, const struct s3_website_place *place,
                        struct slice configured, struct slice rest, struct s3_website_redirect *ret)
{
    struct slice protocol = s3_xml_child_text(redirect, "Protocol");
    struct slice host = s3_xml_child_text(redirect, "HostName");
    struct enc url = ENC_INIT;
    enc_raw(&url, protocol.data, protocol.len);
    if (protocol.len == 0) {
        enc_raw(&url, "https", place->is_tls ? 5 : 4);
    }
    enc_raw(&url, "://", 3);
    host = host.len > 0 ? host : place->host;
    enc_raw(&url, host.data, host.len);
    enc_u8(&url, '/');
    put_configured(&url, configured);
    s3_uri_encode(&url, rest, true);
    struct slice code = s3_xml_child_text(redirect, "HttpRedirectCode");
    ret->status = code.len > 0 ? (unsigned)s3_xml_integer(s3_xml_child(redirect, "HttpRedirectCode")) : 301;
    ret->location = arena_copy(arena, enc_slice(&url));
    enc_free(&url);
}

bool s3_website_redirect_all(struct arena *arena, const struct s3_xml_node *configuration,
                             const struct s3_website_place *place, struct s3_website_redirect *ret)
{
    const struct s3_xml_node *all = s3_xml_child(configuration, "RedirectAllRequestsTo");
    if (all != NULL) {
        redirect_to(arena, all, place, SLICE_EMPTY, place->key, ret);
    }
    return all != NULL;
}

static bool condition_holds(const struct s3_xml_node *condition, struct slice key, unsigned error)
{
    const struct s3_xml_node *code = s3_xml_child(condition, "HttpErrorCodeReturnedEquals");
    return slice_starts(key, s3_xml_child_text(condition, "KeyPrefixEquals")) && s3_xml_integer(code) == error;
}

bool s3_website_route(struct arena *arena, const struct s3_xml_node *configuration, const struct s3_website_place *place,
                      unsigned error, struct s3_website_redirect *ret)
{
    const struct s3_xml_node *rule = s3_xml_child(s3_xml_child(configuration, "RoutingRules"), "RoutingRule");
    while (rule != NULL && !condition_holds(s3_xml_child(rule, "Condition"), place->key, error)) {
        rule = rule->next;
    }
    if (rule == NULL) {
        return false;
    }
    const struct s3_xml_node *redirect = s3_xml_child(rule, "Redirect");
    struct slice prefix = s3_xml_child_text(s3_xml_child(rule, "Condition"), "KeyPrefixEquals");
    if (s3_xml_child(redirect, "ReplaceKeyWith") != NULL) {
        redirect_to(arena, redirect, place, s3_xml_child_text(redirect, "ReplaceKeyWith"), SLICE_EMPTY, ret);
    } else if (s3_xml_child(redirect, "ReplaceKeyPrefixWith") != NULL) {
        redirect_to(arena, redirect, place, s3_xml_child_text(redirect, "ReplaceKeyPrefixWith"),
                    slice_skip(place->key, prefix.len), ret);
    } else {
        redirect_to(arena, redirect, place, SLICE_EMPTY, place->key, ret);
    }
    return true;
}

static struct slice with_suffix(struct arena *arena, const struct s3_xml_node *configuration, struct slice key,
                                const char *between)
{
    struct slice suffix = s3_xml_child_text(s3_xml_child(configuration, "IndexDocument"), "Suffix");
    char *text = arena_format(arena, "%.*s%s%.*s", (int)key.len, key.len > 0 ? (const char *)key.data : "", between,
                              (int)suffix.len, (const char *)suffix.data);
    return text != NULL ? slice_str(text) : SLICE_EMPTY;
}

struct slice s3_website_key(struct arena *arena, const struct s3_xml_node *configuration, struct slice key)
{
    bool is_folder = key.len == 0 || key.data[key.len - 1] == '/';
    return is_folder ? with_suffix(arena, configuration, key, "") : key;
}

struct slice s3_website_folder_key(struct arena *arena, const struct s3_xml_node *configuration, struct slice key)
{
    return with_suffix(arena, configuration, key, "/");
}
