/* waiting_page - tells the operator what the machine is waiting for: in the log, through systemd, and on the admin port. */
#ifndef SERVER_SUPERVISOR_WAITING_PAGE_H
#define SERVER_SUPERVISOR_WAITING_PAGE_H

#include "server/supervisor/supervisor.h"

/* Opens the admin port if the gateway is not running. */
__attribute__((format(printf, 2, 3))) void waiting_say(struct supervisor *supervisor, const char *format, ...);
/* The wait is over, and the admin port is free for the gateway. */
void waiting_end(struct supervisor *supervisor);

/* Returns UNAVAILABLE, with the reason in *e, for a condition that can pass. */
typedef enum errc waiting_step(struct supervisor *supervisor, struct error *e);
/* Repeats the step for as long as it returns UNAVAILABLE, and says why. A command with --init does not wait, and fails with that code. */
MUST_CHECK enum errc waiting_for(struct supervisor *supervisor, waiting_step *step, struct error *e);

#endif
