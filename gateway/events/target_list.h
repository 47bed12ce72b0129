/*
 * target_list - the places that events go to, as one setting of the metadata (docs/formats/journal.md), and their ARNs. Pure.
 */
#ifndef GATEWAY_EVENTS_TARGET_LIST_H
#define GATEWAY_EVENTS_TARGET_LIST_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"

#define TARGETS_SETTING "targets"
#define TARGETS_MAX 256 /* each one at work has a thread in some gateway */

struct target {
    uint64_t id;        /* never given twice; names its duty */
    struct slice name, kind;
    struct slice place; /* its URL as it may be shown */
    struct slice box;   /* URL and settings, sealed (journal/targets/target_config.h) */
    uint64_t tests;     /* that an operator has asked for */
    struct slice accounts; /* that may use it (account_use.h) */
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
/*
 * The one that an ARN means; NULL: none. Its region is empty or this one.
 *   arn:cairn:sqs:REGION:NAME:KIND   arn:minio:sqs:REGION:NAME:KIND
 *   arn:aws:sqs|sns:REGION:ACCOUNT:NAME   arn:aws:lambda:REGION:ACCOUNT:function:NAME
 */
const struct target *target_list_find_arn(const struct target_list *list, struct slice arn, struct slice region);
/* Of targets and readers: 1 to 64 of A-Za-z0-9-_. */
bool target_name_valid(struct slice name);

#endif
