/*
 * bucket_probe - answers many questions about the rights of a console's user in one bucket, whose documents it reads once.
 *
 * Thread: the call's.
 */
#ifndef SERVER_CONSOLE_BUCKET_PROBE_H
#define SERVER_CONSOLE_BUCKET_PROBE_H

#include "features/identity/iam/access_trial.h"
#include "features/identity/iam/query_call.h"

struct bucket_probe {
    struct query_call *call;
    struct access_trial trial;
    struct error error;
    struct slice prefix; /* of the listing that is being decided */
};

/* Returns 200, 404 or 503. The probe must be closed in every case, and borrows the name until then. */
unsigned bucket_probe_open(struct bucket_probe *probe, struct query_call *call, struct slice bucket);
void bucket_probe_close(struct bucket_probe *probe);

/* Whether the bucket belongs to the user's account. */
bool bucket_probe_is_own(const struct bucket_probe *probe);
/* Decides the listing with which the console opens this prefix. */
bool bucket_probe_may_list(struct bucket_probe *probe, struct slice prefix);
/* Decides an action on some file whose key begins with this prefix. Conditions count in the user's favour. */
bool bucket_probe_may_use(struct bucket_probe *probe, const char *action, struct slice prefix);
/* Decides an action on one key. `question` is a copy of the trial's, with a principal, values and an object. */
bool bucket_probe_decide(const struct bucket_probe *probe, struct access_question question, const char *action, struct slice key);

#endif
