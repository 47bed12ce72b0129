/*   (class named) ASKED -> (no group of that code in the map that this gateway has) REFRESHING -> next          */
#include "gateway/request/object/write_class.h"

#include "gateway/data/object_writer.h"

/* A map that is asked for anew. In the request's scratch arena. */
struct refresh {
    struct task task;
    struct request *request;
};

static void refreshed_run(struct task *task)
{
    struct request *r = container_of(task, struct refresh, task)->request;
    request_resume(r);
    r->class_next(r);
}

/* On the map's executor. Without a new map the writer says what is missing. */
static void refreshed(void *data, enum errc status)
{
    struct refresh *refresh = data;
    (void)status;
    executor_post(refresh->request->executor, &refresh->task);
}

/* A class that was made a moment ago has groups that this gateway has not heard of yet. */
static void groups_await(struct request *r)
{
    struct cluster_map *map = request_store(r)->map;
    if (cluster_map_has_class(map, r->class_k, r->class_m, r->class_medium)) {
        r->class_next(r);
        return;
    }
    struct refresh *refresh = request_zalloc(r, sizeof(*refresh));
    *refresh = (struct refresh){ .task.run = refreshed_run, .request = r };
    request_hold(r);
    cluster_map_refresh(map, refreshed, refresh);
}

static void refuse(struct request *r, const char *message)
{
    (void)s3_fail(&r->err, S3_ERROR_INVALID_STORAGE_CLASS, message); /* returns the code that was given */
    s3_error_add(&r->err, "StorageClassRequested", r->class_name);
    request_fail(r);
}

void write_class_list_ask(struct request *r, request_step *next)
{
    const struct meta_query query = { .type = META_QRY_SETTING, .name = slice_str(STORAGE_CLASSES_SETTING) };
    (void)request_query(r, &query, next); /* found again as r->calls */
}

bool write_class_list_take(struct request *r, struct storage_classes *ret)
{
    *ret = (struct storage_classes){ .count = 0 };
    if (request_call_failed(r, r->calls)) {
        return false;
    }
    const struct meta_setting_reply *reply = &r->calls->op.setting;
    enum errc rc = reply->outcome == META_OK ? storage_classes_decode(reply->value, ret) : ERRC_OK;
    if (rc != ERRC_OK) {
        struct error story = ERROR_INIT;
        request_fail_errc(r, error_set(&story, rc, "the list of storage classes cannot be read"), &story);
    }
    return rc == ERRC_OK;
}

/* A bucket's default class, or that of an upload in progress, may have become remote. Such data is stored in the bucket's code. */
static void remote_class_found(struct request *r)
{
    struct slice named;
    if (r->class_must_exist && s3_value_get(&r->s3, "x-amz-storage-class", &named)) {
        refuse(r, "This storage class is kept at a remote. Upload to another class, and move the object with a lifecycle transition.");
    } else {
        groups_await(r);
    }
}

static void class_asked(struct request *r)
{
    struct storage_classes list;
    if (!write_class_list_take(r, &list)) {
        return;
    }
    const struct storage_class *class = storage_classes_find(&list, r->class_name);
    if (storage_class_is_remote(class)) {
        remote_class_found(r);
        return;
    }
    if (class != NULL) {
        r->class_k = class->k;
        r->class_m = class->m;
        r->class_medium = class->medium;
    } else if (r->class_must_exist && !s3_storage_class_valid(r->class_name)) {
        refuse(r, NULL);
        return;
    }
    groups_await(r);
}

void write_class_ask(struct request *r, struct slice name, bool must_exist, request_step *next)
{
    r->class_k = r->bucket.class_k;
    r->class_m = r->bucket.class_m;
    r->class_medium = r->bucket.class_medium;
    r->class_name = name;
    r->class_must_exist = must_exist;
    r->class_next = next;
    if (name.len == 0) {
        groups_await(r);
        return;
    }
    write_class_list_ask(r, class_asked);
}

bool write_class_fits(const struct request *r, const struct meta_data_extent *extents, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct extent *extent = &extents[i].extent;
        if (extent_is_tiered(extent) || extent->is_twin || extent->class_m != r->class_m ||
            cluster_map_group_medium(request_store(r)->map, extent->group) != r->class_medium ||
            extent->class_k != object_writer_k(request_store(r), extent->logical_bytes, r->class_k, r->class_m)) {
            return false;
        }
    }
    return true;
}
