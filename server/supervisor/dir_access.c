#include "server/supervisor/dir_access.h"

#include "common/base/mem.h"
#include "server/supervisor/dir_reading.h"
#include "server/supervisor/disk_call.h"
#include "server/supervisor/peers/peer_socket.h"

#include <fcntl.h>
#include <stdalign.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATIENCE_MS      1000
#define LATE_CHECKS_MIN  4 /* so that a pause of the whole machine is not taken for a disk that hangs */
#define PINNED_PATH_FORM "/proc/self/fd/%d/."
#define PINNED_BYTES     32

struct dir_job {
    struct dir_facts facts;
    struct cluster_id cluster;
    bool is_disk;
    dir_work *work; /* NULL: it only reads the facts */
    struct error error;
    alignas(max_align_t) char data[];
};

/* ---- on the job's thread ---- */

static bool is_unchanged(const struct dir_facts *planned, const struct dir_facts *found)
{
    return found->kind == planned->kind && disk_id_equal(found->disk, planned->disk) && found->device == planned->device &&
           found->inode == planned->inode && found->mount.checksum == planned->mount.checksum;
}

static void error_unpin(struct error *e, const char *pinned, const char *path)
{
    char *at = strstr(e->text, pinned);
    if (at != NULL) {
        char *rest = mem_strdup(at + strlen(pinned));
        (void)snprintf(at, sizeof(e->text) - (size_t)(at - e->text), "%s%s", path, rest);
        mem_free(rest);
    }
}

