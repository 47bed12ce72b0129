/*
 * revision - names the content of a document, so that an edit can be made only if the document is unchanged.
 *
 * A revision is the SHA-256 of the stored text in lowercase hex, or "none" if there is no document. The metadata state machine compares
 * revisions, so this definition is part of the log's format. Pure.
 */
#ifndef COMMON_BASE_REVISION_H
#define COMMON_BASE_REVISION_H

#include "common/base/slice.h"

#include <stdbool.h>

#define REVISION_BYTES_MAX 64
#define REVISION_MISMATCH  "The document has changed since it was read. Read it again, and repeat your edit."

struct revision {
    char text[REVISION_BYTES_MAX + 1];
};

struct revision revision_of(struct slice document); /* empty: there is none */
bool revision_matches(struct slice revision, struct slice document);
bool revision_is_valid(struct slice revision);

#endif
