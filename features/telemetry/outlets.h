/*
 * outlets - where a line_queue leads: the audit to a file (audit_file.c) or a target of events (audit_target.c), spans to a collector
 * (span_export.c).
 *
 * Each has a queue of its own, so that one that stands still holds up no other. Thread: any, but a stop runs on the queue's executor.
 */
#ifndef FEATURES_TELEMETRY_OUTLETS_H
#define FEATURES_TELEMETRY_OUTLETS_H

#include "features/journal/journal_shop.h"
#include "features/remote/http/http_client.h"
#include "features/telemetry/line_queue.h"
#include "features/telemetry/record_lines.h"

#define AUDIT_TARGET_STOP_MS 10000 /* for what waits when the process stops */

struct outlet {
    struct line_queue queue;
    void (*stop)(struct outlet *outlet); /* on queue.executor; ends with `stopped` */
    void (*stopped)(void *data);               /* set by the caller, with the next */
    void *stopped_data;
    void (*destroy)(struct outlet *outlet); /* after that, once nobody adds; not on that executor */
};

/* `stop` and `queue.stopped` of an outlet that has nothing of its own to do then. */
void outlet_stop(struct outlet *outlet);
void outlet_stopped(struct line_queue *queue);
extern const struct line_kind audit_lines;

/* Appends, on a thread of its own; the file is opened anew each time, so it may be rotated. Borrows. */
struct outlet *audit_file_open(struct env *env, const char *path, const char *node);
MUST_CHECK enum errc audit_file_probe(const char *path, struct error *e); /* can it be written now? Makes it */
/* The target need not be there yet. Borrows. */
struct outlet *audit_target_open(struct journal_shop *shop, const char *target);

MUST_CHECK enum errc span_export_probe(const char *url, struct error *e); /* is it such a URL? Asks nobody */
/* url: probed. The sink lives as long as the outlet. */
struct outlet *span_export_open(struct env *env, const char *url, const struct http_route *route, const struct span_source *source,
                                uint32_t one_in, struct span_sink **ret_sink);

#endif
