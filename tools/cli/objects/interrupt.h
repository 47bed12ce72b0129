/* interrupt - delays the effect of SIGINT, SIGTERM and SIGHUP until a copy has cleaned up. */
#ifndef TOOLS_CLI_OBJECTS_INTERRUPT_H
#define TOOLS_CLI_OBJECTS_INTERRUPT_H

#include "common/base/error.h"

#include <stdatomic.h>

/* From now on these signals only set the flag. If the cleanup hangs, SIGALRM ends the process. */
void interrupt_catch(void);
const atomic_bool *interrupt_flag(void);
MUST_CHECK enum errc interrupt_check(struct error *e); /* CANCELED after a signal */
/* Ends the process by the signal that was caught, if any, so that a calling shell script stops too. */
void interrupt_deliver(void);

#endif
