/* No list of files is kept. For the progress line, a first pass only adds up the sizes. */
#include "tools/cli/objects/tree_copy.h"

#include "tools/cli/objects/file_download.h"
#include "tools/cli/objects/file_upload.h"
#include "tools/cli/objects/local_file.h"
#include "tools/cli/objects/object_listing.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>

struct tree {
    struct copy_batch *batch;
    const struct object_url *folder;
    const char *path;
    int *root_fd;
};

/* ---- upload ---- */

static enum errc entry_start(const struct tree *tree, const FTSENT *entry, const char *suffix, struct error *e)
{
    const char *relative = entry->fts_path + strlen(tree->path);
    struct object_url url = *tree->folder;
    if (object_url_append(&url, relative + strspn(relative, "/"), e) != ERRC_OK || object_url_append(&url, suffix, e) != ERRC_OK) {
        return e->code;
    }
    const int fd = open(entry->fts_path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return error_set_sys(e, errno, "cannot open it");
    }
    file_upload_start(tree->batch, fd, entry->fts_path, &url);
    return ERRC_OK;
}

static enum errc entry_upload(const struct tree *tree, FTSENT *entry, struct error *e)
{
    entry->fts_parent->fts_number = 1; /* the parent is not empty */
    switch (entry->fts_info) {
    case FTS_D:
        return ERRC_OK;
    case FTS_DP:
        return entry->fts_number == 0 && entry->fts_level > FTS_ROOTLEVEL ? entry_start(tree, entry, "/", e) : ERRC_OK;
    case FTS_F:
        return entry_start(tree, entry, "", e);
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS:
        return error_set_sys(e, entry->fts_errno, "cannot read it");
    default:
        tree->batch->skipped_count++;
        copy_batch_warn(tree->batch, entry->fts_path, "skipped, because it is a symbolic link or a special file");
        return ERRC_OK;
    }
}

static enum errc entry_measure(const struct tree *tree, FTSENT *entry, struct error *e)
{
    (void)e;
    if (entry->fts_info == FTS_F) {
        tree->batch->expected_bytes += (uint64_t)entry->fts_statp->st_size;
    }
    return ERRC_OK;
}

static enum errc folder_walk(const struct tree *tree, char *path, enum errc (*visit)(const struct tree *, FTSENT *, struct error *),
                             struct error *e)
{
    FTS *walk = fts_open((char *[]){ path, NULL }, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    if (walk == NULL) {
        return error_set_sys(e, errno, "cannot read '%.100s'", path);
    }
    enum errc rc = ERRC_OK;
    for (FTSENT *entry; rc == ERRC_OK && (entry = fts_read(walk)) != NULL;) {
        struct error problem = ERROR_INIT;
        if (visit(tree, entry, &problem) != ERRC_OK) {
            copy_batch_fail(tree->batch, entry->fts_path, &problem);
        }
        rc = copy_batch_check(tree->batch, e);
    }
    if (rc == ERRC_OK && errno != 0) { /* fts_read() clears it at the regular end */
        rc = error_set_sys(e, errno, "cannot read all of '%.100s'", path);
    }
    (void)fts_close(walk);
    return rc;
}

enum errc tree_copy_upload(struct copy_batch *batch, char *path, const struct object_url *folder, struct error *e)
{
    const struct tree tree = { .batch = batch, .folder = folder, .path = path };
    if (batch->options.shows_progress && folder_walk(&tree, path, entry_measure, e) != ERRC_OK) {
        return e->code;
    }
    return folder_walk(&tree, path, entry_upload, e);
}

/* ---- download ---- */

static enum errc object_measure(void *data, const struct listed_entry *entry, struct error *e)
{
    const struct tree *tree = data;
    tree->batch->expected_bytes += entry->size_bytes;
    return copy_batch_check(tree->batch, e);
}

static enum errc object_download(void *data, const struct listed_entry *entry, struct error *e)
{
    const struct tree *tree = data;
    const char *relative = entry->key + strlen(tree->folder->key);
    struct object_url url = *tree->folder;
    if (object_url_append(&url, relative, e) != ERRC_OK) {
        return e->code;
    }
    if (*tree->root_fd < 0 && local_folder_open(tree->path, tree->root_fd, e) != ERRC_OK) {
        return e->code;
    }
    const struct download_order order = { &url, *tree->root_fd, relative, .is_listed = true, .listed_bytes = entry->size_bytes };
    file_download_start(tree->batch, &order);
    return copy_batch_check(tree->batch, e);
}

enum errc tree_copy_download(struct copy_batch *batch, const struct object_url *folder, const char *path, int *root_fd, struct error *e)
{
    struct tree tree = { batch, folder, path, root_fd };
    struct object_listing listing = { .url = folder, .scope = LISTING_TREE, .visit = object_measure, .data = &tree };
    if (batch->options.shows_progress && object_listing_run(batch->main_session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    listing.visit = object_download;
    const enum errc rc = object_listing_run(batch->main_session, &listing, e);
    if (rc == ERRC_OK && *root_fd < 0 && folder->key[0] != '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there are no objects under s3://%s/%s", folder->bucket, folder->key);
    }
    return rc;
}
