#include "server/cluster/history_witness.h"

#include "common/base/assert.h"
#include "common/base/for_each.h"
#include "common/base/level.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/dir_change.h"
#include "server/datadir/history_file.h"

#include <string.h>

#define ASK_NS UINT64_C(5000000000)

STATIC_ASSERT(SERVER_DIRS_MAX < HISTORY_MARKS_MAX, "a question has room for the marks of all disks");

struct history_witness {
    struct server *server;
    atomic_bool is_disputed;  /* the leader has not accepted the last marks */
    atomic_bool keeps_shards; /* as it has asked */

    /* On `completions`. */
    struct history_mark mark; /* the newest */
    bool is_asking;
    struct history_check asked;
    struct enc head;
    struct rpc_call call;
    void (*done)(void *data);
    void *done_data;

    /* The writer's, while it is busy. It has a thread of its own, because a disk may hang. */
    atomic_bool is_writing;
    struct executor *writer;
    struct task write_task;
    struct history_mark written;
    unsigned next_dir;
};

static bool marks_equal(struct history_mark a, struct history_mark b)
{
    return memcmp(&a, &b, sizeof(a)) == 0;
}

/* ---- writing ---- */

static bool next_dir_write(struct history_witness *witness)
{
    struct server *server = witness->server;
    (void)pthread_mutex_lock(&server->dirs_lock);
    const struct data_dir *dir = &server->dirs.dirs[witness->next_dir++ % server->dirs.count];
    const struct disk_id disk = dir->disk;
    const bool holds_evidence = dir->unchecked_mark.nonce != 0;
    (void)pthread_mutex_unlock(&server->dirs_lock);
    char *path = holds_evidence ? NULL : server_disk_writable_path(server, disk);
    const bool is_written = path != NULL && history_file_write(server->env, path, witness->written, NULL) == ERRC_OK;
    mem_free(path);
    return is_written;
}

/* The node reports a disk that fails, so the next one is simply tried. */
static void write_run(struct task *task)
{
    struct history_witness *witness = container_of(task, struct history_witness, write_task);
    (void)pthread_mutex_lock(&witness->server->dirs_lock);
    unsigned left = witness->server->dirs.count;
    (void)pthread_mutex_unlock(&witness->server->dirs_lock);
    while (left > 0 && !next_dir_write(witness)) {
        left--;
    }
    atomic_store(&witness->is_writing, false);
}

static void write_begin(struct history_witness *witness)
{
    if (witness->mark.nonce == 0 || atomic_load(&witness->is_writing) || marks_equal(witness->mark, witness->written)) {
        return;
    }
    witness->written = witness->mark;
    witness->write_task.run = write_run;
    atomic_store(&witness->is_writing, true);
    executor_post(witness->writer, &witness->write_task);
}

/* ---- asking ---- */

