/*
 * machine_draft - applies consecutive commands in steps that different threads can take, and writes them as one batch.
 *
 *   create -> look ahead -> begin, decide... -> hash -> write -> close
 *
 * Rows, results and the chain are those of machine_apply(). Queries see nothing of a draft before its write.
 * Steps and rules: metadata/README.md, "The apply pipeline".
 * Thread: look-ahead on any. Hashing and writing each on one at a time, and the rest on the applying thread. Every step except the
 * look-ahead takes the drafts in the order of their creation. machine_apply() and machine_close() need all drafts to be closed.
 */
#ifndef METADATA_MACHINE_MACHINE_DRAFT_H
#define METADATA_MACHINE_MACHINE_DRAFT_H

#include "metadata/machine/machine.h"

#define MACHINE_DRAFTS_MAX       8          /* open at once */
#define MACHINE_DRAFT_FULL_BYTES (8U << 20) /* of memory; the command that reaches it may exceed it */

struct machine_draft;

struct machine_draft *machine_draft_create(struct machine *machine);
void machine_draft_look_ahead(struct machine_draft *draft, struct slice command); /* optional */

/* The previous draft takes no more commands. */
void machine_draft_begin(struct machine_draft *draft);
/* Like machine_apply(), or like machine_skip_to() if `command` is NULL. After an error the draft can only be closed. */
MUST_CHECK enum errc machine_draft_decide(struct machine_draft *draft, uint64_t index, uint32_t sub, const struct slice *command,
                                          struct enc *ret_result, struct error *e);
bool machine_draft_is_full(const struct machine_draft *draft);

void machine_draft_hash(struct machine_draft *draft);
/* Errors  those of kv. All later drafts then fail too, without being written. */
MUST_CHECK enum errc machine_draft_write(struct machine_draft *draft, struct error *e);

/* Moves machine_position() and machine_chain(). If the draft was begun but not written, the machine refuses all further commands. */
void machine_draft_close(struct machine_draft *draft);

/* The level of the rows that queries see, whereas machine_level() includes drafts. Any thread. */
unsigned machine_written_level(const struct machine *machine);

#endif
