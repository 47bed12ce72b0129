/* Tells the page how the download of an archive ended. */
#include "gateway/handlers/archive_outcome.h"
#include "server/console/console_actions.h"

#define ID_BYTES_MAX 64

bool console_archive_get(struct query_call *call, struct identity_set *set)
{
    static const char *const states[] = {
        [ARCHIVE_UNKNOWN] = "unknown", [ARCHIVE_RUNNING] = "running", [ARCHIVE_FINISHED] = "finished", [ARCHIVE_CUT] = "cut"
    };
    const char *id;
    (void)set;
    if (!query_text_check(call, "ArchiveId", 1, ID_BYTES_MAX, "-", &id)) {
        return false;
    }
    const struct archive_outcome outcome = archive_outcome_get(call->principal, slice_str(id));
    return console_answer(call, json_pack("{s:s,s:I,s:I,s:s}", "state", states[outcome.phase], "sent", (json_int_t)outcome.sent_count,
                                          "missing", (json_int_t)outcome.missing_count, "reason", outcome.reason));
}
