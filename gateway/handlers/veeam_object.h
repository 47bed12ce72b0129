/*
 * veeam_object - the two virtual objects of Veeam's Smart Object Storage API (docs/reference/recipes.md).
 *
 * This file makes a record with inline bytes, which object_get.c serves like a stored one. Thread: the request's loop.
 */
#ifndef GATEWAY_HANDLERS_VEEAM_OBJECT_H
#define GATEWAY_HANDLERS_VEEAM_OBJECT_H

#include "gateway/request/handler_request.h"

struct veeam_object {
    struct meta_object_reply *reply;
    request_step *next;
    uint64_t quota_room_bytes; /* META_QUOTA_NONE: no quota limits the bucket's size */
};

/* Whether the request names one of the two keys, and `reply`, for its current version, has no object that is stored here. */
bool veeam_object_is_wanted(const struct request *r, const struct meta_object_reply *reply);
/*
 * Authorizes the request, turns `reply` into the virtual object's record and runs `next`. For a caller who gets no virtual object,
 * `reply` says that the key is missing. Either way, a migration's source is not asked: it would report its own space.
 * r->state must begin with `object`.
 */
void veeam_object_read(struct request *r, struct veeam_object *object, struct meta_object_reply *reply, request_step *next);

#endif
