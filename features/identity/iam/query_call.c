#include "features/identity/iam/query_call.h"

#include "common/base/assert.h"
#include "common/http/http_request.h"
#include "features/identity/store/users_view.h"
#include "features/service/service_context.h"
#include "gateway/access/text_list.h"
#include "gateway/s3/s3_time.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define NAME_BYTES_MAX 128
#define ARN_CHARACTERS_MIN       20
#define ARN_CHARACTERS_MAX       2048
#define TAG_KEY_CHARACTERS_MAX 128
#define TAG_VALUE_CHARACTERS_MAX 256

bool query_fail(struct query_call *call, unsigned status, const char *code, const char *format, ...)
{
    va_list args;
    if (call->code == NULL) {
        call->status = status;
        call->code = code;
        va_start(args, format);
        (void)vsnprintf(call->message, sizeof(call->message), format, args); /* a long one is cut off */
        va_end(args);
    }
    return false;
}

bool query_fail_unavailable(struct query_call *call, const struct error *story)
{
    call->code = NULL;
    return query_fail(call, 503, "ServiceUnavailable", "Try again: %s", story->text);
}

bool query_has_client(struct query_call *call)
{
    return !atomic_load(&call->client_is_gone) || query_fail(call, 503, "ServiceUnavailable", "The client has closed its connection");
}

/* ---- parameters ---- */

const char *query_text(const struct query_call *call, const char *name)
{
    for (size_t i = 0; i < call->param_count; i++) {
        if (slice_equal_str(call->params[i].name, name)) {
            return (const char *)call->params[i].value.data;
        }
    }
    return NULL;
}

const char *query_member(const struct query_call *call, const char *name, size_t number, const char *field)
{
    char full[NAME_BYTES_MAX];
    (void)snprintf(full, sizeof(full), "%s.member.%zu%s%s", name, number, field != NULL ? "." : "", field != NULL ? field : "");
    return query_text(call, full);
}

/* How many parameters are called `prefix`, or begin with it and a dot. */
static size_t params_under(const struct query_call *call, const char *prefix)
{
    const struct slice start = slice_str(prefix);
    size_t count = 0;
    for (size_t i = 0; i < call->param_count; i++) {
        const struct slice name = call->params[i].name;
        count += slice_starts(name, start) && (name.len == start.len || name.data[start.len] == '.') ? 1 : 0;
    }
    return count;
}

bool query_member_count(struct query_call *call, const char *name, size_t most, size_t *ret_count)
{
    char prefix[NAME_BYTES_MAX];
    const char *bare = query_text(call, name); /* "Tags=" is how SDKs say that a list is empty */
    size_t left = params_under(call, name) - (bare != NULL && *bare == '\0' ? 1 : 0);
    for (*ret_count = 0; left > 0 && *ret_count < most; (*ret_count)++) {
        (void)snprintf(prefix, sizeof(prefix), "%s.member.%zu", name, *ret_count + 1);
        const size_t its = params_under(call, prefix);
        if (its == 0) {
            break;
        }
        left -= its;
    }
    return left == 0 || query_fail(call, 400, "ValidationError", "%s must be a list of at most %zu items, given as %s.member.1 and so on",
                                   name, most, name);
}

static size_t characters_of(const char *text)
{
    size_t count = 0;
    for (; *text != '\0'; text++) {
        count += (*text & 0xc0) != 0x80 ? 1 : 0;
    }
    return count;
}

static bool is_made_of(const char *text, const char *others, bool any_letter)
{
    for (; *text != '\0' && others != NULL; text++) {
        const bool is_plain = (*text >= '0' && *text <= '9') || ((*text | 0x20) >= 'a' && (*text | 0x20) <= 'z');
        if (!is_plain && strchr(others, *text) == NULL && !(any_letter && (*text & 0x80) != 0)) {
            return false;
        }
    }
    return true;
}

bool query_text_check(struct query_call *call, const char *name, size_t least, size_t most, const char *others, const char **ret_text)
{
    const char *text = *ret_text = query_text(call, name);
    if (text == NULL) {
        return least == 0 || query_fail(call, 400, "ValidationError", "%s is missing", name);
    }
    const size_t count = characters_of(text);
    return (count >= least && count <= most && is_made_of(text, others, false)) ||
           query_fail(call, 400, "ValidationError", "%s must have %zu to %zu characters%s%s", name, least, most,
                      others != NULL ? ": letters, digits and " : "", others != NULL ? others : "");
}

