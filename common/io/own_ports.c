#include "common/io/own_ports.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <string.h>

#define OWN_PORTS_MAX 2 /* a voter's and a storage node's */

struct own_port {
    char *advertised, *local; /* they last as long as the process */
};

static struct own_port own_ports[OWN_PORTS_MAX];
static unsigned own_port_count;

void own_ports_add(const char *advertised, const char *local)
{
    ASSERT(own_port_count < OWN_PORTS_MAX);
    own_ports[own_port_count++] = (struct own_port){ mem_strdup(advertised), mem_strdup(local) };
}

const char *own_ports_translate(const char *address)
{
    for (unsigned i = 0; i < own_port_count; i++) {
        if (strcmp(own_ports[i].advertised, address) == 0) {
            return own_ports[i].local;
        }
    }
    return address;
}
