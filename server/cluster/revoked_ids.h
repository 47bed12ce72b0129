/*
 * revoked_ids - a storage node's list of removed gateways, and when it may drop one.
 *
 * Absence from the cluster map does not prove that a certificate has expired, because the map may be from a backup. But such a gateway
 * gets no renewal, so an id is dropped once it has been absent for longer than any certificate lasts. That time is counted while the node
 * runs, so no wall clock can shorten it. The list is an id_table of struct revoked_id. Pure. Bytes: docs/formats/data-dir.md.
 */
#ifndef SERVER_CLUSTER_REVOKED_IDS_H
#define SERVER_CLUSTER_REVOKED_IDS_H

#include "common/base/codec.h"
#include "common/base/id_table.h"

#define REVOKED_IDS_ABSENT_HOURS_MAX (367u * 24)

struct revoked_id {
    struct node_id node;
    uint32_t absent_hours;
};

/* These take concatenated ids, and return whether the list has changed. */
bool revoked_ids_add(struct id_table *list, struct slice ids);
bool revoked_ids_age(struct id_table *list, struct slice mapped_ids, uint32_t passed_hours);

void revoked_ids_encode(const struct id_table *list, struct enc *out);
/* Adds to the list. A damaged age counts as 0. */
void revoked_ids_decode(struct id_table *list, struct slice bytes);

#endif
