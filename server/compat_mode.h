/* compat_mode - whose answers a store gives where MinIO and AWS differ (--compat). Thread: any that may block. */
#ifndef SERVER_COMPAT_MODE_H
#define SERVER_COMPAT_MODE_H

#include "common/base/error.h"

#include <stdbool.h>

struct server;

enum compat_mode { COMPAT_AWS, COMPAT_MINIO, COMPAT_MINIO_EXACT };

const char *compat_mode_name(enum compat_mode mode);

/* For a store that has just been made: chooses MinIO's answers if its root keys have MinIO's names. */
MUST_CHECK enum errc compat_mode_initialize(struct server *server, struct error *e);
/* Stores --compat if it is given, and sets server->context.answers_as_minio and is_minio_exact. */
MUST_CHECK enum errc compat_mode_start(struct server *server, struct error *e);
MUST_CHECK enum errc compat_mode_read(struct server *server, enum compat_mode *ret_mode, struct error *e);
MUST_CHECK enum errc compat_mode_store(struct server *server, enum compat_mode mode, struct error *e);

#endif
