/* No list of files is kept. For the progress line, a first pass only adds up the sizes. */
#include "tools/cli/objects/tree_copy.h"

#include "common/base/mem.h"
#include "tools/cli/objects/file_download.h"
#include "tools/cli/objects/file_upload.h"
#include "tools/cli/objects/local_file.h"
#include "tools/cli/objects/object_listing.h"
#include "tools/cli/objects/store_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>

struct tree {
    struct copy_batch *batch;
    const struct object_url *folder;
    const char *path;
    int *root_fd;
    const struct object_url *destination; /* within the store */
    uint64_t listed_count;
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
        if (tree->batch->options.is_move) {
            return error_set(e, ERRC_UNSUPPORTED, "it is a symbolic link or a special file");
        }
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
        rc = visit == entry_measure ? copy_batch_check(tree->batch, e) : copy_batch_walk_check(tree->batch, e);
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

/* ---- from the store ---- */

static enum errc object_measure(void *data, const struct listed_entry *entry, struct error *e)
{
    const struct tree *tree = data;
    tree->batch->expected_bytes += entry->size_bytes;
    return copy_batch_check(tree->batch, e);
}

static enum errc object_download(void *data, const struct listed_entry *entry, struct error *e)
{
    struct tree *tree = data;
    tree->listed_count++;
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
    return copy_batch_walk_check(tree->batch, e);
}

/* From a/ to the top of the bucket, a/a/x would become a/x: it could replace a key that has not left yet, or be listed once more. */
static enum errc target_make(const struct tree *tree, const char *relative, struct object_url *ret, struct error *e)
{
    *ret = *tree->destination;
    if (object_url_append(ret, relative, e) != ERRC_OK) {
        return e->code;
    }
    const bool is_same_bucket = strcmp(ret->bucket, tree->folder->bucket) == 0;
    if (is_same_bucket && slice_starts(slice_str(ret->key), slice_str(tree->folder->key))) {
        return error_set(e, ERRC_CONFLICT, "its new key would be inside the source folder: go through a folder with another name");
    }
    /* In a bucket that trims slashes, /x means x. That could be inside the source folder, or be the new key of another source. */
    const struct copy_options *options = &tree->batch->options;
    if (ret->key[0] == '/' && (is_same_bucket || (options->is_move && !options->keeps_existing))) {
        return error_set(e, ERRC_CONFLICT, "its new key would begin with a slash, which a bucket may drop: give it a name of its own");
    }
    return ERRC_OK;
}

static enum errc object_copy(void *data, const struct listed_entry *entry, struct error *e)
{
    struct tree *tree = data;
    tree->listed_count++;
    const char *relative = entry->key + strlen(tree->folder->key);
    struct object_url source = *tree->folder, target;
    struct error problem = ERROR_INIT;
    if (object_url_append(&source, relative, &problem) == ERRC_OK && target_make(tree, relative, &target, &problem) == ERRC_OK) {
        store_copy_start(tree->batch, &(struct store_copy_order){ &source, &target, .is_listed = true, .listed_bytes = entry->size_bytes });
    } else {
        char *name = mem_format("s3://%s/%s", source.bucket, entry->key);
        copy_batch_fail(tree->batch, name, &problem);
        mem_free(name);
    }
    return copy_batch_walk_check(tree->batch, e);
}

static enum errc objects_walk(struct tree *tree, listing_visit_fn visit, struct error *e)
{
    const struct copy_batch *batch = tree->batch;
    const struct object_url *folder = tree->folder;
    struct object_listing listing = { .url = folder, .scope = LISTING_TREE, .visit = object_measure, .data = tree };
    if (batch->options.shows_progress && object_listing_run(batch->main_session, &listing, e) != ERRC_OK) {
        return e->code;
    }
    listing.visit = visit;
    listing.outlasts_interrupt = batch->options.is_move;
    const enum errc rc = object_listing_run(batch->main_session, &listing, e);
    if (rc == ERRC_OK && tree->listed_count == 0 && folder->key[0] != '\0') {
        return error_set(e, ERRC_NOT_FOUND, "there are no objects under s3://%s/%s%s", folder->bucket, folder->key,
                         object_key_wildcard_hint(folder->key));
    }
    return rc;
}

enum errc tree_copy_download(struct copy_batch *batch, const struct object_url *folder, const char *path, int *root_fd, struct error *e)
{
    return objects_walk(&(struct tree){ .batch = batch, .folder = folder, .path = path, .root_fd = root_fd }, object_download, e);
}

enum errc tree_copy_within(struct copy_batch *batch, const struct object_url *folder, const struct object_url *destination, struct error *e)
{
    return objects_walk(&(struct tree){ .batch = batch, .folder = folder, .destination = destination }, object_copy, e);
}
