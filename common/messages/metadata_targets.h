/*
 * metadata_targets - the list of event targets and the list of remotes, each one setting (docs/formats/journal.md). Pure.
 */
#ifndef COMMON_MESSAGES_METADATA_TARGETS_H
#define COMMON_MESSAGES_METADATA_TARGETS_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"

#define REMOTES_SETTING "remotes"
#define TARGETS_SETTING "targets"
#define TARGETS_MAX     256 /* each one at work has a thread in some gateway */

struct target {
    uint64_t id; /* never given twice; names its duty */
    struct slice name, kind;
    struct slice place;    /* its URL as it may be shown */
    struct slice box;      /* URL and settings, sealed (features/remote/targets/target_config.h) */
    uint64_t tests;        /* that an operator has asked for */
    struct slice accounts; /* that may use it (account_use.h) */
    struct slice service;  /* of a remote; empty: it follows from `place` */
    bool is_default;       /* the remote of rules that name none */
};

struct target_list {
    uint64_t ids_given;
    uint32_t count;
    struct target *targets; /* by name */
};

void target_list_encode(struct enc *out, const struct target_list *in);
/* Borrows the bytes; none are an empty list. CORRUPT, FORMAT, LIMIT. */
MUST_CHECK enum errc target_list_decode(struct slice bytes, struct arena *arena, struct target_list *ret);
struct target *target_list_find(const struct target_list *list, struct slice name); /* NULL: none */

/* Identifies the service behind a remote, whose buckets have the same owners through every remote. Borrows the remote or `room`. */
#define REMOTE_SERVICE_BYTES 33
struct slice remote_service(const struct target *remote, char room[REMOTE_SERVICE_BYTES]);
/* The `service` for a remote that is added or replaced: that of another remote at its address, else the one that it had. */
struct slice remote_service_choose(const struct target_list *remotes, const struct target *added, char room[REMOTE_SERVICE_BYTES]);

#endif
