#include "features/migration/disks/disk_listing.h"

#include "common/base/for_each.h"
#include "features/migration/disks/disk_object.h"
#include "features/migration/disks/key_removal.h"
#include "features/migration/disks/key_walk.h"
#include "features/remote/remote_answer.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define BUCKET_BYTES_MIN  3
#define BUCKET_BYTES_MOST 63
#define NS_PER_MS         1000000
#define UNKNOWN_MTIME_MS  1000

/* ---- buckets ---- */

/* It excludes MinIO's and Cairn's own folders, and those of file systems and storage appliances. */
static bool may_be_bucket(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        const bool is_inner = i > 0 && i + 1 < name.len;
        if (isalnum(name.data[i]) == 0 && (!is_inner || name.data[i] == '\0' || strchr(".-_:", name.data[i]) == NULL)) {
            return false;
        }
    }
    return name.len >= BUCKET_BYTES_MIN && name.len <= BUCKET_BYTES_MOST;
}

enum errc disk_bucket_find(const struct drive_view *view, struct slice bucket, struct error *e)
{
    char name[BUCKET_BYTES_MOST + 1];
    bool is_in_doubt = false;
    (void)snprintf(name, sizeof(name), "%.*s", (int)bucket.len, bucket.len > 0 ? (const char *)bucket.data : "");
    FOR_EACH_OF (set, view->drives->sets, may_be_bucket(bucket) ? view->drives->set_count : 0) {
        unsigned found_count = 0, unknown_count = 0;
        FOR_EACH_OF (drive, view->of + set->first, set->count) {
            struct stat stat;
            if (drive->root >= 0 && fstatat(drive->root, name, &stat, AT_SYMLINK_NOFOLLOW) == 0) {
                found_count += !S_ISREG(stat.st_mode); /* a link is no empty bucket: reading it fails */
            } else {
                unknown_count += drive->root < 0 || drive->is_healing || errno != ENOENT;
            }
        }
        if (2 * found_count >= set->count) {
            return ERRC_OK;
        }
        is_in_doubt |= found_count > 0 ? 2 * (found_count + unknown_count) >= set->count : 2 * unknown_count > set->count;
    }
    if (is_in_doubt) {
        return error_set(e, ERRC_UNAVAILABLE, "whether the bucket '%s' exists depends on drives of MinIO that are missing: mount them",
                         name);
    }
    return error_set(e, ERRC_NOT_FOUND, "MinIO's drives have no bucket '%s'", name);
}

