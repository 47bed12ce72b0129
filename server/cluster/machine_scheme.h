/* machine_scheme - the default erasure scheme for a set of machines, and how much they can store with a scheme. Pure. */
#ifndef SERVER_CLUSTER_MACHINE_SCHEME_H
#define SERVER_CLUSTER_MACHINE_SCHEME_H

#include "features/service/default_scheme.h"

#include <jansson.h>

#define RULE_ZONES_MIN 3 /* with fewer, the loss of one would stop all writes under the rule for zones */

/* `layout` has an array for each machine, with the sizes of its disks in bytes. */

/* It survives the loss of any one of two or more machines. From five on, it still does after the largest has been removed. */
struct scheme machine_scheme_default(const json_t *layout);
bool machine_scheme_survives(const json_t *layout, struct scheme scheme);
/* Bytes of objects that fit at the scheme's full width, outside the disks' reserve. */
uint64_t machine_scheme_capacity(const json_t *layout, struct scheme scheme);
unsigned machine_scheme_disk_count(const json_t *layout);

#endif
