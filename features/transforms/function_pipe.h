/*
 * function_pipe - between a request's loop and the thread that calls its function: one piece of the object, and one of the answer.
 *
 * The loop never waits, and is told by on_news; the thread waits. Neither waits for the other to end.
 */
#ifndef FEATURES_TRANSFORMS_FUNCTION_PIPE_H
#define FEATURES_TRANSFORMS_FUNCTION_PIPE_H

#include "gateway/transform/transform_caller.h"

#define FUNCTION_PIPE_BYTES (256u << 10) /* of the answer */

struct function_pipe;

struct function_piece {
    struct slice bytes;
    struct buffer *buffer; /* one reference; NULL: there is no piece */
};

struct function_pipe *function_pipe_create(struct executor *executor, void (*on_news)(void *data), void *data);
void function_pipe_release(struct function_pipe *pipe); /* it is closed, and the thread is through. Any thread */

/* ---- the loop's end: as in transform_caller.h ---- */

bool function_pipe_has_room(struct function_pipe *pipe);
void function_pipe_give(struct function_pipe *pipe, struct function_piece piece);
struct transform_news function_pipe_take(struct function_pipe *pipe);
void function_pipe_close(struct function_pipe *pipe);

/* ---- the thread's end. What it passes by pointer must last until the release ---- */

bool function_pipe_is_closed(struct function_pipe *pipe);
/* The next piece of the object, if there is one within so many ms. */
struct function_piece function_pipe_read(struct function_pipe *pipe, unsigned wait_ms);
/* Waits for room, unless the pipe is closed. bytes: FUNCTION_PIPE_BYTES at most; none only at the end. */
void function_pipe_write(struct function_pipe *pipe, const struct transform_head *head, struct slice bytes, bool is_end);
void function_pipe_fail(struct function_pipe *pipe, const struct s3_error_info *failure, const char *story);

#endif
