/* scheme_choice - the erasure scheme of new buckets: the operator's, or the default for the machines. Thread: main. */
#ifndef SERVER_SUPERVISOR_SCHEME_CHOICE_H
#define SERVER_SUPERVISOR_SCHEME_CHOICE_H

#include "server/cluster/machine_scheme.h"
#include "server/supervisor/supervisor.h"

/* Gives what the options ask for: "K+M", "EC:M" or "the default". */
json_t *scheme_choice_wish(const struct server_options *options);
/* INVALID: the layout has too few disks for the wish. */
MUST_CHECK enum errc scheme_choice_make(const struct server_options *options, const json_t *layout, struct scheme *ret, struct error *e);
/* The founder notes a default that was chosen for fewer than three machines, and will change it as they join. */
void scheme_choice_note(struct supervisor *supervisor, const json_t *layout);
/* With a view: does that, and applies a wish that has changed since the last start. */
void scheme_choice_follow(struct supervisor *supervisor);

#endif
