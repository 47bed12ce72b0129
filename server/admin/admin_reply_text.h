/*
 * admin_reply_text - the text of a forwarded admin response, which is compressed if it would not fit into a frame otherwise.
 *
 * The status of 32,768 disks has about 12 MB. Pure functions.
 */
#ifndef SERVER_ADMIN_ADMIN_REPLY_TEXT_H
#define SERVER_ADMIN_ADMIN_REPLY_TEXT_H

#include "common/base/codec.h"

/* Encodes an admin_reply for a process of that level. Returns false, and writes nothing, if the text is too long. */
bool admin_reply_text_encode(struct enc *out, unsigned status, struct slice text, unsigned peer_level);
/* Appends the original text to `out`. Returns false if it is damaged. */
bool admin_reply_text_unpack(struct slice text, struct enc *out);

#endif
