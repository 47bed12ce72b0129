/* scheme_choice - the erasure scheme of new buckets: the operator's, or the default for the machines. Pure. */
#ifndef SERVER_SUPERVISOR_DECISIONS_SCHEME_CHOICE_H
#define SERVER_SUPERVISOR_DECISIONS_SCHEME_CHOICE_H

#include "server/supervisor/decisions/round_state.h"

/* The option as machines compare it. */
void scheme_choice_wish(const struct server_options *options, char ret_text[MACHINE_WISH_BYTES]);
/* `layout` is that of machine_scheme.h. INVALID: the option needs more disks. */
MUST_CHECK enum errc scheme_choice_make(const struct server_options *options, const json_t *layout, struct scheme *ret, struct error *e);
/* A default that does not fit this smaller layout is halved, which costs no space, if it then fits and keeps two parity shards. */
struct scheme scheme_choice_narrow(const struct server_options *options, struct scheme scheme, const json_t *layout);
/* Notes a default that was chosen for fewer than three machines, so that it is chosen again as the cluster grows. */
void scheme_choice_note(const struct server_options *options, const json_t *layout, struct machine_record *record);
/* The leader has set the scheme that this machine asked for, so it is not the operator's choice. */
void scheme_choice_note_set(const struct server_options *options, struct scheme scheme, struct machine_record *record);
/* With a view: applies an option that has changed, or a new default. */
void scheme_choice_follow(struct round *round);

#endif
