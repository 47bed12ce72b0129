/*
 *   kick -> read the setting (a new lead) -> ask each node -> compare -> write the setting -> fsck, while a disk is in doubt
 */
#include "server/fsck/disk_logs.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_node.h"
#include "server/fsck/fsck.h"
#include "server/server.h"
#include "service/json_set.h"

#include <string.h>

#define SETTING "disk_logs"
#define SETTING_VERSION 1
#define WRITE_NS UINT64_C(10000000000)  /* between two notes of disks that only went on */
#define CHECK_NS UINT64_C(10000000000)  /* from the end of one fsck to the next; twice as long after each that got nowhere */
#define CHECK_NS_MAX UINT64_C(600000000000)
#define ASK_NS UINT64_C(1000000000)     /* a node that hangs holds the admin port for no longer */

struct disk_log {
    struct disk_id disk;
    uint64_t opened_ms, written, damage;
    bool doubted;
    bool in_run;                   /* the fsck under way looks at it */
};

struct disk_logs {
    struct server *server;
    struct task task;
    atomic_bool looking;
    _Atomic uint64_t checks;       /* looks that left nothing to be written */
    bool loaded;                   /* since this voter leads */
    bool changed, urgent;          /* not written yet; and more than that disks went on */
    uint64_t written_ns;
    json_int_t run;                /* of fsck, begun for a disk in doubt; 0: none */
    uint64_t check_again_ns, pause_ns;
    unsigned count;
    struct disk_log disks[NODE_DISKS_MAX];
};

/* ---- the setting ---- */

static bool setting_take(struct disk_logs *logs, struct slice value)
{
    struct dec dec = dec_of(value);
    bool known = dec_u8(&dec) == SETTING_VERSION;
    uint64_t count = dec_uint(&dec);
    logs->count = known && count <= NODE_DISKS_MAX ? (unsigned)count : 0;
    for (unsigned i = 0; i < logs->count; i++) {
        struct disk_log *disk = &logs->disks[i];
        dec_copy(&dec, disk->disk.bytes, ID_BYTES);
        disk->opened_ms = dec_uint(&dec);
        disk->written = dec_uint(&dec);
        disk->damage = dec_uint(&dec);
        disk->doubted = dec_u8(&dec) != 0;
    }
    return known && dec_done(&dec);
}

static void setting_read(struct disk_logs *logs)
{
    struct server *server = logs->server;
    META_CALL(call);
    struct error e = ERROR_INIT;
    logs->loaded = meta_call_setting(&server->context, &call, SETTING, &e) == ERRC_OK;
    logs->run = 0;
    if (logs->loaded && (call.op.setting.outcome != META_OK || !setting_take(logs, call.op.setting.value))) {
        logs->count = 0; /* nothing was noted, or by a later release */
    }
}

static bool in_map(const struct disk_logs *logs, struct disk_id id)
{
    struct cluster_map_disk disk;
    return cluster_map_disk_find(logs->server->map, id, &disk) && disk.map_state != META_DISK_REMOVED;
}

static void removed_forget(struct disk_logs *logs)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < logs->count; i++) {
        if (in_map(logs, logs->disks[i].disk)) {
            logs->disks[kept++] = logs->disks[i];
        }
    }
    logs->count = kept;
}

static void setting_write(struct disk_logs *logs)
{
    struct server *server = logs->server;
    struct enc value = ENC_INIT;
    removed_forget(logs);
    enc_u8(&value, SETTING_VERSION);
    enc_uint(&value, logs->count);
    for (unsigned i = 0; i < logs->count; i++) {
        const struct disk_log *disk = &logs->disks[i];
        enc_raw(&value, disk->disk.bytes, ID_BYTES);
        enc_uint(&value, disk->opened_ms);
        enc_uint(&value, disk->written);
        enc_uint(&value, disk->damage);
        enc_u8(&value, disk->doubted);
    }
    if (meta_setting_write(&server->context, SETTING, enc_slice(&value), NULL) == ERRC_OK) {
        logs->changed = logs->urgent = false;
    } /* else the next look writes it */
    logs->written_ns = env_now_ns(server->env);
    enc_free(&value);
}

/* ---- what disks say ---- */