static void marks_gather(struct history_witness *witness)
{
    struct server *server = witness->server;
    struct history_check *asked = &witness->asked;
    asked->count = 0;
    asked->marks[asked->count++] = witness->mark;
    (void)pthread_mutex_lock(&server->dirs_lock);
    FOR_EACH_OF (dir, server->dirs.dirs, server->dirs.count) {
        if (dir->unchecked_mark.nonce != 0) {
            asked->marks[asked->count++] = dir->unchecked_mark;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
}

/* A disk may have arrived since the question. */
static void asked_marks_clear(struct history_witness *witness)
{
    struct server *server = witness->server;
    (void)pthread_mutex_lock(&server->dirs_lock);
    FOR_EACH_OF (dir, server->dirs.dirs, server->dirs.count) {
        for (uint32_t i = 1; i < witness->asked.count; i++) {
            if (marks_equal(dir->unchecked_mark, witness->asked.marks[i])) {
                dir->unchecked_mark = (struct history_mark){ .nonce = 0 };
            }
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
}

static void reply_take(struct history_witness *witness, const struct history_check_reply *reply)
{
    atomic_store(&witness->keeps_shards, reply->keeps_shards); /* first, so that frees are never allowed in between */
    if (!atomic_exchange(&witness->is_disputed, !reply->is_accepted) && !reply->is_accepted) {
        LOG_ERROR(log_event("history_disputed"),
                  log_text("note", "this node has seen changes that the leader lacks, and frees nothing: run 'cairn status'"));
    }
    if (reply->is_accepted) {
        asked_marks_clear(witness);
        witness->mark = reply->mark;
        write_begin(witness);
    }
}

static void on_answer(struct rpc_call *call)
{
    struct history_witness *witness = call->data;
    struct history_check_reply reply;
    if (call->status == ERRC_OK && history_check_reply_decode(enc_slice(&call->reply), &reply) == ERRC_OK) {
        reply_take(witness, &reply);
    }
    rpc_call_release(call);
    witness->is_asking = false;
    witness->done(witness->done_data);
}

bool history_witness_ask(struct history_witness *witness, struct node_id leader, struct rpc_channel *channel, void (*done)(void *data),
                         void *data)
{
    struct server *server = witness->server;
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    if (witness->is_asking || !voter_links_program(server, leader, version, &level) || level == 0) { /* 0: not connected */
        return false;
    }
    marks_gather(witness);
    if (level < LEVEL_HISTORY) { /* it can have marks only if the whole upgrade was undone, which is no accident */
        reply_take(witness, &(struct history_check_reply){ .is_accepted = true });
        return false;
    }
    enc_reset(&witness->head);
    history_check_encode(&witness->head, &witness->asked);
    witness->is_asking = true;
    witness->done = done;
    witness->done_data = data;
    witness->call = (struct rpc_call){ .method = RPC_META_HISTORY_CHECK,
                                       .head = enc_slice(&witness->head),
                                       .deadline_ns = env_now_ns(server->env) + ASK_NS,
                                       .reply_to = server->completions,
                                       .done = on_answer,
                                       .data = witness };
    rpc_call_start(channel, &witness->call);
    return true;
}

void history_witness_progress(struct server *server, uint64_t *ret_index, uint64_t *ret_wall_ms)
{
    struct disk_id disks[SERVER_DIRS_MAX];
    (void)pthread_mutex_lock(&server->dirs_lock);
    const unsigned count = server->dirs.count;
    for (unsigned i = 0; i < count; i++) {
        disks[i] = server->dirs.dirs[i].disk;
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    *ret_index = *ret_wall_ms = 0;
    FOR_EACH_OF (disk, disks, count) {
        struct history_mark mark;
        char *path = server_disk_writable_path(server, *disk);
        if (path != NULL && history_file_read(server->env, path, &mark, NULL) == ERRC_OK && mark.index > *ret_index) {
            *ret_index = mark.index;
            *ret_wall_ms = history_file_written_ms(path);
        }
        mem_free(path);
    }
}

/* ---- what the node may do ---- */

enum errc history_witness_allow_change(struct history_witness *witness, struct error *e)
{
    struct server *server = witness->server;
    bool is_unchecked = false;
    (void)pthread_mutex_lock(&server->dirs_lock);
    FOR_EACH_OF (dir, server->dirs.dirs, server->dirs.count) {
        is_unchecked = is_unchecked || dir->unchecked_mark.nonce != 0;
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    if (is_unchecked || atomic_load(&witness->is_disputed)) {
        return error_set(e, ERRC_CONFLICT, "the leader has not confirmed yet that its metadata is as new as this node's disks");
    }
    return ERRC_OK;
}

enum errc history_witness_allow_free(struct history_witness *witness, struct error *e)
{
    const enum errc rc = history_witness_allow_change(witness, e);
    if (rc == ERRC_OK && atomic_load(&witness->keeps_shards)) {
        return error_set(e, ERRC_CONFLICT, "the metadata was rolled back, so nothing is freed until a salvage has run");
    }
    return rc;
}

struct history_witness *history_witness_create(struct server *server)
{
    struct history_witness *witness = mem_zalloc(sizeof(*witness));
    witness->server = server;
    witness->writer = server->env->vt->executor_create(server->env, "history", 1);
    return witness;
}

void history_witness_stop(struct history_witness *witness)
{
    if (witness != NULL && witness->writer != NULL) {
        executor_destroy(witness->writer);
        witness->writer = NULL;
    }
}

void history_witness_destroy(struct history_witness *witness)
{
    if (witness != NULL) {
        history_witness_stop(witness);
        enc_free(&witness->head);
        mem_free(witness);
    }
}
