/*
 * The rows of jobs (common/messages/metadata_jobs.h). What their bytes mean is the workers'; the generation tells work for rules that have
 * changed from that for those of now, and a worker that has lost its range from the one that has it.
 */
#include "common/base/bytes.h"
#include "common/messages/lifecycle_pause.h"
#include "metadata/machine/identity_index.h"
#include "metadata/machine/machine_state.h"

static void job_key(struct key *key, uint8_t kind, uint64_t id)
{
    key_begin(key, TABLE_JOB);
    key_u8(key, kind);
    key_u64(key, id);
}

/* Generation 0: there is no such row. Its value borrows `record`. */
static enum errc job_get(struct apply *a, uint8_t kind, uint64_t id, struct enc *record, struct meta_job *ret_job)
{
    struct key key;
    job_key(&key, kind, id);
    *ret_job = (struct meta_job){ .kind = kind, .id = id };
    enum errc rc = apply_get(a, &key, record);
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    rc = record_job_decode(enc_slice(record), &ret_job->generation, &ret_job->value);
    return rc == ERRC_OK ? ERRC_OK : record_error(a->e, rc, "a job");
}

static void job_write(struct apply *a, uint8_t kind, uint64_t id, uint64_t generation, struct slice value)
{
    struct key key;
    struct enc *record = machine_record(a->m);
    job_key(&key, kind, id);
    record_job_encode(record, generation, value);
    apply_put(a, &key, record);
}

void apply_job_delete(struct apply *a, enum meta_job_kind kind, uint64_t id)
{
    struct key key;
    job_key(&key, (uint8_t)kind, id);
    apply_delete(a, &key);
}

static enum errc generation_check(struct apply *a, uint8_t kind, uint64_t id, uint64_t generation)
{
    struct meta_job job;
    enum errc rc = job_get(a, kind, id, machine_scratch(a->m), &job);
    if (rc == ERRC_OK && (job.generation == 0 || job.generation != generation)) {
        apply_outcome(a, META_STALE);
    }
    return rc;
}

/* A backup brings back rules that somebody may have changed or removed since: they sleep until he has looked at them. */
void apply_jobs_rebuilt(struct apply *a)
{
    struct key first, end;
    key_begin(&first, TABLE_JOB);
    end = first;
    key_successor(&end);
    a->m->kv->vt->batch_delete_range(a->m->batch, key_slice(&first), key_slice(&end));
}

/* ---- lifecycle rules ---- */

/* The generation is the bucket's revision, which is never given twice: also not where rules end and begin again. */
void apply_lifecycle_begin(struct apply *a, uint64_t bucket, uint64_t revision)
{
    static const uint8_t moves = META_RULES_MOVE;
    job_write(a, META_JOB_LIFECYCLE, bucket, revision, machine_level(a->m) >= META_JOB_STEP_LEVEL ? slice_of(&moves, 1) : SLICE_EMPTY);
    a->result.value = revision;
}

enum errc apply_lifecycle_check(struct apply *a, uint64_t bucket, uint64_t generation)
{
    return generation_check(a, META_JOB_LIFECYCLE, bucket, generation);
}

/* FENCED if the bucket's account has its rules paused. The pass then ends as if they had changed. */
static enum errc pause_check(struct apply *a, uint64_t bucket)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    enum errc rc = apply_bucket_load(a, bucket);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    const struct lifecycle_pause_term term = lifecycle_pause_term_of(a->bucket->bucket.owner);
    a->bucket = NULL; /* the step's command loads the bucket that it changes */
    key_identity_term(&first, term.bytes, SLICE_EMPTY);
    end = first;
    key_successor(&end);
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    kv->vt->iterator_seek(it, key_slice(&first));
    if (kv->vt->iterator_valid(it)) {
        apply_outcome(a, META_FENCED);
    } else {
        rc = kv->vt->iterator_error(it, a->e);
    }
    kv->vt->iterator_destroy(it);
    return rc;
}

static bool rules_act_wholly(const struct apply *a, const struct meta_job *job)
{
    bool moves = job->value.len > 0 && job->value.data[0] >= META_RULES_MOVE;
    return job->generation != 0 && (moves || machine_level(a->m) < META_JOB_STEP_LEVEL);
}

