/*
 * status_advice - what `cairn status` asks the operator to do.
 *
 * A problem means that data cannot be read or written, or is less safe than it should be: the state is not "ok". A notice is advice,
 * and changes nothing else. Each has an id, a sentence and the next command. Pure: all is derived from the status document.
 */
#ifndef SERVER_ADMIN_CLUSTER_STATUS_ADVICE_H
#define SERVER_ADMIN_CLUSTER_STATUS_ADVICE_H

#include <jansson.h>

/* Adds "problems" and "notices", and corrects "state". */
void status_advice_add(json_t *status);

#endif
