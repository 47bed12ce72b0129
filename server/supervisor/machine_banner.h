/* machine_banner - what a machine prints when it first serves S3. */
#ifndef SERVER_SUPERVISOR_MACHINE_BANNER_H
#define SERVER_SUPERVISOR_MACHINE_BANNER_H

#include "server/supervisor/supervisor.h"

/* It needs a view. */
void machine_banner_print(const struct supervisor *supervisor);

#endif
