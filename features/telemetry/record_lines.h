/*
 * record_lines - a request's record as one line, with its line end: of an access log (S3-SURFACE 4.25), of the audit
 * (docs/reference/monitor.md).
 *
 * No signature, token or byte that could end a field or a line is written as it came. Pure.
 */
#ifndef FEATURES_TELEMETRY_RECORD_LINES_H
#define FEATURES_TELEMETRY_RECORD_LINES_H

#include "common/base/span.h"
#include "gateway/request/request_record.h"

struct admin_record {
    const char *peer;
    struct slice method, path, query;
    struct slice body; /* without secrets */
    unsigned status;
    struct slice principal; /* ARN; empty: none signed */
};

struct sign_in_record {
    const char *protocol, *reason;
    struct slice name, address;
    uint64_t skipped; /* failures before this one that have no record */
};

void access_line_write(struct enc *out, const struct request_record *record);

/* `node`: the name of this process. */
void audit_line_write(struct enc *out, const char *node, const struct request_record *record);
void audit_line_write_admin(struct enc *out, struct env *env, const char *node, const struct admin_record *record);
void audit_line_write_sign_in(struct enc *out, struct env *env, const char *node, const struct sign_in_record *record);
void audit_line_write_lost(struct enc *out, struct env *env, const char *node, uint64_t count);
struct slice audit_line_id(struct slice line); /* of one that was written here */

/* A URL or the target of a request: what is secret in its query is XXXX; quotes, backslashes and all but printable ASCII are %XX. */
void record_url_write(struct enc *out, struct slice url);

/* This process, for its spans. */
struct span_source {
    const char *role; /* static */
    struct node_id node;
    struct cluster_id cluster;
};

/* wall_ahead_ns: of the clock of the span's times. */
void span_line_write(struct enc *out, const struct span_source *source, const struct span *span, uint64_t wall_ahead_ns);

#endif
