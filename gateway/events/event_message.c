#include "gateway/events/event_message.h"

#include "gateway/events/change_json.h"
#include "gateway/events/event_names.h"
#include "gateway/s3/s3_uri.h"

#include <inttypes.h>
#include <stdio.h>

#define MD5_OF_NOTHING         "d41d8cd98f00b204e9800998ecf8427e"
#define SLICE_ARGUMENTS(slice) (int)(slice).len, (slice).len > 0 ? (const char *)(slice).data : ""

void event_sequencer(uint64_t bucket_id, uint64_t sequence, char ret_text[EVENT_SEQUENCER_BYTES])
{
    (void)snprintf(ret_text, EVENT_SEQUENCER_BYTES, "%010" PRIX64 "%016" PRIX64, bucket_id, sequence);
}

/* As a form has it: a space is '+'. AWS leaves slashes, MinIO's consumers decode either. */
static json_t *key_json(struct slice key)
{
    struct enc text = ENC_INIT;
    for (size_t i = 0; i < key.len; i++) {
        if (key.data[i] == ' ') {
            enc_u8(&text, '+');
        } else {
            s3_uri_encode(&text, slice_of(key.data + i, 1), true);
        }
    }
    json_t *json = change_json_text(enc_slice(&text));
    enc_free(&text);
    return json;
}

/* What the store does by itself is S3's doing, as AWS writes it. */
static json_t *origin_json(struct slice text)
{
    return change_json_text(text.len > 0 ? text : slice_str("s3.amazonaws.com"));
}

static json_t *restore_json(const struct meta_change *change)
{
    if (change->what != META_CHANGE_RESTORED) {
        return NULL;
    }
    return json_pack("{s:{s:o,s:o}}", "restoreEventData", "lifecycleRestorationExpiryTime", change_json_time(change->restored_until_ms),
                     "lifecycleRestoreStorageClass", change_json_text(change->detail));
}

static json_t *record_json(const struct event_scene *scene, const struct meta_change *change, const struct event_name *name,
                           struct slice rule_id)
{
    char sequencer[EVENT_SEQUENCER_BYTES];
    bool is_minio = scene->format == EVENT_FORMAT_MINIO;
    event_sequencer(scene->bucket_id, change->sequence, sequencer);
    json_t *bucket = json_pack("{s:o,s:{s:o},s:o}", "name", change_json_text(scene->bucket), "ownerIdentity", "principalId",
                               change_json_text(scene->owner), "arn", json_sprintf("arn:aws:s3:::%.*s", SLICE_ARGUMENTS(scene->bucket)));
    json_t *etag = change->what == META_CHANGE_MARKER ? json_string(MD5_OF_NOTHING) : change_json_etag(change);
    json_t *object = json_pack("{s:o,s:o*,s:o*,s:o*,s:o*,s:o*,s:s}", "key",
                               scene->has_plain_keys ? change_json_text(change->key) : key_json(change->key), "size",
                               change_json_size(change), "eTag", etag, "versionId", change_json_version(change, scene->cipher), "uploadId",
                               change_json_upload(change), "partNumber", change_json_part(change), "sequencer", sequencer);
    json_t *class = change_json_class(change);
    json_t *transition = class != NULL ? json_pack("{s:{s:o}}", "transitionEventData", "destinationStorageClass", class) : NULL;
    return json_pack("{s:s,s:s,s:o,s:o,s:o,s:{s:o},s:{s:o},s:{s:o,s:o},s:{s:s,s:o,s:o,s:o},s:o*,s:o*,s:o*}", "eventVersion",
                     is_minio ? "2.0" : name->version, "eventSource", is_minio ? "minio:s3" : "aws:s3", "awsRegion",
                     change_json_text(scene->region), "eventTime", change_json_time(change->time_ms), "eventName",
                     json_sprintf("%s%s", is_minio ? "s3:" : "", name->text), "userIdentity", "principalId", origin_json(change->principal),
                     "requestParameters", "sourceIPAddress", origin_json(change->address), "responseElements", "x-amz-request-id",
                     change_json_text(change->request_id), "x-amz-id-2", change_json_text(change->host_id), "s3", "s3SchemaVersion", "1.0",
                     "configurationId", change_json_text(rule_id), "bucket", bucket, "object", object, "lifecycleEventData", transition,
                     "glacierEventData", restore_json(change), "source",
                     is_minio ? json_pack("{s:o,s:s,s:s}", "host", change_json_text(change->address), "port", "", "userAgent", "") : NULL);
}

/* Takes subject, which may be NULL, and data. */
static json_t *cloud_event(const struct event_scene *scene, const char *id, const char *name, uint64_t wall_ms, json_t *subject,
                           json_t *data)
{
    return json_pack("{s:s,s:s,s:o,s:o,s:o*,s:o,s:s,s:o}", "specversion", "1.0", "id", id,
                     "source", json_sprintf("aws:s3.%.*s.%.*s", SLICE_ARGUMENTS(scene->region), SLICE_ARGUMENTS(scene->bucket)),
                     "type", json_sprintf("com.amazonaws.s3.%s", name), "subject", subject, "time", change_json_time(wall_ms),
                     "datacontenttype", "application/json", "data", data);
}

static json_t *path_json(const struct event_scene *scene, struct slice key)
{
    struct enc path = ENC_INIT;
    enc_format(&path, "%.*s/", SLICE_ARGUMENTS(scene->bucket));
    enc_raw(&path, key.data, key.len);
    json_t *json = change_json_text(enc_slice(&path));
    enc_free(&path);
    return json;
}

void event_message_write(struct enc *out, const struct event_scene *scene, const struct meta_change *change, struct slice rule_id,
                         const char *id)
{
    uint64_t mask;
    const struct event_name *name = event_of_change(change, &mask);
    json_t *record = record_json(scene, change, name, rule_id);
    switch (scene->format) {
    case EVENT_FORMAT_AWS: change_json_write(out, json_pack("{s:[o]}", "Records", record)); break;
    case EVENT_FORMAT_MINIO:
        change_json_write(out, json_pack("{s:o,s:o,s:[o]}", "EventName", json_sprintf("s3:%s", name->text), "Key", path_json(scene, change->key),
                                         "Records", record));
        break;
    case EVENT_FORMAT_CLOUDEVENTS:
        change_json_write(out, cloud_event(scene, id, name->text, change->time_ms, change_json_text(change->key), record));
        break;
    }
}

void event_test_write(struct enc *out, const struct event_scene *scene, uint64_t wall_ms, const char *id)
{
    json_t *test = json_pack("{s:s,s:s,s:o,s:o,s:s,s:s}", "Service", "Amazon S3", "Event", "s3:TestEvent", "Time",
                             change_json_time(wall_ms),
                             "Bucket", change_json_text(scene->bucket), "RequestId", id, "HostId", id);
    change_json_write(out, scene->format == EVENT_FORMAT_CLOUDEVENTS ? cloud_event(scene, id, "TestEvent", wall_ms, NULL, test) : test);
}
