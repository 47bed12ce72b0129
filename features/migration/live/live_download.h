/*
 * live_download - streams a range of an object from its source, one piece at a time (gateway/request/migration_caller.h).
 *
 * A piece is read only after the previous one was taken, so a slow client holds a connection to the source but no thread.
 */
#ifndef FEATURES_MIGRATION_LIVE_LIVE_DOWNLOAD_H
#define FEATURES_MIGRATION_LIVE_LIVE_DOWNLOAD_H

#include "features/migration/live/live_lane.h"
#include "gateway/request/migration_caller.h"

struct migration_download *live_download_open(struct live_lane *lane, const struct migration_range *range);
MUST_CHECK enum errc live_download_next(struct migration_download *download, struct slice *ret_bytes, struct buffer **ret_buffer);
const struct error *live_download_error(const struct migration_download *download);
void live_download_close(struct migration_download *download);

#endif
