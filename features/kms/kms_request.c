#include "features/kms/kms_request.h"

#include "features/kms/external/service_http.h"
#include "features/kms/kms_index.h"

#include <stdio.h>

#define NAME_BYTES 64
#define PAGE_ROWS_MAX 1000
#define PAGE_ROWS 100

const struct kms_action *kms_action_find(struct slice name)
{
    const struct kms_action *const tables[] = { kms_crypto_actions, kms_key_actions, kms_alias_actions };
    for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
        for (const struct kms_action *action = tables[i]; action->name != NULL; action++) {
            if (slice_equal_str(name, action->name)) {
                return action;
            }
        }
    }
    return NULL;
}

/* ---- parameters ---- */

static const json_t *given(const struct kms_request *request, const char *name)
{
    const json_t *value = json_object_get(request->in, name);
    return json_is_null(value) ? NULL : value;
}

bool request_text(struct kms_request *request, const char *name, size_t least, size_t most, const char **ret)
{
    const json_t *value = given(request, name);
    if (value == NULL && least == 0) {
        return true;
    }
    *ret = json_string_value(value);
    return (*ret != NULL && json_string_length(value) >= least && json_string_length(value) <= most) ||
           kms_fail(&request->fault, KMS_INVALID, "%s must be a string of %zu to %zu bytes", name, least, most);
}

bool request_number(struct kms_request *request, const char *name, uint32_t least, uint32_t most, uint32_t *ret)
{
    const json_t *value = given(request, name);
    if (value != NULL && (!json_is_integer(value) || json_integer_value(value) < least || json_integer_value(value) > most)) {
        return kms_fail(&request->fault, KMS_INVALID, "%s must be a number from %u to %u", name, least, most);
    }
    *ret = value != NULL ? (uint32_t)json_integer_value(value) : *ret;
    return true;
}

bool request_flag(struct kms_request *request, const char *name, bool *ret)
{
    const json_t *value = given(request, name);
    *ret = json_is_true(value);
    return value == NULL || json_is_boolean(value) || kms_fail(&request->fault, KMS_INVALID, "%s must be true or false", name);
}

bool request_word(struct kms_request *request, const char *name, const char *only)
{
    return given(request, name) == NULL || strcmp(kms_text(request->in, name), only) == 0 ||
           kms_fail(&request->fault, KMS_UNSUPPORTED, "The only supported value of %s is %s", name, only);
}

/* Libraries send an empty list of grants with each call. */
static bool parameters_check(struct kms_request *request)
{
    const char *name;
    json_t *value;
    json_object_foreach(request->in, name, value) {
        char spaced[NAME_BYTES];
        const bool fits = (size_t)snprintf(spaced, sizeof(spaced), " %s ", name) < sizeof(spaced) && strchr(name, ' ') == NULL;
        const bool is_nothing =
            json_is_null(value) || (strcmp(name, "GrantTokens") == 0 && json_is_array(value) && json_array_size(value) == 0);
        if (!is_nothing && (!fits || strstr(request->action->parameters, spaced) == NULL)) {
            return kms_fail(&request->fault, KMS_INVALID, "%s does not support the parameter %.64s", request->action->name, name);
        }
    }
    return json_is_object(request->in) || kms_fail(&request->fault, KMS_INVALID, "The body is not a JSON object");
}

/* ---- keys ---- */

bool request_key_search(struct kms_request *request, const struct kms_search *search, enum kms_how how, struct kms_found *ret)
{
    if (kms_find(request->kms, search, how, ret, &request->fault) != KMS_GOT) {
        return false;
    }
    kms_find_conceal(search, ret->key, request->who.principal, &request->absence);
    return true;
}

bool request_key_find(struct kms_request *request, const char *name, enum kms_how how, uint32_t version, struct kms_found *ret,
                      struct slice *ret_alias)
{
    struct kms_search search = { .account = slice_str(request->account), .version = version,
                                 .makes_default = strcmp(request->action->name, "DescribeKey") == 0 };
    const char *text = NULL;
    const bool ok = request_text(request, name, 1, KEY_ARN_BYTES_MAX, &text) &&
                    kms_search_name(&search, slice_str(text), &request->fault) && request_key_search(request, &search, how, ret);
    if (ret_alias != NULL) {
        *ret_alias = search.name.alias;
    }
    return ok;
}

