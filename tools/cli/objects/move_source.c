#include "tools/cli/objects/move_source.h"

#include "common/base/env.h"
#include "common/base/mem.h"
#include "gateway/s3/s3_time.h"

#include <errno.h>
#include <unistd.h>

#define CHANGED_TEXT "it changed after it was copied, so it was kept; the destination has its earlier content"
#define KEPT_TEXT    "it was copied, but cannot be removed"

enum errc move_source_lock_check(const struct s3_call *answer, struct error *e)
{
    const struct slice until = s3_call_answer_header(answer, "x-amz-object-lock-retain-until-date");
    uint64_t until_ms = 0;
    if (slice_equal_str(s3_call_answer_header(answer, "x-amz-object-lock-legal-hold"), "ON") ||
        slice_equal_str(s3_call_answer_header(answer, "x-amz-object-lock-event-hold"), "ON")) {
        return error_set(e, ERRC_CONFLICT, "it is locked by a hold; 'cairn cp' can copy it");
    }
    if (s3_time_parse_iso(until, &until_ms) && until_ms > env_wall_ms(env_real())) {
        return error_set(e, ERRC_CONFLICT, "it is locked until %.*s; 'cairn cp' can copy it", S3_SHOWN(until));
    }
    return ERRC_OK;
}

void move_source_delete(struct copy_item *item, struct s3_session *session, const struct object_url *url, struct slice etag,
                        struct slice modified)
{
    struct error e = ERROR_INIT;
    S3_CALL(request, "DELETE", slice_str(url->bucket), slice_str(url->key));
    s3_call_header(&request, "If-Match", etag);
    s3_call_header(&request, "x-amz-if-match-last-modified-time", modified);
    /* A request that is repeated after a lost answer finds the key gone. */
    if (s3_session_run_to_end(session, &request, &e) == ERRC_OK || s3_call_has_code(&request, "NoSuchKey")) {
        return;
    }
    if (request.status == 412) {
        error_clear(&e);
        (void)error_set(&e, ERRC_CONFLICT, CHANGED_TEXT);
    } else {
        (void)error_wrap(&e, KEPT_TEXT);
    }
    copy_item_fail(item, &e);
}

static bool file_is_unchanged(const struct stat *now, const struct stat *opened, uint64_t copied_bytes)
{
    return now->st_dev == opened->st_dev && now->st_ino == opened->st_ino && (uint64_t)now->st_size == copied_bytes &&
           now->st_mtim.tv_sec == opened->st_mtim.tv_sec && now->st_mtim.tv_nsec == opened->st_mtim.tv_nsec;
}

static enum errc path_remove(const char *path, const struct stat *opened, uint64_t copied_bytes, struct error *e)
{
    struct stat now;
    if (S_ISDIR(opened->st_mode)) {
        return rmdir(path) == 0 ? ERRC_OK : error_set_sys(e, errno, KEPT_TEXT);
    }
    if (lstat(path, &now) != 0) {
        return errno == ENOENT ? ERRC_OK : error_set_sys(e, errno, KEPT_TEXT);
    }
    if (!file_is_unchanged(&now, opened, copied_bytes)) {
        return error_set(e, ERRC_CONFLICT, CHANGED_TEXT);
    }
    return unlink(path) == 0 ? ERRC_OK : error_set_sys(e, errno, KEPT_TEXT);
}

/* rmdir() refuses a folder that still has something, so whichever worker removes the last entry also removes the folder. */
static void empty_parents_remove(const char *path, const char *root)
{
    size_t root_len = strlen(root);
    while (root_len > 1 && root[root_len - 1] == '/') {
        root_len--;
    }
    char *parent = mem_strdup(path);
    for (char *slash; (slash = strrchr(parent, '/')) != NULL && (size_t)(slash - parent) >= root_len;) {
        *slash = '\0';
        if (rmdir(parent) != 0) {
            break;
        }
    }
    mem_free(parent);
}

void move_source_unlink(struct copy_item *item, const struct stat *opened, uint64_t copied_bytes)
{
    struct error e = ERROR_INIT;
    if (path_remove(item->name, opened, copied_bytes, &e) != ERRC_OK) {
        copy_item_fail(item, &e);
    } else if (item->batch->options.local_root != NULL) {
        empty_parents_remove(item->name, item->batch->options.local_root);
    }
}
