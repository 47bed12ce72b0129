/*
 * job_bytes - steps of an act that read the bytes of its version, or write some.
 *
 * Where one fails the act ends by itself, as UNAVAILABLE or DAMAGED; an act of no row takes its job with it. What is written is kept or
 * freed by the answer to the act's next command.
 *
 * What replaces stored shards never weakens them (common/cluster/rewrite_rule.h): the act ends as WEAKER instead. Without room it waits,
 * goes back to its last job_bytes_ask(), and in the end gives up as NO_ROOM.
 * Thread: the worker's executor.  Memory: ends with the act.
 */
#ifndef FEATURES_JOBS_JOB_BYTES_H
#define FEATURES_JOBS_JOB_BYTES_H

#include "common/base/digest.h"
#include "features/jobs/job_kind.h"
#include "features/jobs/own_object.h"
#include "gateway/data/object_writer.h"

#define JOB_WAITS_FOR_ROOM "too little free space: rewrites leave the last 15% of each disk to clients. Add disks, or see 'cairn space'"

/* Asks for the act's version, and where its bytes are from `offset` on: act->call.op.object. One that is gone ends the act, CHANGED. */
void job_bytes_ask(struct job_act *act, uint64_t offset, job_step *next);
/* After job_bytes_ask(act, 0): all of its bytes, in order. Unless job_key_unpack() came between, those of a small sealed version
 * are ciphertext, and any other sealed one fails. */
void job_bytes_read(struct job_act *act, void (*take)(struct job_act *act, struct slice bytes), job_step *next);
/* After job_bytes_ask(): one reference of the answer as it is stored, in whole units if it is sealed. NULL: the inline bytes. */
void job_bytes_read_stored(struct job_act *act, const struct meta_data_extent *from, void (*take)(struct job_act *act, struct slice bytes),
                           job_step *next);
struct job_layout {
    uint8_t class_k, class_m, class_medium;
    enum write_compression compression;
};
/*
 * After job_bytes_ask(): the bytes of one reference of the answer are written again, as one extent in this layout; `record` goes with its
 * shards. Of a sealed extent the whole units that hold them are. `next` has job_bytes_written().
 */
void job_bytes_rewrite(struct job_act *act, const struct meta_data_extent *from, struct job_layout layout,
                       const struct meta_command *record, job_step *next);
/* After job_bytes_ask(act, 0) of a plain version: all of its bytes are shown to `see`, and written as `params` say; behind the last one
 * `record` gives what goes with their shards. `next` as above. */
void job_bytes_copy(struct job_act *act, struct object_writer_params params, void (*see)(struct job_act *act, struct slice bytes),
                    const struct meta_command *(*record)(struct job_act *act), job_step *next);
const struct object_writer_result *job_bytes_written(const struct job_act *act);

/* An object of the job's own, as a PUT would store it. `next` runs once it is there; else the job fails, and says why.
 * Its bytes are borrowed until then, or the act's end. */
void job_bytes_put(struct job_act *act, const struct job_file *file, job_step *next);
/* In that `next`: the file's MD5 in hex. */
struct slice job_bytes_etag(const struct job_act *act);

#endif