json_t *disk_logs_own(struct server *server)
{
    json_t *disks = json_array();
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        const struct data_dir *dir = &server->dirs.dirs[i];
        struct node_log_view view;
        if (dir->kind == DATA_DIR_KNOWN && node_log_view(server->node, dir->disk, &view) == ERRC_OK) {
            json_t *disk = json_object();
            json_id_set(disk, "id", dir->disk.bytes);
            json_number_set(disk, "opened_ms", view.opened_ms);
            json_number_set(disk, "found", view.found);
            json_number_set(disk, "written", view.written);
            json_number_set(disk, "damage_unnamed", dir->damage_unnamed);
            (void)json_array_append_new(disks, disk);
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return json_pack("{s:o}", "disks", disks);
}

static struct disk_log *log_of(struct disk_logs *logs, struct disk_id id)
{
    for (unsigned i = 0; i < logs->count; i++) {
        if (disk_id_equal(logs->disks[i].disk, id)) {
            return &logs->disks[i];
        }
    }
    for (unsigned i = 0; logs->count >= CLUSTER_DISKS_MAX && i < logs->count; i++) {
        struct cluster_map_disk found;
        if (!cluster_map_disk_find(logs->server->map, logs->disks[i].disk, &found) || found.map_state == META_DISK_REMOVED) {
            logs->disks[i] = (struct disk_log){ .disk = id };
            return &logs->disks[i];
        }
    }
    if (logs->count == NODE_DISKS_MAX) {
        return NULL;
    }
    logs->disks[logs->count] = (struct disk_log){ .disk = id };
    return &logs->disks[logs->count++];
}

static void doubt(struct disk_logs *logs, struct disk_log *known, const struct node_log_view *view, const char *reason)
{
    char text[ID_HEX_BYTES];
    id_hex(known->disk.bytes, text);
    LOG_ERROR(log_event("disk_in_doubt"), log_text("disk", text), log_text("reason", reason), log_u64("had", known->written),
              log_u64("has", view->found), log_text("note", "fsck is starting now to find missing shards"));
    known->doubted = true;
    background_sweep_again(atomic_load(&logs->server->background)); /* what was freed since may be there again */
}

static void word_compare(struct disk_logs *logs, struct disk_log *known, const struct node_log_view *view, uint64_t damage)
{
    bool anew = known->opened_ms != view->opened_ms;
    if (!anew && known->written == view->written && known->damage == damage) {
        return;
    }
    if (anew && view->found < known->written) {
        doubt(logs, known, view, "its contents are older than the metadata expects");
    } else if (damage > (anew ? 0 : known->damage)) {
        doubt(logs, known, view, "its log is damaged");
    }
    logs->urgent = logs->urgent || anew || known->damage != damage;
    logs->changed = true;
    known->opened_ms = view->opened_ms;
    known->written = view->written;
    known->damage = damage;
}

static uint64_t number(const json_t *json, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(json, name));
}

static void word_take(struct disk_logs *logs, json_t *word)
{
    size_t index;
    json_t *disk;
    json_array_foreach(json_object_get(word, "disks"), index, disk) {
        const char *text = json_string_value(json_object_get(disk, "id"));
        struct disk_id id;
        bool named = text != NULL && id_from_hex(text, strlen(text), id.bytes);
        struct disk_log *known = named && in_map(logs, id) ? log_of(logs, id) : NULL;
        const struct node_log_view view = { number(disk, "opened_ms"), number(disk, "found"), number(disk, "written") };
        if (known != NULL) {
            word_compare(logs, known, &view, number(disk, "damage_unnamed"));
        }
    }
    json_decref(word);
}

/* The storage nodes that speak. */
struct speakers {
    uint64_t now_ns;
    struct node_id *nodes; /* of CLUSTER_NODES_MAX */
    unsigned count;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    struct speakers *speakers = data;
    if (heard->role == ROLE_STORAGE_NODE && speakers->now_ns - heard->at_ns < CLUSTER_SILENT_NS) {
        speakers->nodes[speakers->count++] = heard->node;
    }
}

static void words_take(struct disk_logs *logs)
{
    struct server *server = logs->server;
    struct node_id nodes[CLUSTER_NODES_MAX];
    if (server->node != NULL) {
        word_take(logs, disk_logs_own(server));
        return;
    }
    struct speakers speakers = { env_now_ns(server->env), nodes, 0 };
    cluster_hearing_walk(server->cluster, on_heard, &speakers);
    json_t *body = json_object();
    for (unsigned i = 0; i < speakers.count; i++) {
        json_t *word = NULL;
        struct error e = ERROR_INIT; /* a node of an older release does not know the question */
        if (node_verb_ask(server, nodes[i], "/node/v1/logs", body, ASK_NS, &word, &e) == 200) {
            word_take(logs, word);
        }
    }
    json_decref(body);
}

/* ---- disks in doubt ---- */

unsigned disk_logs_doubts(const struct disk_logs *logs, const struct disk_id *disk)
{
    unsigned count = 0;
    for (unsigned i = 0; logs != NULL && i < logs->count; i++) {
        count += logs->disks[i].doubted && (disk == NULL || disk_id_equal(logs->disks[i].disk, *disk)) ? 1 : 0;
    }
    return count;
}

