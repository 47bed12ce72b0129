#include "features/migration/disks/folder_names.h"

#include "common/base/env.h"
#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "features/migration/disks/disk_key.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#define NAMES_BYTES_MAX  (256u << 20)
#define CACHED_BYTES_MAX (64u << 20) /* apart from the newest folder */
#define CACHED_COUNT     16
#define LARGE_COUNT      2000
#define KEEP_FACTOR      100 /* times as long as the reading took */

struct folder_names {
    atomic_uint references;
    struct enc texts;   /* of each name: is_folder_object, the length, the bytes */
    struct enc offsets; /* uint32_t, into texts */
    struct enc place;   /* the bucket, the path, and which drives were there */
    uint64_t until_ns;
};

struct folder_cache {
    pthread_mutex_t lock;
    pthread_mutex_t reading_lock;          /* one large folder is read at a time, which bounds the memory */
    struct folder_names *of[CACHED_COUNT]; /* the newest first */
};

/* ---- names ---- */

static struct folder_name name_decode(const struct folder_names *names, uint32_t offset)
{
    const uint8_t *at = names->texts.data + offset;
    return (struct folder_name){ .text = slice_of(at + 2, at[1]), .is_folder_object = at[0] != 0 };
}

size_t folder_names_count(const struct folder_names *names)
{
    return names->offsets.len / sizeof(uint32_t);
}

struct folder_name folder_names_at(const struct folder_names *names, size_t index)
{
    uint32_t offset = 0;
    memcpy(&offset, names->offsets.data + index * sizeof(offset), sizeof(offset));
    return name_decode(names, offset);
}

static int name_compare(struct folder_name left, struct folder_name right)
{
    const int order = slice_compare(left.text, right.text);
    return order != 0 ? order : (int)left.is_folder_object - (int)right.is_folder_object;
}

