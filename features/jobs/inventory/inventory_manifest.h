/*
 * inventory_manifest - the names of an inventory's files, and the three that say which data files it has.
 *
 *   FOLDER/data/UUID.csv.gz, .parquet      the UUID is the job's own but for its last 12 digits: the range, and a number within it
 *   FOLDER/hive/dt=YYYY-MM-DD-HH-MM/symlink.txt
 *   FOLDER/YYYY-MM-DDTHH-MMZ/manifest.json, manifest.checksum
 *
 * All are functions of the job's head and the files: who writes them again writes the same. Source: S3-SURFACE 4.26. Pure; thread: any.
 */
#ifndef FEATURES_JOBS_INVENTORY_INVENTORY_MANIFEST_H
#define FEATURES_JOBS_INVENTORY_INVENTORY_MANIFEST_H

#include "features/jobs/job_record.h"

/* What the keys of all data files of this job begin with. */
void inventory_data_prefix(struct enc *key, const struct job_head *head);
void inventory_data_key(struct enc *key, const struct job_head *head, bool is_parquet, unsigned range, uint64_t number);
/* Of a key that begins so. False: it is none of them. */
bool inventory_data_place(struct slice key, const struct job_head *head, bool is_parquet, unsigned *ret_range, uint64_t *ret_number);

struct inventory_manifest { /* zeroed at first */
    struct enc files, links;
    uint64_t file_count;
};
void inventory_manifest_add(struct inventory_manifest *manifest, const struct job_head *head, struct slice key, uint64_t bytes,
                            struct slice md5_hex);
void inventory_manifest_done(struct inventory_manifest *manifest);

/* In the order in which they are written: who finds the checksum finds the rest. */
enum inventory_part { INVENTORY_SYMLINK, INVENTORY_JSON, INVENTORY_JSON_CHECKSUM, INVENTORY_PART_COUNT };
/* Appends its key and its bytes; gives its content type. */
const char *inventory_manifest_write(const struct inventory_manifest *manifest, const struct job_head *head, bool is_parquet,
                                     uint32_t columns, enum inventory_part part, struct enc *key, struct enc *bytes);

#endif
