/*
 * archive_outcome - how the console's recent archive downloads ended, which a page cannot learn from the browser.
 *
 * The process keeps a few outcomes in memory, each under the sign-in that downloads and an id that the page chose. Thread: any.
 */
#ifndef GATEWAY_HANDLERS_ARCHIVE_OUTCOME_H
#define GATEWAY_HANDLERS_ARCHIVE_OUTCOME_H

#include "gateway/access/principal.h"

#define ARCHIVE_OUTCOME_TEXT_BYTES 256

enum archive_phase { ARCHIVE_UNKNOWN, ARCHIVE_RUNNING, ARCHIVE_FINISHED, ARCHIVE_CUT };

struct archive_outcome {
    enum archive_phase phase;
    uint64_t sent_count, missing_count;
    char reason[ARCHIVE_OUTCOME_TEXT_BYTES]; /* why the first object is missing, in printable ASCII */
};

/* Does nothing without an id, or unless the caller is a console session. */
void archive_outcome_put(const struct principal *caller, struct slice id, const struct archive_outcome *outcome);
struct archive_outcome archive_outcome_get(const struct principal *caller, struct slice id);

#endif
