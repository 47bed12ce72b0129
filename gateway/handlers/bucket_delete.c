/*
 * DeleteBucket.
 *
 * PROPOSED -> answered. Emptiness is decided where the delete is: at commit.
 *
 * The command has the bucket's id, for the name may be another's by then. A cluster in an upgrade may know names only: it is told again.
 */
#include "gateway/request/operations.h"

static void delete_decided(struct request *r)
{
    struct meta_command *command = r->state;
    if (request_call_unheard(r->calls) && command->bucket_delete.bucket_id != 0) {
        command->bucket_delete.bucket_id = 0;
        (void)request_propose(r, command, delete_decided); /* found again as r->calls */
    } else if (request_change_taken(r)) {
        request_reply_empty(r, 204);
    }
}

void bucket_delete(struct request *r)
{
    struct meta_command *command = request_zalloc(r, sizeof(*command));
    command->type = META_CMD_BUCKET_DELETE;
    command->bucket_delete = (struct meta_bucket_delete){ .name = r->s3.bucket, .bucket_id = r->bucket.id };
    r->state = command;
    (void)request_propose(r, command, delete_decided); /* found again as r->calls */
}
