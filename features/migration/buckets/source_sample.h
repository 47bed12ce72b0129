/*
 * source_sample - reads a few versions of a bucket as the copy would, so that a plan shows whether copying works. Stores nothing.
 */
#ifndef FEATURES_MIGRATION_BUCKETS_SOURCE_SAMPLE_H
#define FEATURES_MIGRATION_BUCKETS_SOURCE_SAMPLE_H

#include "features/migration/buckets/source_survey.h"

/* Like source_survey_settings(). Also sets "sampled" to the number of versions that it tried, and "unreadable" to its complaints. */
source_question source_sample_with_settings;

#endif
