#include "features/replication/site/site_steps.h"

#include "common/base/revision.h"
#include "common/io/log.h"
#include "features/journal/duty_record.h"
#include "features/replication/bucket/destination_walk.h"
#include "features/replication/site/site_rejoin.h"
#include "features/service/service_context.h"

#define COMPARE_NS   UINT64_C(2000000000) /* then the state is read again */
#define PAGE_UPLOADS 500

struct step_run {
    struct service_context *process;
    const struct site_state *state;
    struct site_state next;
    struct site_report *report;
    const atomic_bool *stops;
};

/* ---- the mirrors of buckets ---- */

enum errc site_mirror_start(struct service_context *process, uint64_t bucket_id, const char *remote, enum meta_mirror_start start,
                            uint8_t *ret_outcome, struct error *e)
{
    const struct meta_destination destination = { .remote = slice_str(remote) };
    const struct meta_command command = {
        .type = META_CMD_REPLICATION_PUT,
        .replication_put = { .bucket_id = bucket_id,
                             .what = META_REPLICATION_MIRROR,
                             .slots = (uint8_t)start,
                             .count = 1,
                             .destinations = &destination },
    };
    return site_propose(process, command, false, ret_outcome, e);
}

struct mirror_removal {
    struct service_context *process;
    bool is_standby;
};

static enum errc mirror_remove(void *data, const struct destination_state *mirror, struct error *e)
{
    const struct mirror_removal *removal = data;
    char name[META_REPLICA_READER_BYTES];
    uint8_t outcome = META_OK;
    if (mirror->slot != META_SLOT_MIRROR) {
        return ERRC_OK;
    }
    const struct meta_command of_bucket = { .type = META_CMD_REPLICATION_PUT,
                                            .replication_put = { .bucket_id = mirror->bucket_id, .what = META_REPLICATION_MIRROR } };
    const struct meta_command of_deleted_bucket = { .type = META_CMD_READER_PUT,
                                                    .reader_put = { .bucket_id = mirror->bucket_id,
                                                                    .kind = META_READER_REPLICA,
                                                                    .action = META_READER_REMOVE,
                                                                    .name =
                                                                        meta_replica_reader_name(mirror->remote, mirror->slot, name) } };
    const enum errc rc = site_propose(removal->process, of_bucket, removal->is_standby, &outcome, e);
    return outcome == META_NO_BUCKET ? site_propose(removal->process, of_deleted_bucket, false, &outcome, e) : rc;
}

enum errc site_mirrors_remove(struct service_context *process, bool is_standby, struct error *e)
{
    return destinations_visit(process, mirror_remove, &(struct mirror_removal){ process, is_standby }, e);
}

/* ---- for each bucket ---- */

typedef unsigned bucket_work(const struct step_run *run, const struct site_item *bucket, struct error *e);

static unsigned buckets_work(const struct step_run *run, bucket_work *work, struct error *e)
{
    SITE_ITEMS(buckets);
    unsigned status = site_items_read(run->process, &(struct site_place){ .scope = SITE_BUCKETS }, &buckets, e);
    for (size_t i = 0; status == 200 && i < buckets.count; i++) {
        if (atomic_load(run->stops) || !run->process->hooks->leads(run->process)) {
            return server_fail(e, 503, "the leader is changing");
        }
        status = work(run, &buckets.all[i], e);
    }
    return status;
}

/* A bucket that refuses gets its mirror in a later round, with a comparison. */
static unsigned mirror_reverse(const struct step_run *run, const struct site_item *bucket, struct error *e)
{
    const bool has_leftovers = run->report->deletes_lost + run->report->buckets_left > 0; /* which the other site lacks */
    return http_status_of(site_mirror_start(run->process, bucket->id, run->state->remote,
                                            has_leftovers ? META_MIRROR_COPY : META_MIRROR_FOLLOW, &(uint8_t){ 0 }, e));
}

/* Those that began later are the mirror's. */
static unsigned uploads_abort(const struct step_run *run, uint64_t bucket_id, struct error *e)
{
    META_CALL(call);
    struct meta_query query = { .type = META_QRY_LIST_UPLOADS, .bucket_id = bucket_id, .limit = PAGE_UPLOADS };
    const struct meta_uploads_reply *page = &call.op.uploads;
    do {
        if (meta_call_query(run->process, &call, &query, e) != ERRC_OK) {
            return 503;
        }
        for (uint32_t i = 0; i < page->count; i++) {
            const struct meta_upload *upload = &page->uploads[i];
            struct meta_command command = { .type = META_CMD_UPLOAD_ABORT, .upload_abort = { .bucket_id = bucket_id, .key = upload->key } };
            memcpy(command.upload_abort.upload_id, upload->upload_id, sizeof(upload->upload_id));
            if (upload->initiated_ms <= run->state->since_ms && site_propose(run->process, command, true, &(uint8_t){ 0 }, e) != ERRC_OK) {
                return 503;
            }
            query.marker = upload->key;
            memcpy(query.upload_id, upload->upload_id, sizeof(query.upload_id));
        }
    } while (page->truncated && page->count > 0);
    return 200;
}

