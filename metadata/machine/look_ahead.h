/*
 * look_ahead - reads the rows that a frequent command will probably need, before it is decided.
 *
 * A wrong guess costs only time. Failures are ignored, because the command repeats the read and reports them. Thread: any.
 */
#ifndef METADATA_MACHINE_LOOK_AHEAD_H
#define METADATA_MACHINE_LOOK_AHEAD_H

#include "common/base/kv.h"
#include "metadata/machine/row_list.h"

#define LOOK_AHEAD_BYTES_MAX (4U << 20) /* nothing is added to a list of this size */

void look_ahead(struct kv *store, struct slice command, struct row_list *rows);

#endif
