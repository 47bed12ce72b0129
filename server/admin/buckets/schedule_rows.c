#include "server/admin/buckets/schedule_rows.h"

#include "features/identity/store/users_change.h"
#include "server/server.h"

const struct meta_job *schedule_find(const struct meta_jobs_reply *page, uint64_t first_id, uint64_t end_id, struct slice name,
                                     struct job_schedule *ret_schedule)
{
    for (const struct meta_job *row = page->jobs; row < page->jobs + page->count && row->id < end_id; row++) {
        if (row->id >= first_id && job_schedule_decode(row->value, ret_schedule) == ERRC_OK && slice_equal(ret_schedule->name, name)) {
            return row;
        }
    }
    return NULL;
}

json_t *schedule_json(const struct job_schedule *schedule, json_t *json)
{
    bool has_job = schedule != NULL && schedule->job != 0;
    (void)json_object_update_new(json, json_pack("{s:s,s:o,s:o}", "state", schedule != NULL ? job_schedule_word(schedule->state) : "asleep",
                                                 "job", has_job ? json_integer((json_int_t)schedule->job) : json_null(), "due",
                                                 identity_time_json(has_job ? schedule->due_ms : 0)));
    return json;
}
