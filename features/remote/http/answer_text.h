/*
 * answer_text - finds headers, XML elements and the error message in what a service has answered. Any bytes are safe. Pure.
 */
#ifndef FEATURES_REMOTE_HTTP_ANSWER_TEXT_H
#define FEATURES_REMOTE_HTTP_ANSWER_TEXT_H

#include "common/base/codec.h"

#define ANSWER_MESSAGE_BYTES 224

/* `lines` each end with a line feed. Empty: there is no such header. */
struct slice answer_header(struct slice lines, const char *name);
/* The text of the first element of that name, with its entities as they are. Empty: none. */
struct slice answer_element(struct slice xml, const char *name);
/* ": " and the service's own message out of XML, JSON or plain text, as printable ASCII. Empty: there is none. Returns `room`. */
const char *answer_message_suffix(struct slice body, char room[ANSWER_MESSAGE_BYTES]);

#endif
