/*
 * share_links - the list of one user's share links (docs/formats/sessions.md, "Share links").
 *
 * A link works only while its owner's list names it, so revoking it removes its entry, and a list that is lost opens nothing. Pure.
 */
#ifndef GATEWAY_ACCESS_SHARE_LINKS_H
#define GATEWAY_ACCESS_SHARE_LINKS_H

#include "gateway/access/session_token.h"

#define SHARE_LINKS_LEVEL       12U
#define SHARE_LINKS_BYTES_MAX   (240U << 10)
#define SHARE_LINKS_NAME_PREFIX "links-"
#define SHARE_LINKS_NAME_BYTES  (sizeof(SHARE_LINKS_NAME_PREFIX) + 32)

struct share_link {
    struct slice id;
    struct slice parent_key; /* that had signed in; empty for a federated user */
    struct slice bucket, key, version_id;
    uint64_t created_ms, expires_ms;
};

/* The name of the list of the session's owner, among the records of revocations. */
struct slice share_links_name(const struct session_token *session, char ret_name[SHARE_LINKS_NAME_BYTES]);

/* Takes the first entry off *rest, which it borrows. False: there is none. */
bool share_links_next(struct slice *rest, struct share_link *ret);
bool share_links_find(struct slice text, struct slice id, struct share_link *ret);
void share_link_append(const struct share_link *link, struct enc *out);
/* Appends the entries that expire after this time, except the one with this id. */
void share_links_copy(struct slice text, struct slice except_id, uint64_t after_ms, struct enc *out);

#endif
