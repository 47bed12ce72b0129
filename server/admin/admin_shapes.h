/*
 * admin_shapes - records the shape of each admin response, for tests (docs/internals/testing.md, "Admin responses").
 *
 * Most responses go to the CLI or a browser, where a test cannot see them. So the process that makes a response writes it to the folder
 * that RECORD_ADMIN_SHAPES names, with its numbers, long strings and secret keys blanked. The record also says how much metadata the
 * command has read on the admin thread. Thread: any.
 */
#ifndef SERVER_ADMIN_ADMIN_SHAPES_H
#define SERVER_ADMIN_ADMIN_SHAPES_H

#include "server/admin/admin_verb.h"

/* Does nothing without the variable. A failure to write is ignored, since it must not change the response. */
void admin_shapes_record(const struct admin_route *route, const struct admin_answer *answer, uint64_t admin_thread_bytes);

#endif
