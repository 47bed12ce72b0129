/* policy_principals - the Principal and NotPrincipal elements. Source: AWS "AWS JSON policy elements: Principal". */
#include "gateway/access/policy/policy_parser.h"

static enum errc refuse(const struct policy_parser *parser)
{
    return error_set(parser->error, ERRC_INVALID, "Invalid principal in policy");
}

static bool all_in(struct slice text, const char *characters)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '\0' || strchr(characters, text.data[i]) == NULL) {
            return false;
        }
    }
    return true;
}

static bool is_account_number(struct slice text)
{
    return text.len == ACCOUNT_NUMBER_BYTES && all_in(text, "0123456789");
}

/* After arn:aws:iam:: or arn:aws:sts:: */
static bool arn_parse(struct slice arn, struct slice rest, struct policy_principal *ret)
{
    struct slice number = slice_of(rest.data, rest.len < ACCOUNT_NUMBER_BYTES ? rest.len : ACCOUNT_NUMBER_BYTES);
    struct slice name = slice_skip(rest, ACCOUNT_NUMBER_BYTES);
    if (slice_starts(rest, slice_str(":user/"))) {
        *ret = (struct policy_principal){ .form = POLICY_PRINCIPAL_USER_NAME, .name = slice_skip(rest, strlen(":user/")) };
        return ret->name.len > 0;
    }
    bool is_account = slice_equal_str(name, ":root");
    *ret = (struct policy_principal){ .form = is_account ? POLICY_PRINCIPAL_ACCOUNT : POLICY_PRINCIPAL_ARN,
                                      .name = is_account ? number : arn };
    bool is_named = false;
    const char *const kinds[] = { ":user/", ":role/", ":assumed-role/", ":federated-user/" };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        is_named = is_named || (name.len > strlen(kinds[i]) && slice_starts(name, slice_str(kinds[i])));
    }
    return is_account_number(number) && (is_account || is_named);
}

/* Wildcards stand for nothing but everyone. */
static bool aws_parse(struct slice text, struct policy_principal *ret)
{
    const char *const services[] = { "arn:aws:iam::", "arn:aws:sts::" };
    *ret = (struct policy_principal){ .form = POLICY_PRINCIPAL_ACCOUNT, .name = text };
    if (slice_equal_str(text, "*")) {
        ret->form = POLICY_PRINCIPAL_ANYONE;
        return true;
    }
    for (size_t i = 0; i < 2; i++) {
        if (slice_starts(text, slice_str(services[i]))) {
            return memchr(text.data, '*', text.len) == NULL && memchr(text.data, '?', text.len) == NULL
                   && arn_parse(text, slice_skip(text, strlen(services[i])), ret);
        }
    }
    return is_account_number(text);
}

static bool service_parse(struct slice text, struct policy_principal *ret)
{
    const char *domain = ".amazonaws.com";
    *ret = (struct policy_principal){ .form = POLICY_PRINCIPAL_SERVICE, .name = text };
    return text.len > strlen(domain) && slice_equal_str(slice_skip(text, text.len - strlen(domain)), domain);
}

static bool principal_parse(const char *type, struct slice text, struct policy_principal *ret)
{
    if (strcmp(type, "AWS") == 0) {
        return aws_parse(text, ret);
    }
    if (strcmp(type, "CanonicalUser") == 0) {
        *ret = (struct policy_principal){ .form = POLICY_PRINCIPAL_CANONICAL, .name = text };
        return text.len == CANONICAL_ID_BYTES && all_in(text, "0123456789abcdef");
    }
    if (strcmp(type, "Service") == 0) {
        return service_parse(text, ret);
    }
    *ret = (struct policy_principal){ .form = POLICY_PRINCIPAL_FEDERATED, .name = text };
    return strcmp(type, "Federated") == 0 && text.len > 0;
}

/* A refusal would tell the author which users and roles another account has. */
static bool is_hidden_from(const struct principal *author, const struct policy_principal *named)
{
    if (author == NULL || author->kind == PRINCIPAL_ROOT) {
        return false;
    }
    if (named->form == POLICY_PRINCIPAL_ARN) {
        return !slice_starts(slice_skip(named->name, strlen("arn:aws:iam::")), author->account.number);
    }
    return named->form == POLICY_PRINCIPAL_USER_NAME;
}

/* Services and identity providers are AWS's: there is nothing to look them up in. An account may be of another place, too: as the
 * examples of AWS's guide, which AWS takes. */