/* A configuration that a mirror puts does not act. The condition keeps one that the new primary has sent meanwhile. */
static unsigned rules_pause(const struct step_run *run, uint64_t bucket_id, enum meta_document_kind kind, struct error *e)
{
    META_PAGES(pages, .type = META_QRY_DOCUMENTS, .bucket_id = bucket_id, .from = META_DOC_BIT(kind));
    const struct meta_documents_reply *page = &pages.call.op.documents;
    while (meta_pages_next(run->process, &pages, e)) {
        for (uint32_t i = 0; i < page->count && pages.status == ERRC_OK; i++) {
            const struct revision revision = revision_of(page->documents[i].value);
            const struct meta_command command = {
                .type = META_CMD_DOCUMENT_PUT,
                .document_put = { .bucket_id = bucket_id, .document = page->documents[i], .if_revision = slice_str(revision.text) }
            };
            pages.status = site_propose(run->process, command, true, &(uint8_t){ 0 }, e);
        }
    }
    return http_status_of(pages.status);
}

static unsigned bucket_clean(const struct step_run *run, const struct site_item *bucket, struct error *e)
{
    if (rules_pause(run, bucket->id, META_DOC_LIFECYCLE, e) != 200 || rules_pause(run, bucket->id, META_DOC_INVENTORY, e) != 200) {
        return 503;
    }
    return uploads_abort(run, bucket->id, e);
}

/* ---- the steps ---- */

/* The mirrors go first, or they would count what the new primary sends as pending. */
static unsigned hand_over(struct step_run *run, struct error *e)
{
    SITE_LINK(link);
    run->next.step = SITE_STEP_CLEANING;
    if (site_mirrors_remove(run->process, true, e) != ERRC_OK || site_link_open(&link, run->process, run->state, run->stops, e) != 200) {
        return 503;
    }
    return site_link_ask_role(&link, SITE_LEAD, run->state, e);
}

static unsigned compare(struct step_run *run, struct site_steps *steps, struct error *e)
{
    SITE_LINK(link);
    const uint64_t until_ns = env_now_ns(run->process->env) + COMPARE_NS;
    if (steps->since_ms != run->state->since_ms) {
        *steps = (struct site_steps){ .since_ms = run->state->since_ms };
    }
    unsigned status = site_link_open(&link, run->process, run->state, run->stops, e);
    while (status == 200 && !steps->position.is_at_end && env_now_ns(run->process->env) < until_ns) {
        status = site_rejoin_next(&link, run->state, run->report->cursor_ms, &steps->position, e);
    }
    if (status != 200 || !steps->position.is_at_end) {
        return status;
    }
    run->next.step = SITE_STEP_REJOINING;
    *run->report = (struct site_report){ .cursor_ms = 0 };
    return http_status_of(site_report_put(run->process, run->report, true, e));
}

static unsigned mirror_restart(struct step_run *run, struct error *e)
{
    *run->report = (struct site_report){ .cursor_ms = 0 };
    const enum errc rc = site_report_put(run->process, run->report, false, e);
    return http_status_of(rc == ERRC_OK ? site_mirrors_remove(run->process, false, e) : rc);
}

static unsigned step_work(struct step_run *run, struct site_steps *steps, struct error *e)
{
    switch ((enum site_step)run->state->step) {
    case SITE_STEP_COMPARING:
        return compare(run, steps, e);
    case SITE_STEP_HANDING_OVER:
    case SITE_STEP_REJOINING:
        return hand_over(run, e);
    case SITE_STEP_CLEANING:
        run->next.step = SITE_STEP_NONE;
        return buckets_work(run, bucket_clean, e);
    case SITE_STEP_TAKING_OVER:
        run->next.role = META_SITE_FIRST;
        run->next.step = SITE_STEP_NONE;
        return buckets_work(run, mirror_reverse, e);
    case SITE_STEP_RESTARTING:
        run->next.step = SITE_STEP_NONE;
        return mirror_restart(run, e);
    default:
        return server_fail(e, 500, "the site has no such step");
    }
}

bool site_steps_run(struct site_steps *steps, struct service_context *process, const struct site_state *state, struct site_report *report,
                    const atomic_bool *stops)
{
    struct step_run run = { process, state, *state, report, stops };
    struct error e = ERROR_INIT;
    unsigned status = step_work(&run, steps, &e);
    if (status == SITE_TAKING_OVER) {
        return true;
    }
    if (status == 200 && run.next.step != state->step) {
        status = http_status_of(site_state_change(process, state, &run.next, &e));
    }
    if (status == 200 && run.next.step == SITE_STEP_NONE) {
        LOG_INFO(log_event("site_role_changed"), log_text("role", site_role_word(&run.next, report)), log_u64("epoch", state->epoch));
    }
    char cause[sizeof(report->held_by)];
    duty_record_text(cause, sizeof(cause), slice_str(status == 200 ? "" : e.text));
    if (strcmp(cause, report->held_by) != 0 && !atomic_load(stops)) {
        memcpy(report->held_by, cause, sizeof(cause));
        report->is_replaced = status == SITE_REPLACED;
        (void)site_report_put(process, report, state->role == META_SITE_STAND_BY, NULL); /* or by the next attempt */
    }
    return status == 200;
}
