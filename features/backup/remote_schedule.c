#include "features/backup/remote_schedule.h"

#include "features/service/json_setting.h"

#define PROGRESS_SETTING "backup-progress" /* apart, so that the leader never overwrites a new schedule */

static uint64_t number_get(const json_t *json, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json, name));
}

static void text_get(const json_t *json, const char *name, char *ret_text, size_t size)
{
    const char *text = json_string_value(json_object_get(json, name));
    (void)snprintf(ret_text, size, "%s", text != NULL ? text : "");
}

struct remote_schedule remote_schedule_parse(const json_t *json)
{
    struct remote_schedule schedule = { .was_ever_set = json_object_size(json) > 0,
                                        .every_s = number_get(json, "every_seconds"),
                                        .keep_s = number_get(json, "keep_seconds"),
                                        .set_ms = number_get(json, "set_ms"),
                                        .term = number_get(json, "term") };
    text_get(json, "remote", schedule.remote, sizeof(schedule.remote));
    text_get(json, "bucket", schedule.bucket, sizeof(schedule.bucket));
    text_get(json, "prefix", schedule.prefix, sizeof(schedule.prefix));
    return schedule;
}

enum errc remote_schedule_get(struct service_context *process, struct remote_schedule *ret, struct error *e)
{
    json_auto_t *json = json_setting_get(process, SETTING_BACKUP_SCHEDULE, e);
    *ret = remote_schedule_parse(json);
    json_auto_t *progress = ret->remote[0] != '\0' ? json_setting_get(process, PROGRESS_SETTING, e) : NULL;
    if (number_get(progress, "set_ms") == ret->set_ms) {
        ret->run = number_get(progress, "run");
        ret->moment_ms = number_get(progress, "moment_ms");
        ret->served_ms = number_get(progress, "served_ms");
    }
    json_auto_t *request = progress != NULL ? json_setting_get(process, META_SETTING_BACKUP_REQUEST, e) : NULL;
    ret->asked_ms = number_get(request, "asked_ms");
    return e->code;
}

enum errc remote_schedule_put(struct service_context *process, const struct remote_schedule *schedule, struct error *e)
{
    json_t *json = json_pack("{s:s,s:s,s:s,s:I,s:I,s:I,s:I}", "remote", schedule->remote, "bucket", schedule->bucket, "prefix",
                             schedule->prefix, "every_seconds", (json_int_t)schedule->every_s, "keep_seconds", (json_int_t)schedule->keep_s,
                             "set_ms", (json_int_t)schedule->set_ms, "term", (json_int_t)schedule->term);
    return json_setting_put(process, SETTING_BACKUP_SCHEDULE, json, e);
}

enum errc remote_schedule_put_progress(struct service_context *process, const struct remote_schedule *schedule, struct error *e)
{
    json_t *json = json_pack("{s:I,s:I,s:I,s:I}", "set_ms", (json_int_t)schedule->set_ms, "run", (json_int_t)schedule->run, "moment_ms",
                             (json_int_t)schedule->moment_ms, "served_ms", (json_int_t)schedule->served_ms);
    return json_setting_put(process, PROGRESS_SETTING, json, e);
}