/* Those in service will be looked through. Returns how many there are. */
static unsigned run_prepare(struct disk_logs *logs)
{
    unsigned count = 0;
    for (unsigned i = 0; i < logs->count; i++) {
        struct disk_log *disk = &logs->disks[i];
        disk->in_run = disk->doubted && server_disk_serves(logs->server, disk->disk);
        count += disk->in_run ? 1 : 0;
    }
    return count;
}

/* Did the run pass over the disk, since it was silent? */
static bool run_missed(const json_t *answer, struct disk_id disk)
{
    size_t index;
    json_t *finding;
    char id[ID_HEX_BYTES];
    id_hex(disk.bytes, id);
    json_array_foreach(json_object_get(answer, "findings"), index, finding) {
        if (strcmp(json_string_value(json_object_get(finding, "kind")), "disk_unreachable") == 0 &&
            strcmp(json_string_value(json_object_get(finding, "text")), id) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns how many disks it was begun for, and has not looked through. */
static unsigned run_settle(struct disk_logs *logs, const json_t *answer)
{
    unsigned missed = 0;
    for (unsigned i = 0; i < logs->count; i++) {
        struct disk_log *disk = &logs->disks[i];
        if (disk->doubted && disk->in_run) {
            disk->doubted = run_missed(answer, disk->disk) || !server_disk_serves(logs->server, disk->disk);
            missed += disk->doubted ? 1 : 0;
        }
    }
    logs->changed = logs->urgent = true;
    return missed;
}

/* What a run has found absent is marked, and then rebuilt; the next one shows that this was all. Only one that got nowhere is
 * followed by a longer pause. */
static void run_ended(struct disk_logs *logs, const json_t *answer)
{
    bool done = strcmp(json_string_value(json_object_get(answer, "state")), "done") == 0;
    bool absent = json_object_get(json_object_get(answer, "findings_by_kind"), "shard_absent") != NULL;
    bool passed = done && (absent || run_settle(logs, answer) == 0);
    logs->run = 0;
    logs->pause_ns = passed ? CHECK_NS : 2 * logs->pause_ns < CHECK_NS_MAX ? 2 * logs->pause_ns : CHECK_NS_MAX;
    logs->check_again_ns = env_now_ns(logs->server->env) + logs->pause_ns;
}

/* A run that others have begun may have passed the disk before it was back: only one that began afterwards counts. */
static void doubts_check(struct disk_logs *logs)
{
    struct server *server = logs->server;
    json_t *answer = fsck_answer(server->proof.fsck);
    const char *state = json_string_value(json_object_get(answer, "state"));
    json_int_t run = json_integer_value(json_object_get(answer, "run"));
    if (strcmp(state, "running") == 0) {
        json_decref(answer);
        return;
    }
    if (logs->run != 0 && run >= logs->run) {
        run_ended(logs, answer);
    } else if (env_now_ns(server->env) >= logs->check_again_ns && run_prepare(logs) > 0 && fsck_start(server->proof.fsck, false)) {
        logs->run = run + 1;
    }
    json_decref(answer);
}

/* ---- a look ---- */

static void look(struct disk_logs *logs)
{
    struct server *server = logs->server;
    if (!server_ready(server) || !voter_leads(server->voter)) { /* without metadata it would hold the admin port */
        logs->loaded = false;
        logs->count = 0;
        return;
    }
    if (!logs->loaded) {
        setting_read(logs);
    }
    if (!logs->loaded) {
        return;
    }
    words_take(logs);
    if (disk_logs_doubts(logs, NULL) > 0) {
        doubts_check(logs);
    }
    if (logs->urgent || (logs->changed && env_now_ns(server->env) - logs->written_ns >= WRITE_NS)) {
        setting_write(logs);
    }
    if (!logs->changed) {
        (void)atomic_fetch_add(&logs->checks, 1);
    }
}

uint64_t disk_logs_checks(const struct disk_logs *logs)
{
    return logs != NULL ? atomic_load(&logs->checks) : 0;
}

static void look_run(struct task *task)
{
    struct disk_logs *logs = container_of(task, struct disk_logs, task);
    look(logs);
    atomic_store(&logs->looking, false);
}

void disk_logs_kick(struct server *server)
{
    struct disk_logs *logs = atomic_load(&server->context.ready) ? server->proof.disk_logs : NULL; /* there before it is ready */
    if (logs != NULL && !server->context.jobs_ended && !atomic_exchange(&logs->looking, true)) {
        logs->task.run = look_run;
        executor_post(server->admin_jobs, &logs->task);
    }
}

struct disk_logs *disk_logs_create(struct server *server)
{
    struct disk_logs *logs = mem_zalloc(sizeof(*logs));
    logs->server = server;
    logs->pause_ns = CHECK_NS / 2;
    return logs;
}

void disk_logs_destroy(struct disk_logs *logs)
{
    mem_free(logs);
}
