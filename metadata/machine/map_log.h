/*
 * map_log - the recent changes of the cluster map, so that other processes need not read all of it again.
 *
 * It is in memory only, and no part of the replicated state. Every voter keeps one and names states by their content, so a new leader
 * can continue where the old one stopped. It holds about as many bytes as the map: a reader that is further behind reads the rows.
 * Thread: the applying one, except where machine_view_lock() is named.
 */
#ifndef METADATA_MACHINE_MAP_LOG_H
#define METADATA_MACHINE_MAP_LOG_H

#include "common/base/kv.h"
#include "common/messages/map_change.h"

struct map_log;

MUST_CHECK enum errc map_log_open(struct kv *kv, uint64_t revision, struct map_log **ret_log, struct error *e);
void map_log_close(struct map_log *log); /* accepts NULL */

/* The command writes this key, at most once; an empty value deletes it. Keys outside the map are ignored. */
void map_log_stage(struct map_log *log, struct slice key, struct slice value);
void map_log_discard(struct map_log *log);
/* Before the batch is written: compares what is staged with the stored rows. */
MUST_CHECK enum errc map_log_prepare(struct map_log *log, struct kv *kv, struct error *e);
/* Ends the command, and appends what map_log_publish() needs of it. Most commands append nothing. */
void map_log_take(struct map_log *log, uint64_t revision, struct enc *ret_taken);

/* The rest under machine_view_lock(). */
void map_log_publish(struct map_log *log, struct slice taken); /* those commands are written */
struct map_stamp map_log_stamp(const struct map_log *log);
/* The next changes after a state, borrowed until the unlock. False if the log does not have that state. */
bool map_log_page(const struct map_log *log, struct map_stamp since, struct map_page *ret_page);

#endif
