/* The sizes of buckets, as the calls datausageinfo and accountinfo report them. Figures that Cairn does not keep are left out. */
#include "gateway/s3/s3_time.h"
#include "server/minio/minio_verbs.h"
#include "server/server.h"

unsigned minio_data_usage(struct minio_request *request, json_t **ret_json)
{
    json_auto_t *answer = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/buckets", NULL, NULL, &answer);
    json_t *usages = json_object(), *sizes = json_object(), *bucket;
    json_int_t all_objects = 0, all_bytes = 0;
    size_t index;
    json_array_foreach(json_object_get(answer, "buckets"), index, bucket)
    {
        json_t *objects = json_object_get(bucket, "objects"), *bytes = json_object_get(bucket, "bytes");
        (void)json_object_set_new(usages, minio_text(bucket, "name"), json_pack("{s:O,s:O}", "size", bytes, "objectsCount", objects));
        (void)json_object_set(sizes, minio_text(bucket, "name"), bytes);
        all_objects += json_integer_value(objects);
        all_bytes += json_integer_value(bytes);
    }
    char now[S3_TIME_ISO_BYTES];
    s3_time_iso(env_wall_ms(request->server->env), now);
    *ret_json = json_pack("{s:s,s:I,s:I,s:I,s:o,s:o}", "lastUpdate", now, "objectsCount", all_objects, "objectsTotalSize", all_bytes,
                          "bucketsCount", (json_int_t)json_object_size(usages), "bucketsUsageInfo", usages, "bucketsSizes", sizes);
    return status;
}

/* What a user may do in a bucket depends on keys and conditions, so only root's access can be told as "read" and "write". */
unsigned minio_account_info(struct minio_request *request, json_t **ret_json)
{
    if (!request->caller->is_root) {
        request->code = "NotImplemented";
        return server_fail(&request->e, 501, "supported only for root: 'cairn access report' shows what a user may do");
    }
    json_auto_t *answer = NULL;
    const unsigned status = minio_ask(request, "GET", "/admin/v1/buckets", NULL, NULL, &answer);
    json_t *buckets = json_array(), *bucket;
    size_t index;
    json_array_foreach(json_object_get(answer, "buckets"), index, bucket)
    {
        (void)json_array_append_new(buckets,
                                    json_pack("{s:s,s:O,s:O,s:O,s:{s:b,s:b}}", "name", minio_text(bucket, "name"), "size",
                                              json_object_get(bucket, "bytes"), "objects", json_object_get(bucket, "objects"), "created",
                                              json_object_get(bucket, "created"), "access", "read", true, "write", true));
    }
    json_t *policy = json_pack("{s:s,s:[{s:s,s:[s,s]},{s:s,s:[s],s:[s]}]}", "Version", "2012-10-17", "Statement", "Effect", "Allow",
                               "Action", "admin:*", "kms:*", "Effect", "Allow", "Action", "s3:*", "Resource", "arn:aws:s3:::*");
    *ret_json = json_pack("{s:s,s:o,s:o}", "AccountName", request->caller->access_key, "Policy", policy, "Buckets", buckets);
    return status;
}
