/*
 *   kick -> read the rows (a new lead) -> ask the nodes -> compare -> write the rows -> fsck, while a disk is in doubt
 */
#include "server/fsck/disk_logs.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/service/json_set.h"
#include "metadata/voter/voter_tail.h"
#include "server/cluster/cluster.h"
#include "server/cluster/roles/server_background.h"
#include "server/cluster/roles/server_node.h"
#include "server/fsck/disk_log_rows.h"
#include "server/fsck/fsck.h"
#include "server/server.h"

#include <string.h>

#define LOOK_NODES_MAX 128                    /* a larger cluster takes several looks, so that none holds the admin port for long */
#define WRITE_NS UINT64_C(10000000000)  /* between two notes of disks that only went on */
#define CHECK_NS UINT64_C(10000000000)  /* from the end of one fsck to the next; twice as long after each that got nowhere */
#define CHECK_NS_MAX UINT64_C(600000000000)
#define ASK_NS UINT64_C(1000000000)     /* a node that hangs holds the admin port for no longer */

struct disk_logs {
    struct server *server;
    struct task task;
    atomic_bool looking;
    _Atomic uint64_t checks;       /* looks that left nothing to be written */
    bool loaded;                   /* since this voter leads */
    bool urgent;                   /* more has changed than that disks went on */
    uint64_t written_ns;
    uint64_t known_index, active_ns; /* the log index after the last look, and when others had last advanced it */
    json_int_t run;                /* of fsck, begun for a disk in doubt; 0: none */
    uint64_t check_again_ns, pause_ns;
    uint64_t map_revision; /* by which removed disks were last forgotten */
    unsigned next_heard;   /* index of the process with which the next look begins */
    struct disk_log_rows rows;
};

static bool has_node_rows(const struct disk_logs *logs)
{
    return logs->server->cluster != NULL && voter_level(logs->server->voter) >= LEVEL_LARGE;
}

static bool in_map(const struct disk_logs *logs, struct disk_id id)
{
    struct cluster_map_disk disk;
    return cluster_map_disk_find(logs->server->map, id, &disk) && disk.map_state != META_DISK_REMOVED;
}

static void removed_forget(struct disk_logs *logs)
{
    const uint64_t revision = cluster_map_revision(logs->server->map);
    for (uint32_t i = logs->rows.disks.count; i > 0 && revision != logs->map_revision; i--) {
        const struct disk_log *log = id_table_at(&logs->rows.disks, i - 1);
        if (!in_map(logs, log->disk)) {
            disk_log_rows_remove(&logs->rows, log);
        }
    }
    logs->map_revision = revision;
}