bool query_number(struct query_call *call, const char *name, uint32_t least, uint32_t most, uint32_t *number)
{
    const char *text = query_text(call, name);
    uint64_t value = 0;
    if (text == NULL) {
        return true;
    }
    const size_t digits = strspn(text, "0123456789");
    for (size_t i = 0; i < digits && value <= most; i++) {
        value = value * 10 + (uint64_t)(text[i] - '0');
    }
    if (digits == 0 || text[digits] != '\0' || value < least || value > most) {
        return query_fail(call, 400, "ValidationError", "%s must be a number from %" PRIu32 " to %" PRIu32, name, least, most);
    }
    *number = (uint32_t)value;
    return true;
}

bool query_arn(struct query_call *call, const char *name, const char **ret_arn)
{
    if (!query_text_check(call, name, ARN_CHARACTERS_MIN, ARN_CHARACTERS_MAX, NULL, ret_arn)) {
        return false;
    }
    size_t colons = 0;
    for (const char *at = *ret_arn; *at != '\0'; at++) {
        colons += *at == ':';
    }
    if (strncmp(*ret_arn, "arn:", 4) != 0 || colons < 5) {
        return query_fail(call, 400, "ValidationError", "%s is not an ARN like arn:aws:iam::ACCOUNT:TYPE/NAME", name);
    }
    return true;
}

bool query_tag_keys_equal(enum query_tags_of holder, struct slice a, struct slice b)
{
    return holder == QUERY_TAGS_OF_RESOURCE ? slice_equal(a, b) : s3_names_equal(a, b);
}

bool query_tag_find(struct slice pairs, struct slice wanted, struct slice *ret_name, struct slice *ret_value)
{
    while (text_pair_next(&pairs, ret_name, ret_value)) {
        if (s3_names_equal(*ret_name, wanted)) {
            return true;
        }
    }
    return false;
}

static bool tag_check(struct query_call *call, enum query_tags_of holder, struct slice before, const char *key, const char *value)
{
    static const char others[] = " _.:/=+-@";
    if (key == NULL || value == NULL || *key == '\0' || characters_of(key) > TAG_KEY_CHARACTERS_MAX ||
        characters_of(value) > TAG_VALUE_CHARACTERS_MAX || !is_made_of(key, others, true) || !is_made_of(value, others, true)) {
        return query_fail(call, 400, "ValidationError",
                          "A tag must have a Key of 1 to %d and a Value of 0 to %d letters, digits, spaces and %s", TAG_KEY_CHARACTERS_MAX,
                          TAG_VALUE_CHARACTERS_MAX, others + 1);
    }
    if (s3_name_starts(slice_str(key), "aws:")) {
        return query_fail(call, 400, "InvalidInput", "Tag keys beginning with aws: are reserved");
    }
    for (struct slice name, its; text_pair_next(&before, &name, &its);) {
        if (query_tag_keys_equal(holder, name, slice_str(key))) {
            return query_fail(call, 400, holder == QUERY_TAGS_OF_SESSION ? "InvalidParameterValue" : "InvalidInput",
                              "Duplicate tag keys found: '%.*s' and '%s'", (int)name.len, (const char *)name.data, key);
        }
    }
    return true;
}

bool query_tags(struct query_call *call, enum query_tags_of holder, struct slice *ret_pairs)
{
    struct enc pairs = ENC_INIT;
    size_t count = 0;
    bool ok = query_member_count(call, "Tags", IDENTITY_TAGS_MAX, &count);
    for (size_t i = 1; ok && i <= count; i++) {
        const char *key = query_member(call, "Tags", i, "Key"), *value = query_member(call, "Tags", i, "Value");
        ok = tag_check(call, holder, enc_slice(&pairs), key, value);
        if (ok) {
            text_pair_add(&pairs, slice_str(key), slice_str(value));
            query_context_add(call, "aws:RequestTag/", slice_str(key), slice_str(value));
            query_context_add(call, "aws:TagKeys", SLICE_EMPTY, slice_str(key));
        }
    }
    *ret_pairs = query_keep(call, &pairs);
    return ok;
}

struct slice query_keep(struct query_call *call, struct enc *bytes)
{
    const char *copy = arena_strndup(&call->arena, bytes->data, bytes->len);
    const size_t len = bytes->len;
    ASSERT(copy != NULL);
    enc_free(bytes);
    return slice_of(copy, len);
}

