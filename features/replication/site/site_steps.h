/* site_steps - what a site's leader does to change roles. README.md has the order, and what a crash leaves. Thread: the site's. */
#ifndef FEATURES_REPLICATION_SITE_SITE_STEPS_H
#define FEATURES_REPLICATION_SITE_SITE_STEPS_H

#include "features/replication/site/site_difference.h"

/* How far this leader has compared. The next one starts again. */
struct site_steps {
    uint64_t since_ms;
    struct site_position position;
};

enum errc site_mirror_start(struct service_context *process, uint64_t bucket_id, const char *remote, enum meta_mirror_start start,
                            uint8_t *ret_outcome, struct error *e);
enum errc site_mirrors_remove(struct service_context *process, bool is_standby, struct error *e);

/* Works on any step other than DRAINING for a while, and updates the report. Returns whether that succeeded. */
bool site_steps_run(struct site_steps *steps, struct service_context *process, const struct site_state *state, struct site_report *report,
                    const atomic_bool *stops);

#endif
