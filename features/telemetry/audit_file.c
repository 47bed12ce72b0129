/* The audit's outlet into a file. */
#include "features/telemetry/outlets.h"

#include "common/base/list.h"
#include "common/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

struct audit_file {
    struct outlet outlet;
    const char *path;
    bool is_within_line; /* our last write ended there */
};

/* Half a line that a crash has left is ended, or it would spoil the next one. */
static enum errc file_open(const struct audit_file *file, int *ret_fd, struct error *e)
{
    struct stat info;
    char last = '\n';
    int fd = open(file->path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    if (fd < 0) {
        return error_set_sys(e, errno, "open '%s'", file->path);
    }
    enum errc rc = ERRC_OK;
    if (fstat(fd, &info) != 0 || !S_ISREG(info.st_mode)) {
        rc = error_set(e, ERRC_INVALID, "'%s' is not a regular file", file->path);
    } else if (info.st_size > 0 && !file->is_within_line && pread(fd, &last, 1, info.st_size - 1) == 1 && last != '\n' &&
               write(fd, "\n", 1) != 1) {
        rc = error_set_sys(e, errno, "write '%s'", file->path);
    }
    if (rc != ERRC_OK) {
        (void)close(fd);
    }
    *ret_fd = fd;
    return rc;
}

static void file_pass(struct line_queue *queue, struct slice lines)
{
    struct audit_file *file = container_of(queue, struct audit_file, outlet.queue);
    struct error e = ERROR_INIT;
    ssize_t n = 0;
    int fd = -1;
    if (file_open(file, &fd, &e) == ERRC_OK) {
        n = write(fd, lines.data, lines.len);
        if (n < 0 || fdatasync(fd) != 0) { /* what a failed sync has lost is written again */
            (void)error_set_sys(&e, errno, "write '%s'", file->path);
            n = 0;
        }
        (void)close(fd);
    }
    file->is_within_line = n > 0 ? lines.data[n - 1] != '\n' : file->is_within_line;
    line_queue_passed(queue, (size_t)n, &e);
}

static void file_destroy(struct outlet *outlet)
{
    executor_destroy(outlet->queue.executor);
    line_queue_done(&outlet->queue);
    mem_free(container_of(outlet, struct audit_file, outlet));
}

enum errc audit_file_probe(const char *path, struct error *e)
{
    int fd = -1;
    enum errc rc = file_open(&(struct audit_file){ .path = path }, &fd, e);
    if (rc == ERRC_OK) {
        (void)close(fd);
    }
    return rc;
}

struct outlet *audit_file_open(struct env *env, const char *path, const char *node)
{
    struct audit_file *file = mem_zalloc(sizeof(*file));
    file->path = path;
    file->outlet = (struct outlet){
        .queue = { .executor = env->vt->executor_create(env, "audit", 1), .kind = &audit_lines, .name = "file", .node = node,
                   .pass = file_pass, .stopped = outlet_stopped },
        .stop = outlet_stop, .destroy = file_destroy,
    };
    line_queue_init(&file->outlet.queue);
    return &file->outlet;
}