/* Wakes rules that were put when nothing acted on them, or on their transitions. */
static enum errc lifecycle_wake(struct apply *a, uint64_t id)
{
    enum errc rc = apply_bucket_load(a, id);
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    struct meta_bucket bucket = a->bucket->bucket;
    if ((bucket.documents & META_DOC_BIT(META_DOC_LIFECYCLE)) == 0) {
        apply_outcome(a, META_NO_KEY);
        return ERRC_OK;
    }
    struct meta_job job;
    rc = job_get(a, META_JOB_LIFECYCLE, id, machine_scratch(a->m), &job);
    if (rc != ERRC_OK || rules_act_wholly(a, &job)) { /* what they have done stays counted */
        a->result.value = job.generation;
        return rc;
    }
    bucket.revision++;
    apply_bucket_put(a, &bucket);
    apply_lifecycle_begin(a, id, bucket.revision);
    return ERRC_OK;
}

enum errc apply_job_put(struct apply *a, const struct meta_job_put *cmd)
{
    const struct meta_job *job = &cmd->job;
    if (cmd->step == META_JOB_BEGIN) {
        return lifecycle_wake(a, job->id);
    }
    enum errc rc = generation_check(a, job->kind, job->id, job->generation);
    if (rc == ERRC_OK && apply_ok(a)) {
        job_write(a, job->kind, job->id, job->generation, job->value);
        a->result.value = job->generation;
    }
    return rc;
}

/* ---- schedules ---- */

_Static_assert(META_DOCUMENTS_NAMED_MAX <= META_SCHEDULE_INVENTORIES, "each inventory has a place");

/* At the first of the bucket's rows that lie before this place. */
static struct kv_iterator *schedules_walk(struct apply *a, uint64_t bucket, unsigned until)
{
    struct kv *kv = a->m->kv;
    struct key first, end;
    job_key(&first, META_JOB_SCHEDULE, meta_schedule_id(bucket, 0));
    job_key(&end, META_JOB_SCHEDULE, meta_schedule_id(bucket, until));
    struct kv_iterator *it = kv->vt->iterate(kv, key_slice(&first), key_slice(&end));
    kv->vt->iterator_seek(it, key_slice(&first));
    return it;
}

static enum errc schedules_walk_end(struct apply *a, struct kv_iterator *it, enum errc rc)
{
    const struct kv_vt *vt = a->m->kv->vt;
    rc = rc != ERRC_OK || vt->iterator_valid(it) ? rc : vt->iterator_error(it, a->e);
    vt->iterator_destroy(it);
    return rc;
}

/* The row of this name, else the first free one. */
static enum errc inventory_find(struct apply *a, uint64_t bucket, struct slice name, uint64_t *ret_id)
{
    const struct kv_vt *vt = a->m->kv->vt;
    struct kv_iterator *it = schedules_walk(a, bucket, META_SCHEDULE_INVENTORIES);
    *ret_id = meta_schedule_id(bucket, 0);
    for (; vt->iterator_valid(it); vt->iterator_next(it)) {
        uint64_t generation, id = load_be64(vt->iterator_key(it).data + 2); /* behind table and kind */
        struct slice value;
        enum errc rc = record_job_decode(vt->iterator_value(it), &generation, &value);
        if (rc != ERRC_OK) {
            return schedules_walk_end(a, it, record_error(a->e, rc, "a job"));
        }
        struct dec dec = dec_of(value);
        if (slice_equal(dec_bytes(&dec), name)) {
            *ret_id = id;
            break;
        }
        *ret_id += id == *ret_id;
    }
    return schedules_walk_end(a, it, ERRC_OK);
}

enum errc apply_inventory_schedule(struct apply *a, uint64_t bucket, struct slice name, uint64_t revision)
{
    uint64_t id;
    enum errc rc = inventory_find(a, bucket, name, &id);
    if (rc == ERRC_OK && revision == 0) {
        apply_job_delete(a, META_JOB_SCHEDULE, id);
    } else if (rc == ERRC_OK) {
        struct enc *value = machine_scratch(a->m);
        enc_bytes(value, name);
        job_write(a, META_JOB_SCHEDULE, id, revision, enc_slice(value));
    }
    return rc;
}

enum errc apply_schedules_end(struct apply *a, uint64_t bucket)
{
    const struct kv_vt *vt = a->m->kv->vt;
    struct kv_iterator *it = schedules_walk(a, bucket, META_SCHEDULE_PLACES);
    for (; vt->iterator_valid(it); vt->iterator_next(it)) {
        vt->batch_delete(a->m->batch, vt->iterator_key(it));
    }
    return schedules_walk_end(a, it, ERRC_OK);
}

/* ---- steps ---- */

/* Rows of rules come and go with the rules alone. */
static bool change_valid(const struct meta_job_change *change)
{
    const struct meta_job *job = &change->job;
    bool keeps = change->action == META_ROW_CHECK || change->action == META_ROW_SAVE;
    return job->id != 0 && (keeps || job->kind != META_JOB_LIFECYCLE) && (change->action != META_ROW_SAVE || job->generation != 0) &&
           (change->action != META_ROW_CLEAR || change->until > job->id);
}