static size_t name_seek(const struct folder_names *names, size_t count, struct folder_name name)
{
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (name_compare(folder_names_at(names, middle), name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

size_t folder_names_seek(const struct folder_names *names, struct slice text)
{
    return name_seek(names, folder_names_count(names), (struct folder_name){ .text = text });
}

static int offset_compare(const void *left, const void *right, void *names)
{
    return name_compare(name_decode(names, *(const uint32_t *)left), name_decode(names, *(const uint32_t *)right));
}

/* The first `sorted_count` names are those of the drives before. */
static void name_add(struct folder_names *names, size_t sorted_count, struct folder_name name)
{
    const size_t index = name_seek(names, sorted_count, name);
    if (index < sorted_count && name_compare(folder_names_at(names, index), name) == 0) {
        return;
    }
    const uint32_t offset = (uint32_t)names->texts.len;
    enc_raw(&names->offsets, &offset, sizeof(offset));
    enc_u8(&names->texts, name.is_folder_object);
    enc_u8(&names->texts, (uint8_t)name.text.len);
    enc_raw(&names->texts, name.text.data, name.text.len);
}

void folder_names_release(struct folder_names *names)
{
    if (names != NULL && atomic_fetch_sub(&names->references, 1) == 1) {
        enc_free(&names->texts);
        enc_free(&names->offsets);
        enc_free(&names->place);
        mem_free(names);
    }
}

/* ---- the cache ---- */

struct folder_cache *folder_cache_create(void)
{
    struct folder_cache *cache = mem_zalloc(sizeof(*cache));
    (void)pthread_mutex_init(&cache->lock, NULL);
    (void)pthread_mutex_init(&cache->reading_lock, NULL);
    return cache;
}

void folder_cache_destroy(struct folder_cache *cache)
{
    FOR_EACH_OF (names, cache->of, CACHED_COUNT) {
        folder_names_release(*names);
    }
    (void)pthread_mutex_destroy(&cache->lock);
    (void)pthread_mutex_destroy(&cache->reading_lock);
    mem_free(cache);
}

static struct folder_names *cache_find(struct folder_cache *cache, struct slice place)
{
    struct folder_names *found = NULL;
    const uint64_t now_ns = env_now_ns(env_real());
    (void)pthread_mutex_lock(&cache->lock);
    FOR_EACH_OF (names, cache->of, CACHED_COUNT) {
        if (*names != NULL && (*names)->until_ns < now_ns) {
            folder_names_release(*names);
            *names = NULL;
        } else if (*names != NULL && found == NULL && slice_equal(enc_slice(&(*names)->place), place)) {
            found = *names;
            atomic_fetch_add(&found->references, 1);
        }
    }
    (void)pthread_mutex_unlock(&cache->lock);
    return found;
}

static void cache_add(struct folder_cache *cache, struct folder_names *added)
{
    size_t kept_bytes = 0;
    atomic_fetch_add(&added->references, 1);
    (void)pthread_mutex_lock(&cache->lock);
    FOR_EACH_OF (place, cache->of, CACHED_COUNT) {
        struct folder_names *older = *place;
        *place = added;
        kept_bytes += older != NULL ? older->texts.len : 0;
        added = kept_bytes <= CACHED_BYTES_MAX ? older : NULL;
        if (added != older) {
            folder_names_release(older);
        }
    }
    (void)pthread_mutex_unlock(&cache->lock);
    folder_names_release(added);
}

/* ---- reading ---- */

struct folder_reading {
    const struct drive_view *view;
    struct slice bucket, path;
    size_t count_max;
    struct folder_names *names;
};

static void entry_add(struct folder_names *names, size_t sorted_count, const struct dirent *entry)
{
    const struct slice text = slice_str(entry->d_name), suffix = slice_str(DISK_KEY_FOLDER_SUFFIX);
    const bool may_be_folder = entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN || entry->d_type == DT_LNK; /* a link is reported */
    if (!may_be_folder || slice_equal_str(text, ".") || slice_equal_str(text, "..")) {
        return;
    }
    name_add(names, sorted_count, (struct folder_name){ .text = text });
    if (text.len > suffix.len && slice_equal(slice_skip(text, text.len - suffix.len), suffix)) {
        name_add(names, sorted_count, (struct folder_name){ .text = slice_of(text.data, text.len - suffix.len), .is_folder_object = true });
    }
}

static enum errc entries_add(const struct folder_reading *reading, DIR *folder, size_t sorted_count)
{
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(folder);
        if (entry == NULL) {
            return errno == 0 ? ERRC_OK : ERRC_IO;
        }
        entry_add(reading->names, sorted_count, entry);
        if (folder_names_count(reading->names) > reading->count_max || reading->names->texts.len > NAMES_BYTES_MAX) {
            return ERRC_LIMIT;
        }
    }
}

static enum errc drive_read(const struct folder_reading *reading, unsigned drive)
{
    int fd = -1;
    enum errc rc = drive_file_open(reading->view, drive, reading->bucket, reading->path, true, &fd);
    if (rc == ERRC_IO) {
        return ERRC_DENIED;
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_NOT_FOUND ? ERRC_OK : rc;
    }
    DIR *folder = fdopendir(fd);
    if (folder == NULL) {
        (void)close(fd);
        return ERRC_IO;
    }
    struct folder_names *names = reading->names;
    const size_t sorted_count = folder_names_count(names);
    rc = entries_add(reading, folder, sorted_count);
    (void)closedir(folder);
    if (rc != ERRC_LIMIT && folder_names_count(names) > sorted_count) {
        qsort_r(names->offsets.data, folder_names_count(names), sizeof(uint32_t), offset_compare, names);
    }
    return rc;
}

/* *ret_is_whole: every drive of the view has been read to the end. */
static enum errc drives_read(const struct folder_reading *reading, bool *ret_is_whole)
{
    const struct minio_drives *drives = reading->view->drives;
    enc_reset(&reading->names->texts);
    enc_reset(&reading->names->offsets);
    *ret_is_whole = true;
    FOR_EACH_OF (set, drives->sets, drives->set_count) {
        unsigned unknown_count = 0, closed_count = 0;
        for (unsigned drive = set->first; drive < set->first + set->count; drive++) {
            const enum errc rc = drive_read(reading, drive);
            if (rc == ERRC_LIMIT) {
                return rc;
            }
            unknown_count += rc != ERRC_OK;
            closed_count += rc == ERRC_DENIED;
            *ret_is_whole &= rc == ERRC_OK || rc == ERRC_UNAVAILABLE;
        }
        if (2 * unknown_count > set->count) {
            return closed_count == unknown_count ? ERRC_DENIED : ERRC_UNAVAILABLE;
        }
    }
    return ERRC_OK;
}

static enum errc large_read(struct folder_reading *reading)
{
    struct folder_cache *cache = reading->view->drives->folders;
    enum errc rc = ERRC_OK;
    (void)pthread_mutex_lock(&cache->reading_lock);
    struct folder_names *cached = cache_find(cache, enc_slice(&reading->names->place));
    if (cached != NULL) {
        folder_names_release(reading->names);
        reading->names = cached;
    } else {
        bool is_whole = false;
        const uint64_t began_ns = env_now_ns(env_real());
        reading->count_max = SIZE_MAX;
        rc = drives_read(reading, &is_whole);
        reading->names->until_ns = began_ns + KEEP_FACTOR * (env_now_ns(env_real()) - began_ns);
        if (rc == ERRC_OK && is_whole) {
            cache_add(cache, reading->names);
        }
    }
    (void)pthread_mutex_unlock(&cache->reading_lock);
    return rc;
}

enum errc folder_names_read(const struct drive_view *view, struct slice bucket, struct slice path, struct folder_names **ret,
                            struct error *e)
{
    struct folder_reading reading = { view, bucket, path, LARGE_COUNT, mem_zalloc(sizeof(*reading.names)) };
    atomic_store(&reading.names->references, 1);
    enc_bytes(&reading.names->place, bucket);
    enc_bytes(&reading.names->place, path);
    FOR_EACH_OF (drive, view->of, view->drives->drive_count) {
        enc_u8(&reading.names->place, drive->root >= 0);
    }
    *ret = cache_find(view->drives->folders, enc_slice(&reading.names->place));
    if (*ret != NULL) {
        folder_names_release(reading.names);
        return ERRC_OK;
    }
    bool is_whole = false;
    enum errc rc = drives_read(&reading, &is_whole);
    if (rc == ERRC_LIMIT) {
        rc = large_read(&reading);
    }
    if (rc == ERRC_OK) {
        *ret = reading.names;
        return ERRC_OK;
    }
    folder_names_release(reading.names);
    return error_set(e, rc, "the folder '%.*s/%.*s' %s", (int)bucket.len, (const char *)bucket.data, (int)path.len,
                     path.len > 0 ? (const char *)path.data : "",
                     rc == ERRC_LIMIT ? "has too many entries" : "is a link, or is missing or unreadable on too many of MinIO's drives");
}
