#include "tools/cli/buckets/batch_list.h"

#include "tools/cli/admin_format.h"

#include <stdlib.h>

#define REQUEST_KEYS 5000
#define REQUEST_BYTES (128u << 10) /* of keys: as JSON six times as many at most, and a body has 1 MiB */

/* Takes the body; the answer becomes list->job. */
static enum errc post(struct batch_list *list, const char *target, json_t *body, struct error *e)
{
    json_t *answer = NULL;
    char *text = json_dumps(body, JSON_COMPACT);
    enum errc rc = admin_request(list->options, "POST", target, text, &answer, e);
    if (rc == ERRC_OK) {
        json_decref(list->job);
        list->job = answer;
    }
    free(text);
    json_decref(body);
    return rc;
}

static enum errc keys_send(struct batch_list *list, bool is_last, struct error *e)
{
    json_t *body = json_pack("{s:I,s:I,s:o,s:b}", "id", format_number(list->job, "id"), "before", list->sent, "keys", list->keys, "last",
                             is_last);
    list->sent += (long long)json_array_size(list->keys);
    list->keys = json_array();
    list->waiting_bytes = 0;
    return post(list, "/admin/v1/jobs/keys", body, e);
}

static enum errc job_begin(struct batch_list *list, struct slice bucket, struct error *e)
{
    json_t *source = json_pack("{s:s%}", "bucket", (const char *)bucket.data, bucket.len);
    if (source == NULL) {
        return error_set(e, ERRC_INVALID, "its bucket's name is not UTF-8");
    }
    (void)json_object_set_new(list->body, "source", source);
    (void)json_object_set_new(list->body, "list", json_true());
    list->keys = json_array();
    return post(list, "/admin/v1/jobs", json_incref(list->body), e);
}

enum errc batch_list_add(struct batch_list *list, const struct key_line *line, struct error *e)
{
    enum errc rc = list->job == NULL ? job_begin(list, line->bucket, e) : ERRC_OK;
    if (rc != ERRC_OK) {
        return rc;
    }
    if (!slice_equal_str(line->bucket, format_text(json_object_get(list->job, "source"), "bucket"))) {
        return error_set(e, ERRC_INVALID, "it names another bucket than the lines before: a job is of one");
    }
    struct slice version = line->version.len > 0 ? line->version : slice_str("");
    json_t *key = memchr(line->key.data, 0, line->key.len) != NULL ? NULL
                  : json_pack("{s:s%,s:s%}", "key", (const char *)line->key.data, line->key.len, "version_id", (const char *)version.data,
                              version.len);
    if (key == NULL) {
        return error_set(e, ERRC_INVALID, "it is not UTF-8, or has a zero byte");
    }
    (void)json_array_append_new(list->keys, key);
    list->waiting_bytes += line->key.len + version.len;
    return json_array_size(list->keys) == REQUEST_KEYS || list->waiting_bytes > REQUEST_BYTES ? keys_send(list, false, e) : ERRC_OK;
}

enum errc batch_list_end(struct batch_list *list, enum errc rc, struct error *e)
{
    if (rc == ERRC_OK) {
        rc = list->job != NULL ? keys_send(list, true, e) : error_set(e, ERRC_INVALID, "the list has no keys");
    }
    if (rc != ERRC_OK && list->job != NULL) { /* else the server gives it up after a day */
        struct error ignored = ERROR_INIT;
        (void)post(list, "/admin/v1/jobs/state", json_pack("{s:I,s:s}", "id", format_number(list->job, "id"), "action", "cancel"), &ignored);
        json_decref(list->job);
        list->job = NULL;
    }
    json_decref(list->keys);
    return rc;
}