/* What fails is written by the next look. */
static void rows_write_if_due(struct disk_logs *logs)
{
    struct server *server = logs->server;
    const unsigned changed = logs->rows.changed_count;
    if (logs->urgent || changed >= LOOK_NODES_MAX || (changed > 0 && env_now_ns(server->env) - logs->written_ns >= WRITE_NS)) {
        removed_forget(logs);
        logs->urgent = !disk_log_rows_write(&logs->rows, &server->context);
        logs->written_ns = env_now_ns(server->env);
        logs->known_index = voter_tail_applied(server->voter) + 1; /* with the empty entry that follows the last command */
    }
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

/* NULL: the map does not have the disk. */
static struct disk_log *log_of(struct disk_logs *logs, struct disk_id id)
{
    struct cluster_map_disk disk;
    if (!cluster_map_disk_find(logs->server->map, id, &disk) || disk.map_state == META_DISK_REMOVED) {
        return NULL;
    }
    return disk_log_rows_put(&logs->rows, id, has_node_rows(logs) ? disk.node : (struct node_id){ { 0 } });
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

/* A recorded position goes into the metadata backup, which advances the disks again. That must come to an end in an idle cluster. */
static bool is_idle(struct disk_logs *logs)
{
    const uint64_t index = voter_tail_applied(logs->server->voter), now_ns = env_now_ns(logs->server->env);
    if (index > logs->known_index) {
        logs->known_index = index;
        logs->active_ns = now_ns;
    }
    return logs->server->cluster != NULL && now_ns - logs->active_ns > 2 * WRITE_NS;
}

static void word_compare(struct disk_logs *logs, struct disk_log *known, const struct node_log_view *view, uint64_t damage)
{
    bool anew = known->opened_ms != view->opened_ms;
    if (!anew && (is_idle(logs) || known->written == view->written) && known->damage == damage) {
        known->written = view->written;
        return;
    }
    if (anew && view->found < known->written) {
        doubt(logs, known, view, "its contents are older than the metadata expects");
    } else if (damage > (anew ? 0 : known->damage)) {
        doubt(logs, known, view, "its log is damaged, or files are missing");
    }
    logs->urgent = logs->urgent || anew || known->damage != damage;
    disk_log_rows_change(&logs->rows, known);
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
        struct disk_log *known = named ? log_of(logs, id) : NULL;
        const struct node_log_view view = { .opened_ms = number(disk, "opened_ms"),
                                            .found = number(disk, "found"),
                                            .written = number(disk, "written") };
        if (known != NULL) {
            word_compare(logs, known, &view, number(disk, "damage_unnamed"));
        }
    }
    json_decref(word);
}

/* Finds the next storage nodes that speak, and returns how many. */
static unsigned speakers_next(struct disk_logs *logs, struct node_id ret_nodes[LOOK_NODES_MAX])
{
    struct cluster_heard heard;
    unsigned count = 0;
    while (count < LOOK_NODES_MAX && cluster_hearing_copy(logs->server->cluster, logs->next_heard++, &heard)) {
        if (heard.role == ROLE_STORAGE_NODE && env_now_ns(logs->server->env) - heard.at_ns < CLUSTER_SILENT_NS) {
            ret_nodes[count++] = heard.node;
        }
        enc_free(&heard.disks);
    }
    logs->next_heard = count < LOOK_NODES_MAX ? 0 : logs->next_heard;
    return count;
}

static void words_take(struct disk_logs *logs)
{
    struct server *server = logs->server;
    struct node_id nodes[LOOK_NODES_MAX];
    json_t *words[LOOK_NODES_MAX];
    if (server->node != NULL) {
        word_take(logs, disk_logs_own(server));
        return;
    }
    const unsigned count = speakers_next(logs, nodes);
    node_verb_ask_all(server, nodes, count, "/node/v1/logs", ASK_NS, words);
    for (unsigned i = 0; i < count; i++) {
        word_take(logs, words[i]); /* a missing answer names no disks */
    }
}

/* ---- disks in doubt ---- */

unsigned disk_logs_doubts(const struct disk_logs *logs, const struct disk_id *disk)
{
    if (logs != NULL && disk != NULL) {
        const struct disk_log *log = id_table_find(&logs->rows.disks, disk->bytes);
        return log != NULL && log->doubted ? 1 : 0;
    }
    unsigned count = 0;
    for (unsigned i = 0; logs != NULL && i < logs->rows.disks.count; i++) {
        const struct disk_log *log = id_table_at(&logs->rows.disks, i);
        count += log->doubted ? 1 : 0;
    }
    return count;
}

/* Those in service will be looked through. Returns how many there are. */
static unsigned run_prepare(struct disk_logs *logs)
{
    unsigned count = 0;
    for (unsigned i = 0; i < logs->rows.disks.count; i++) {
        struct disk_log *disk = id_table_at(&logs->rows.disks, i);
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
    for (unsigned i = 0; i < logs->rows.disks.count; i++) {
        struct disk_log *disk = id_table_at(&logs->rows.disks, i);
        if (disk->doubted && disk->in_run) {
            disk->doubted = run_missed(answer, disk->disk) || !server_disk_serves(logs->server, disk->disk);
            disk_log_rows_change(&logs->rows, disk);
            missed += disk->doubted ? 1 : 0;
        }
    }
    logs->urgent = true;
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
        disk_log_rows_free(&logs->rows);
        return;
    }
    if (!logs->loaded) {
        logs->loaded = disk_log_rows_load(&logs->rows, &server->context, has_node_rows(logs));
        logs->run = 0;
        logs->map_revision = 0;
    }
    if (!logs->loaded) {
        return;
    }
    words_take(logs);
    if (disk_logs_doubts(logs, NULL) > 0) {
        doubts_check(logs);
    }
    rows_write_if_due(logs);
    if (logs->rows.changed_count == 0) {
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
    if (logs != NULL) {
        disk_log_rows_free(&logs->rows);
        mem_free(logs);
    }
}