/* Through the descriptor, no step of the work can land below a mount point, or on a disk that has taken this one's place. */
static void work_run(struct dir_job *job)
{
    const struct dir_facts planned = job->facts;
    char pinned[PINNED_BYTES];
    struct stat stat;
    const int fd = open(planned.path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    (void)snprintf(pinned, sizeof(pinned), PINNED_PATH_FORM, fd);
    const bool is_pinned = fd >= 0 && fstatat(AT_FDCWD, pinned, &stat, 0) == 0;
    dir_reading_update(&job->facts, job->cluster, job->is_disk);
    if (!is_unchanged(&planned, &job->facts) || (is_pinned && (stat.st_dev != planned.device || stat.st_ino != planned.inode))) {
        (void)error_set(&job->error, ERRC_CONFLICT, "the disk at '%s' has just changed", planned.path);
    } else if (job->work(&job->facts, is_pinned ? pinned : planned.path, job->data, &job->error) != ERRC_OK) {
        error_unpin(&job->error, pinned, planned.path);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void job_run(void *data)
{
    struct dir_job *job = data;
    if (job->work != NULL) {
        work_run(job);
    }
    dir_reading_update(&job->facts, job->cluster, job->is_disk);
}

/* ---- on the main thread ---- */

static void job_start(struct supervisor *supervisor, unsigned index, dir_work *work, const void *data, size_t bytes)
{
    struct dir_slot *slot = &supervisor->slots[index];
    struct dir_job *job = mem_zalloc(sizeof(*job) + bytes);
    job->facts = supervisor->facts.dirs[index];
    job->cluster = supervisor->facts.cluster;
    job->is_disk = index < supervisor->facts.disk_count;
    job->work = work;
    if (bytes > 0) {
        memcpy(job->data, data, bytes);
    }
    slot->call = disk_call_start(job_run, job, sizeof(*job) + bytes);
    slot->hung_at_ns = peer_deadline_ns(DIR_HUNG_S * 1000);
    slot->late_checks = 0;
    slot->mount_id = job->facts.mount.mount_id;
    mem_wipe(job->data, bytes);
    mem_free(job);
}

static void facts_replace(struct supervisor *supervisor, unsigned index, const struct dir_facts *found)
{
    struct dir_facts *dir = &supervisor->facts.dirs[index];
    const bool was_known = dir->kind == DATA_DIR_KNOWN, is_known = found->kind == DATA_DIR_KNOWN;
    if (was_known != is_known || (is_known && !disk_id_equal(dir->disk, found->disk))) {
        supervisor->slots[index].has_record = false;
        supervisor->keys.settle_due_ns = 0;
    }
    const char *path = dir->path; /* it may have been resolved since the call began */
    const bool is_for_metadata = dir->is_for_metadata;
    *dir = *found;
    dir->path = path;
    dir->is_for_metadata = is_for_metadata;
}

static void job_end(struct supervisor *supervisor, unsigned index)
{
    disk_call_release(supervisor->slots[index].call);
    supervisor->slots[index].call = NULL;
}

/* Returns the job once it is done, which the caller then ends. */
static const struct dir_job *job_await(struct supervisor *supervisor, unsigned index, uint64_t deadline_ns)
{
    struct dir_slot *slot = &supervisor->slots[index];
    struct dir_facts *dir = &supervisor->facts.dirs[index];
    const uint64_t now_ns = peer_deadline_ns(0);
    const struct dir_job *job = disk_call_wait(slot->call, deadline_ns > now_ns ? deadline_ns - now_ns : 0);
    if (job != NULL) {
        facts_replace(supervisor, index, &job->facts);
        return job;
    }
    if (++slot->late_checks < LATE_CHECKS_MIN || peer_deadline_ns(0) < slot->hung_at_ns) {
        dir->is_stale = true;
        return NULL;
    }
    struct dir_facts hung = { .path = dir->path, .kind = DATA_DIR_UNREADABLE, .voter.state = COPY_DAMAGED };
    (void)error_set(&hung.problem, ERRC_TIMEOUT, "its disk does not answer: detach it with 'umount --lazy', and mount an empty one");
    facts_replace(supervisor, index, &hung);
    return NULL;
}

/* Returns whether a reading has started. A late call that has returned since counts as this one, or a slow disk would never have facts. */
static bool reading_start(struct supervisor *supervisor, unsigned index)
{
    struct dir_slot *slot = &supervisor->slots[index];
    if (slot->call == NULL) {
        job_start(supervisor, index, NULL, NULL, 0);
        return true;
    }
    const unsigned long mount_id = mount_place_of(supervisor->facts.dirs[index].path).mount_id;
    if (mount_id != slot->mount_id) {
        job_end(supervisor, index);
        job_start(supervisor, index, NULL, NULL, 0);
        slot->mount_id = mount_id;
        return true;
    }
    if (job_await(supervisor, index, 0) != NULL) {
        job_end(supervisor, index);
    }
    return false;
}

void dir_access_look(struct supervisor *supervisor)
{
    const unsigned count = supervisor->facts.dir_count;
    bool has_started[MACHINE_DIRS_MAX];
    for (unsigned i = 0; i < count; i++) {
        has_started[i] = reading_start(supervisor, i);
    }
    const uint64_t deadline_ns = peer_deadline_ns(PATIENCE_MS);
    for (unsigned i = 0; i < count; i++) {
        if (has_started[i] && job_await(supervisor, i, deadline_ns) != NULL) {
            job_end(supervisor, i);
        }
    }
}

/* NULL: the disk hangs. */
static const struct dir_job *job_finish(struct supervisor *supervisor, unsigned index)
{
    const struct dir_job *job = NULL;
    do {
        job = job_await(supervisor, index, peer_deadline_ns(PATIENCE_MS));
    } while (job == NULL && supervisor->facts.dirs[index].is_stale);
    return job;
}

void dir_access_settle(struct supervisor *supervisor)
{
    dir_access_look(supervisor);
    for (unsigned i = 0; i < supervisor->facts.dir_count; i++) {
        while (supervisor->facts.dirs[i].is_stale) {
            if (supervisor->slots[i].call == NULL) {
                job_start(supervisor, i, NULL, NULL, 0);
            }
            if (job_finish(supervisor, i) != NULL) {
                job_end(supervisor, i);
            }
        }
    }
}

enum errc dir_access_run(struct supervisor *supervisor, const struct dir_facts *dir, dir_work *work, void *data, size_t bytes,
                         struct error *e)
{
    const unsigned index = (unsigned)(dir - supervisor->facts.dirs);
    const struct dir_facts planned = *dir;
    const struct dir_job *job = NULL;
    if (supervisor->slots[index].call != NULL && !dir_hangs(dir) && job_finish(supervisor, index) != NULL) {
        job_end(supervisor, index);
    }
    if (supervisor->slots[index].call == NULL) {
        if (!is_unchanged(&planned, dir)) {
            return error_set(e, ERRC_CONFLICT, "the disk at '%s' has just changed", dir->path);
        }
        job_start(supervisor, index, work, data, bytes);
        job = job_finish(supervisor, index);
    }
    if (job == NULL) {
        return error_set(e, ERRC_TIMEOUT, "the disk of '%s' does not answer", dir->path);
    }
    if (bytes > 0) {
        memcpy(data, job->data, bytes);
    }
    const enum errc rc = job->error.code == ERRC_OK ? ERRC_OK : error_set(e, job->error.code, "%s", job->error.text);
    job_end(supervisor, index);
    return rc;
}
