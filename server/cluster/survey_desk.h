/*
 * survey_desk - carries the leader's questions to gateways and voters, and their answers back (docs/formats/rpc.md, "Surveys").
 *
 * The leader calls other voters directly. Gateways have no port, so they fetch their questions (survey_pull.h). Every process computes
 * its answers on the thread `survey`, which may read files. Questions and answers are opaque here. Thread: any; nothing blocks.
 */
#ifndef SERVER_CLUSTER_SURVEY_DESK_H
#define SERVER_CLUSTER_SURVEY_DESK_H

#include "common/base/env.h"
#include "common/rpc/rpc.h"

#define SURVEY_LEVEL      11U
#define SURVEY_TIMEOUT_NS UINT64_C(4000000000)

struct survey_desk;
typedef void survey_respond(void *data, struct slice question, struct enc *ret_answer);

struct survey_desk *survey_desk_create(struct env *env, struct executor *completions, survey_respond *respond, void *data);
/* Waits for the answers that are being computed. No call may arrive afterwards. NULL is fine, as for the next. */
void survey_desk_stop(struct survey_desk *desk);
void survey_desk_free(struct survey_desk *desk); /* after `completions` has ended */
/* Serves SURVEY_ASK and SURVEY_PULL. */
struct rpc_channel *survey_desk_channel(struct survey_desk *desk);
void survey_desk_serve(struct survey_desk *desk, struct rpc_call *call);

/* Copies the question, and returns a ticket that must be closed. Without a channel, it waits until the node fetches it. */
uint64_t survey_desk_ask(struct survey_desk *desk, struct node_id node, struct rpc_channel *channel, struct slice question);
bool survey_desk_is_pending(struct survey_desk *desk, uint64_t ticket);
/* Returns the answer, which the caller frees. It is empty if there is none. */
struct enc survey_desk_close(struct survey_desk *desk, uint64_t ticket);
bool survey_desk_has_questions(struct survey_desk *desk, struct node_id node);

/* Keeps a cursor that is too long for a URL, and returns its number. Cursors that were recalled are forgotten first, then the oldest. */
uint64_t survey_desk_keep(struct survey_desk *desk, struct slice cursor);
/* The caller frees the copy. It is empty if the cursor was forgotten. */
struct enc survey_desk_recall(struct survey_desk *desk, uint64_t number);

#endif