static bool exists(const struct policy_scope *scope, const struct policy_principal *principal, struct slice text)
{
    bool is_ours = principal->form == POLICY_PRINCIPAL_CANONICAL || principal->form == POLICY_PRINCIPAL_ARN
                   || principal->form == POLICY_PRINCIPAL_USER_NAME;
    struct slice name = principal->form == POLICY_PRINCIPAL_USER_NAME ? text : principal->name;
    return !is_ours || scope->principal_exists == NULL || scope->principal_exists(scope->data, name) ||
           is_hidden_from(scope->author, principal);
}

static size_t principals_count(const json_t *value)
{
    size_t count = 0;
    const char *type = NULL;
    json_t *names = NULL;
    json_object_foreach((json_t *)value, type, names) {
        count += policy_list_size(names);
    }
    return count;
}

static enum errc principal_add(struct policy_parser *parser, const char *type, const json_t *name, struct policy_principal *ret)
{
    struct slice text = policy_json_text(name);
    parser->value = name;
    if (!principal_parse(type, text, ret) || !exists(parser->scope, ret, text)) {
        return refuse(parser);
    }
    ret->pin = name_pins_find(parser->pins, ret->name);
    ret->name = arena_copy(&parser->policy->arena, ret->name);
    return ret->name.data == NULL ? policy_too_large(parser) : ERRC_OK;
}

enum errc policy_parse_principals(struct policy_parser *parser, const json_t *value, struct policy_principals *ret)
{
    policy_parser_at(parser, ret->negated ? "NotPrincipal" : "Principal", value);
    bool is_anyone = slice_equal_str(policy_json_text(value), "*");
    size_t count = is_anyone ? 1 : principals_count(value);
    struct policy_principal *items = arena_zalloc(&parser->policy->arena, count * sizeof(*items));
    if (count == 0 || items == NULL) {
        return count == 0 ? refuse(parser) : policy_too_large(parser);
    }
    ret->items = items; /* a zeroed one is anyone */
    ret->count = count;
    const char *type = NULL;
    json_t *names = NULL;
    json_object_foreach((json_t *)value, type, names) {
        for (size_t i = 0; i < policy_list_size(names); i++) {
            enum errc rc = principal_add(parser, type, policy_list_at(names, i), items++);
            if (rc != ERRC_OK) {
                return rc;
            }
        }
    }
    return ERRC_OK;
}

/* ---- pins ---- */

struct slice policy_pinned_id(const struct principal *principal)
{
    const struct slice id = principal->user_id;
    const uint8_t *colon = id.len > 0 ? memchr(id.data, ':', id.len) : NULL;
    return colon != NULL ? slice_of(id.data, (size_t)(colon - id.data)) : id;
}

/* A guest has no record, and an account's number is never given twice. */
bool policy_principal_takes_pin(const struct policy_principal *named)
{
    static const char guest[] = ":federated-user/";
    return named->form == POLICY_PRINCIPAL_USER_NAME ||
           (named->form == POLICY_PRINCIPAL_ARN && memmem(named->name.data, named->name.len, guest, sizeof(guest) - 1) == NULL);
}

const struct principal *policy_principal_holder(const struct policy_principal *named, policy_principal_find *find, void *data)
{
    struct enc arn = ENC_INIT;
    if (!policy_principal_takes_pin(named)) {
        return NULL;
    }
    if (named->form == POLICY_PRINCIPAL_USER_NAME) {
        enc_format(&arn, "arn:aws:iam:::user/");
    }
    enc_raw(&arn, named->name.data, named->name.len);
    const struct principal *holder = find(data, enc_slice(&arn));
    enc_free(&arn);
    return holder;
}

void policy_pins_write(const struct policy *policy, policy_principal_find *find, void *data, struct enc *pins)
{
    for (size_t i = 0; i < policy->statement_count; i++) {
        const struct policy_principals *principals = &policy->statements[i].principals;
        for (size_t k = 0; k < principals->count; k++) {
            const struct principal *holder = policy_principal_holder(&principals->items[k], find, data);
            if (holder != NULL) {
                name_pins_add(pins, principals->items[k].name, policy_pinned_id(holder));
            } else if (policy->kind != POLICY_KEY && policy_principal_takes_pin(&principals->items[k])) {
                name_pins_add(pins, principals->items[k].name, slice_str(POLICY_NOBODYS_ID));
            }
        }
    }
}
