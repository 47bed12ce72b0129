/*
 * foreign_id - recognizes the version ids of other stores (docs/formats/migration.md). Pure.
 */
#ifndef GATEWAY_S3_FOREIGN_ID_H
#define GATEWAY_S3_FOREIGN_ID_H

#include "common/base/slice.h"

enum foreign_id_form {
    FOREIGN_ID_NONE,
    FOREIGN_ID_COMMON, /* well-formed in every bucket */
    FOREIGN_ID_TOKEN,  /* well-formed only in a migrated bucket, or if a version has it */
    FOREIGN_ID_OTHER,  /* likewise, but programs before level 12 refuse it */
};

enum foreign_id_form foreign_id_form(struct slice text);

#endif