/* ---- who may ---- */

struct query_values {
    const struct query_values *older;
    struct slice key;
    struct policy_values values;
};

void query_context_add(struct query_call *call, const char *prefix, struct slice name, struct slice value)
{
    enc_uint(&call->context, strlen(prefix) + name.len);
    enc_raw(&call->context, prefix, strlen(prefix));
    enc_raw(&call->context, name.data, name.len);
    enc_bytes(&call->context, value);
    call->values = NULL;
}

void query_context_begin(struct query_call *call)
{
    char iso[S3_TIME_ISO_BYTES];
    const struct slice none = SLICE_EMPTY, agent = http_header_find(call->http, "User-Agent");
    s3_time_iso(call->now_ms, iso);
    query_context_add(call, "aws:SourceIp", none, http_client_address(call->http));
    query_context_add(call, "aws:SecureTransport", none, slice_str(call->http->client_uses_tls ? "true" : "false"));
    query_context_add(call, "aws:CurrentTime", none, slice_str(iso));
    query_context_add(call, "aws:EpochTime", none, slice_str(arena_format(&call->arena, "%" PRIu64, call->now_ms / 1000)));
    query_context_add(call, "aws:RequestedRegion", none, slice_str(call->process->region != NULL ? call->process->region : ""));
    if (agent.len > 0) {
        query_context_add(call, "aws:UserAgent", none, agent);
    }
}

static size_t context_find(const struct query_call *call, struct slice key, struct slice *ret_values)
{
    size_t count = 0;
    for (struct slice rest = enc_slice(&call->context), name, value; text_pair_next(&rest, &name, &value);) {
        if (s3_names_equal(name, key) && ret_values != NULL) {
            ret_values[count] = value;
        }
        count += s3_names_equal(name, key) ? 1 : 0;
    }
    return count;
}

/* Each key is looked for once: hundreds of conditions may ask for it. The context grows only between decisions. */
static bool context_value(void *data, struct slice key, struct policy_values *ret)
{
    struct query_call *call = data;
    for (const struct query_values *known = call->values; known != NULL; known = known->older) {
        if (s3_names_equal(known->key, key)) {
            *ret = known->values;
            return true;
        }
    }
    const size_t count = context_find(call, key, NULL);
    if (count == 0) {
        return false;
    }
    struct query_values *known = arena_alloc(&call->arena, sizeof(*known));
    struct slice *items = arena_alloc(&call->arena, count * sizeof(*items));
    ASSERT(known != NULL && items != NULL);
    *known = (struct query_values){ call->values, arena_copy(&call->arena, key), { items, context_find(call, key, items) } };
    call->values = known;
    *ret = known->values;
    return true;
}

struct policy_request query_request(struct query_call *call, const char *action, struct slice resource)
{
    call->has_asked_policies = true;
    struct principal *nobody = principal_anonymous(); /* static: the reference need not come back */
    return (struct policy_request){ .action = slice_str(action),
                                    .resource = resource,
                                    .value = context_value,
                                    .data = call,
                                    .principal = call->principal != NULL ? call->principal : nobody,
                                    .lookup_steps = call->context.len / POLICY_STEP_BYTES };
}

bool query_deny(struct query_call *call, const char *action, struct slice resource, const char *why)
{
    const struct slice who = call->principal != NULL ? call->principal->arn : slice_str("(not signed)");
    return query_fail(call, 403, "AccessDenied", "User: %.*s is not authorized to perform: %s on resource: %.*s%s%s", (int)who.len,
                      (const char *)who.data, action, (int)resource.len, (const char *)resource.data, why != NULL ? ": " : "",
                      why != NULL ? why : "");
}

bool query_authorize(struct query_call *call, const char *action, struct slice resource)
{
    struct access_ground ground;
    const struct policy_request request = query_request(call, action, resource);
    return access_allows(&request, &ground) || query_deny(call, action, resource, ground.why);
}

bool query_with_identities(struct query_call *call, bool (*run)(struct query_call *call, struct identity_set *set))
{
    struct identity_set *set = NULL;
    struct error e = ERROR_INIT;
    if (users_view_open(call->process, &set, &e) != ERRC_OK) {
        return query_fail_unavailable(call, &e);
    }
    bool ok = run(call, set);
    ok = users_view_status(set, &e) == ERRC_OK ? ok : query_fail_unavailable(call, &e);
    users_view_close(set);
    return ok;
}