bool request_may(struct kms_request *request, const char *action, const struct kms_record *key, const struct kms_asker *asker)
{
    struct kms_asker whole = asker != NULL ? *asker : (struct kms_asker){ .is_via_s3 = false };
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), "kms:%s", action != NULL ? action : request->action->name);
    request->has_asked_policies = true;
    whole.who = request->who;
    whole.tags = request->tags;
    if (key == NULL) {
        return kms_may(request->kms, &whole, name, "*", &request->fault);
    }
    if (!kms_may_use(request->kms, &whole, name, key->json, key->policy, &request->fault)) {
        return false;
    }
    request->absence.trouble = KMS_FINE;
    return true;
}

json_t *request_time_json(uint64_t wall_ms)
{
    return json_integer((json_int_t)(wall_ms / 1000));
}

/* ---- pages ---- */

struct page {
    struct kms_request *request;
    json_t *(*row)(struct kms_request *request, const struct kms_record *record);
    json_t *rows;
    uint32_t limit;
    char last[KMS_RECORD_NAME_BYTES];
    bool has_more;
};

static bool page_see(void *data, struct kms_record *record)
{
    struct page *page = data;
    json_t *row = page->row(page->request, record);
    page->has_more = row != NULL && json_array_size(page->rows) >= page->limit;
    if (row != NULL && !page->has_more) {
        (void)json_array_append(page->rows, row);
        memcpy(page->last, record->name, sizeof(page->last));
    }
    json_decref(row);
    return !page->has_more;
}

bool request_page(struct kms_request *request, const char *prefix, const char *member,
                  json_t *(*row)(struct kms_request *request, const struct kms_record *record))
{
    struct page page = { request, row, json_array(), PAGE_ROWS, "", false };
    const char *marker = NULL;
    (void)json_object_set_new(request->out, member, page.rows);
    if (!request_number(request, "Limit", 1, PAGE_ROWS_MAX, &page.limit) || !request_text(request, "Marker", 0, NAME_BYTES, &marker) ||
        !kms_index_walk(request->kms->index, request->account, prefix, marker, page_see, &page, &request->fault)) {
        return false;
    }
    (void)json_object_set_new(request->out, "Truncated", json_boolean(page.has_more));
    if (page.has_more) {
        (void)json_object_set_new(request->out, "NextMarker", json_string(page.last + strlen(prefix)));
    }
    return true;
}

/* ---- its way ---- */

/* A use has ended. True: another one is to begin. */
static bool use_follow(struct kms_request *request)
{
    void (*used)(struct kms_request *request) = request->used;
    request->used = NULL;
    if (request->fault.trouble == KMS_FINE) {
        used(request);
    }
    return request->used != NULL;
}

static void on_used(struct kms_use *use);

static bool uses_run(struct kms_request *request)
{
    do {
        request->use.kms = request->kms;
        request->use.done = on_used;
        request->use.fault = &request->fault;
        if (!kms_use_start(&request->use)) {
            return false;
        }
    } while (use_follow(request));
    return true;
}

static void on_used(struct kms_use *use)
{
    struct kms_request *request = container_of(use, struct kms_request, use);
    if (!use_follow(request) || uses_run(request)) {
        request->done(request);
    }
}

bool kms_request_start(struct kms_request *request)
{
    request->out = json_object();
    const bool ok = parameters_check(request) && request->action->run(request);
    if (request->absence.trouble != KMS_FINE) {
        request->fault = request->absence;
        return true;
    }
    return !ok || request->used == NULL || uses_run(request);
}

void kms_request_end(struct kms_request *request)
{
    kms_use_end(&request->use);
    kms_found_end(&request->target);
    enc_free(&request->context);
    enc_free(&request->target_context);
    enc_free(&request->blob);
    secret_enc_free(&request->plain);
    secret_json_free(json_incref(json_object_get(request->in, "Plaintext")));
    secret_json_free(json_incref(json_object_get(request->out, "Plaintext")));
    json_decref(request->in);
    json_decref(request->out);
    json_decref(request->tags);
}
