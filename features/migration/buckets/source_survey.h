/*
 * source_survey - the questions that planning and starting a migration put to its source. Each takes a few seconds at most.
 *
 * Each fills in the JSON object that it is given.
 * Thread: any that may wait for the source.
 */
#ifndef FEATURES_MIGRATION_BUCKETS_SOURCE_SURVEY_H
#define FEATURES_MIGRATION_BUCKETS_SOURCE_SURVEY_H

#include "common/base/env.h"
#include "features/remote/pool/remote_pool.h"

#include <jansson.h>

struct source_survey {
    struct remote *source;
    struct env *env;
    const struct service_context *process;
    struct slice bucket;
    struct slice prefix; /* only for the probe of a tier */
    struct slice after; /* the "next" of an earlier count; empty at the beginning */
};

typedef enum errc source_question(const struct source_survey *survey, json_t *answer, struct error *e);

/* Sets "buckets" to their names. */
source_question source_survey_buckets;
/* Counts a part of the bucket. The parts add up, so a bucket of any size needs no state here. */
source_question source_survey_count;
/* Sets "is_minio", "lacks_versions", and {"text"} or {"error"} for each of its settings. NOT_FOUND: there is no such bucket. */
source_question source_survey_settings;

#endif