static void rows_clear(struct apply *a, const struct meta_job_change *change)
{
    struct key first, end;
    job_key(&first, change->job.kind, change->job.id);
    job_key(&end, change->job.kind, change->until);
    a->m->kv->vt->batch_delete_range(a->m->batch, key_slice(&first), key_slice(&end));
}

/* Not below the log's index: a row that is removed and made again does not come back to a number that somebody still holds. */
static uint64_t generation_next(struct apply *a, uint64_t generation)
{
    a->result.value = generation < a->index ? a->index : generation + 1;
    return a->result.value;
}

static enum errc row_change(struct apply *a, const struct meta_job_change *change, struct enc *record)
{
    const struct meta_job *job = &change->job;
    struct meta_job there;
    if (change->action == META_ROW_CLEAR) {
        rows_clear(a, change);
        return ERRC_OK;
    }
    enum errc rc = job_get(a, job->kind, job->id, record, &there);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (there.generation != job->generation) {
        apply_outcome(a, META_FENCED);
    } else if (change->action == META_ROW_SAVE) {
        job_write(a, job->kind, job->id, job->generation, job->value);
    } else if (change->action == META_ROW_PUT) {
        job_write(a, job->kind, job->id, generation_next(a, job->generation), job->value);
    } else if (change->action == META_ROW_REMOVE) {
        apply_job_delete(a, job->kind, job->id);
    }
    return ERRC_OK;
}

static bool is_for_jobs(const struct meta_command *cmd)
{
    switch (cmd->type) {
    case META_CMD_OBJECT_PUT:
    case META_CMD_OBJECT_DELETE:
    case META_CMD_VERSION_SET:
    case META_CMD_VERSION_EXPIRE:
    case META_CMD_VERSION_COPY:
    case META_CMD_VERSION_MOVE:
    case META_CMD_VERSION_REWRAP:
    case META_CMD_VERSION_RESTORE:
    case META_CMD_BUNDLE_PUT:
    case META_CMD_EXTENT_UPGRADE:
    case META_CMD_USAGE_PUT: return cmd->request.number == 0 && !cmd->replica.given;
    default: return false;
    }
}

/* Nobody has looked at it on its way into the log: what does not decode is refused, and stops no voter. */
static enum errc command_run(struct apply *a, struct slice encoded)
{
    struct meta_command cmd;
    if (meta_command_decode(encoded, &a->m->arena, &cmd) != ERRC_OK || !is_for_jobs(&cmd)) {
        apply_outcome(a, META_INVALID);
        return ERRC_OK;
    }
    a->result.value = 0;
    a->by_job = true;
    return machine_run(a, &cmd);
}

static enum errc bucket_tell(struct apply *a, uint64_t id)
{
    enum errc rc = apply_bucket_load(a, id);
    if (rc == ERRC_OK && apply_ok(a)) {
        a->result.seq = a->bucket->counts.next_seq;
        a->result.detail = a->bucket->counts.versions < UINT32_MAX ? (uint32_t)a->bucket->counts.versions : UINT32_MAX;
    }
    return rc;
}

enum errc apply_job_step(struct apply *a, const struct meta_job_step *cmd)
{
    struct enc *record = machine_scratch(a->m);
    enum errc rc = ERRC_OK;
    a->cause = META_CAUSE_JOB;
    if (cmd->bucket_id != 0 && cmd->command.len > 0) {
        apply_outcome(a, META_INVALID);
    }
    for (uint32_t i = 0; i < cmd->count && rc == ERRC_OK && apply_ok(a); i++) {
        a->cause = cmd->changes[i].job.kind == META_JOB_LIFECYCLE ? META_CAUSE_RULE : a->cause;
        if (change_valid(&cmd->changes[i])) {
            rc = row_change(a, &cmd->changes[i], record);
        } else {
            apply_outcome(a, META_INVALID);
        }
        if (rc == ERRC_OK && apply_ok(a) && cmd->changes[i].job.kind == META_JOB_LIFECYCLE && cmd->command.len > 0 &&
            machine_level(a->m) >= LIFECYCLE_PAUSE_LEVEL) {
            rc = pause_check(a, cmd->changes[i].job.id);
        }
        a->result.detail = apply_ok(a) ? 0 : i;
    }
    if (rc != ERRC_OK || !apply_ok(a)) {
        return rc;
    }
    return cmd->command.len > 0 ? command_run(a, cmd->command) : cmd->bucket_id != 0 ? bucket_tell(a, cmd->bucket_id) : ERRC_OK;
}
