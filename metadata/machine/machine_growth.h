/*
 * machine_growth - whether a command makes the metadata larger. The leader asks this while its disks are nearly full, before the
 * command enters the log; applying a command never depends on it.
 */
#ifndef METADATA_MACHINE_MACHINE_GROWTH_H
#define METADATA_MACHINE_MACHINE_GROWTH_H

#include "metadata/machine/machine.h"

enum machine_growth {
    GROWTH_NONE,      /* it frees space, or keeps the cluster running */
    GROWTH_ESSENTIAL, /* it adds a little, to delete or protect what exists: it may use part of the reserve */
    GROWTH_ORDINARY,  /* it stores something new */
};

/* `command` has passed machine_command_check(). May read the state. */
enum machine_growth machine_command_growth(struct machine *machine, struct slice command);

#endif