static bool root_names_add(int root, json_t *names)
{
    const int fd = root >= 0 ? openat(root, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    if (folder == NULL) {
        (void)close(fd);
        return false;
    }
    const struct dirent *entry = NULL;
    for (errno = 0; (entry = readdir(folder)) != NULL; errno = 0) {
        if (may_be_bucket(slice_str(entry->d_name))) {
            (void)json_object_set_new(names, entry->d_name, json_true());
        }
    }
    const bool is_whole = errno == 0;
    (void)closedir(folder);
    return is_whole;
}

enum errc disk_buckets_list(const struct drive_view *view, json_t *names, struct error *e)
{
    json_auto_t *candidates = json_object();
    FOR_EACH_OF (set, view->drives->sets, view->drives->set_count) {
        unsigned unknown_count = 0;
        FOR_EACH_OF (drive, view->of + set->first, set->count) {
            unknown_count += !root_names_add(drive->root, candidates) || drive->is_healing;
        }
        if (2 * unknown_count > set->count) {
            return error_set(e, ERRC_UNAVAILABLE, "%u of the %u drives of a set of MinIO are missing: mount them", unknown_count,
                             set->count);
        }
    }
    for (void *member = json_object_iter(candidates); member != NULL; member = json_object_iter_next(candidates, member)) {
        struct error cause = ERROR_INIT;
        const enum errc rc = disk_bucket_find(view, slice_str(json_object_iter_key(member)), &cause);
        if (rc == ERRC_UNAVAILABLE) {
            return error_set(e, rc, "%s", cause.text);
        }
        if (rc == ERRC_OK) {
            (void)json_array_append_new(names, json_string(json_object_iter_key(member)));
        }
    }
    return ERRC_OK;
}

/* ---- pages ---- */

struct page_writer {
    const struct remote_listing *listing;
    bool is_job;
    uint32_t limit;
    struct arena *arena;
    struct remote_page *page;
};

static enum errc entry_add(struct key_walk *walk, struct remote_entry entry, struct error *e)
{
    struct page_writer *writer = walk->data;
    struct remote_page *page = writer->page;
    if (page->count == writer->limit) {
        page->is_truncated = walk->has_enough = true;
        page->next_key = page->entries[page->count - 1].key;
        page->next_version = page->entries[page->count - 1].version_id;
        return ERRC_OK;
    }
    entry.version_id = writer->listing->versions ? entry.version_id : SLICE_EMPTY;
    if (!remote_answer_keep(writer->arena, &entry.key) || !remote_entry_keep(writer->arena, &entry)) {
        return error_set(e, ERRC_LIMIT, "the listing is too large");
    }
    page->entries[page->count++] = entry;
    if (entry.is_prefix) {
        walk->skipped = entry.key;
    }
    return ERRC_OK;
}

static enum errc version_add(struct key_walk *walk, const struct disk_key *key, size_t index, struct error *e)
{
    const struct xl_version *version = &key->versions[index].version;
    char id[XL_UUID_TEXT_BYTES];
    struct disk_object object = { .size = 0 };
    struct slice storage_class;
    if (!version->is_marker) {
        disk_object_open(&object, walk->view, key, &key->versions[index]);
    }
    (void)xl_metadata_find(version->user, "x-amz-storage-class", &storage_class);
    const struct remote_entry entry = { .key = key->name,
                                        .is_marker = version->is_marker,
                                        .is_latest = index == 0,
                                        .version_id = slice_str(xl_uuid_text(version->id, id)),
                                        .mtime_ms = version->mtime_ns / NS_PER_MS,
                                        .size = object.size,
                                        .etag = slice_str(object.etag),
                                        .storage_class = remote_answer_class(storage_class) };
    const enum errc rc = entry_add(walk, entry, e);
    disk_object_end(&object);
    return rc;
}

/* The versions of the marker's key that an earlier page has had. If that version is gone, none is left out. */
static size_t listed_count(const struct remote_listing *listing, const struct disk_key *key)
{
    char id[XL_UUID_TEXT_BYTES];
    for (size_t i = 0; i < key->version_count && slice_equal(key->name, listing->after_key); i++) {
        if (slice_equal_str(listing->after_version, xl_uuid_text(key->versions[i].version.id, id))) {
            return i + 1;
        }
    }
    return 0;
}

static struct slice common_prefix_of(const struct remote_listing *listing, struct slice name)
{
    const struct slice rest = slice_skip(name, listing->prefix.len), delimiter = listing->delimiter;
    const uint8_t *at = delimiter.len > 0 && rest.len > 0 ? memmem(rest.data, rest.len, delimiter.data, delimiter.len) : NULL;
    return at != NULL ? slice_of(name.data, (size_t)(at - name.data) + delimiter.len) : SLICE_EMPTY;
}

static enum errc on_name(struct key_walk *walk, struct slice name, struct error *e)
{
    const struct page_writer *writer = walk->data;
    const struct remote_listing *listing = writer->listing;
    const struct slice common_prefix = common_prefix_of(listing, name);
    const bool is_at_marker = slice_equal(name, listing->after_key);
    if (common_prefix.len > 0 && slice_starts(listing->after_key, common_prefix)) {
        walk->skipped = slice_of(listing->after_key.data, common_prefix.len);
        return ERRC_OK;
    }
    if (is_at_marker && (!listing->versions || listing->after_version.len == 0)) {
        return ERRC_OK;
    }
    DISK_KEY(key);
    struct error cause = ERROR_INIT;
    enum errc rc = disk_key_read(walk->view, walk->bucket, name, NULL, &key, &cause);
    if (rc == ERRC_OK && key.has_marker && writer->is_job && key_removal_run(walk->view, &key, &cause) != ERRC_OK) {
        return ERRC_OK; /* a crash has interrupted its freeing, and the next job tries again */
    }
    if (rc == ERRC_UNAVAILABLE && !writer->is_job) {
        return error_set(e, rc, "a key cannot be listed, because %s", cause.text);
    }
    if (rc == ERRC_OK && (key.version_count == 0 || (!listing->versions && key.versions[0].version.is_marker))) {
        return ERRC_OK;
    }
    if (common_prefix.len > 0) {
        return entry_add(walk, (struct remote_entry){ .key = common_prefix, .is_prefix = true }, e);
    }
    if (rc != ERRC_OK) {
        const char *doubt = rc == ERRC_UNAVAILABLE ? "its versions depend on drives of MinIO that are missing: mount them"
                                                   : "its versions cannot be read from MinIO's drives: read them with MinIO";
        const struct remote_entry unread = {
            .key = name, .is_latest = true, .version_id = slice_str("null"), .mtime_ms = UNKNOWN_MTIME_MS, .doubt = doubt
        };
        return is_at_marker ? ERRC_OK : entry_add(walk, unread, e);
    }
    const size_t end = listing->versions ? key.version_count : 1;
    for (size_t i = listed_count(listing, &key); i < end && rc == ERRC_OK && !walk->has_enough; i++) {
        rc = version_add(walk, &key, i, e);
    }
    return rc;
}

enum errc disk_listing_read(const struct drive_view *view, const struct remote_listing *listing, bool is_job, struct arena *arena,
                            struct remote_page *ret, struct error *e)
{
    const bool has_limit = listing->limit > 0 && listing->limit < REMOTE_PAGE_ROWS_MAX;
    struct page_writer writer = { listing, is_job, has_limit ? listing->limit : REMOTE_PAGE_ROWS_MAX, arena, ret };
    struct key_walk walk = { .view = view,
                             .bucket = listing->bucket,
                             .prefix = listing->prefix,
                             .first = listing->after_key,
                             .visit = on_name,
                             .data = &writer,
                             .passes_closed_folders = true };
    struct error cause = ERROR_INIT;
    *ret = (struct remote_page){ .entries = arena_alloc(arena, writer.limit * sizeof(*ret->entries)) };
    if (ret->entries == NULL) {
        return error_set(e, ERRC_LIMIT, "the listing is too large");
    }
    if (disk_bucket_find(view, listing->bucket, &cause) != ERRC_OK) {
        return error_set(e, ERRC_UNAVAILABLE, "%s", cause.text);
    }
    const enum errc rc = key_walk_run(&walk, &cause);
    return rc == ERRC_OK ? rc : error_set(e, rc == ERRC_DENIED ? ERRC_UNAVAILABLE : rc, "%s", cause.text);
}
