/* key_answer - how a struct key_call is refused, and handed back to its caller. Thread: any. */
#ifndef SERVER_KMS_KEY_ANSWER_H
#define SERVER_KMS_KEY_ANSWER_H

#include "gateway/keys/key_service.h"

void key_refuse(struct key_call *call, enum key_status status, const char *format, ...) __attribute__((format(printf, 3, 4)));
void key_refuse_early(struct key_call *call); /* KEY_TOO_EARLY */
/* `done` runs on the call's executor; the call is not the service's any more. */
void key_answer_post(struct key_call *call);

#endif
