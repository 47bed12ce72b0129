#include "features/migration/disks/disk_key.h"

#include "features/migration/disks/message_pack.h"

#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define ARENA_BYTES        (256u << 20) /* for the metadata of one key from all drives */
#define HEAD_BYTES         16
#define INLINE_LAYOUT      1
#define INLINE_ENTRY_BYTES 64 /* a name, and the heads of it and its data */
#define PATH_BYTES         (DISK_KEY_BYTES_MAX + 128)

static enum errc file_open(const struct drive_view *view, const struct disk_key *key, unsigned drive, const char *name, int *ret_fd)
{
    char path[PATH_BYTES];
    const int len = snprintf(path, sizeof(path), "%.*s/%s", (int)key->folder.len, (const char *)key->folder.data, name);
    return drive_file_open(view, drive, key->bucket, slice_of(path, (size_t)len), false, ret_fd);
}

static enum errc lengths_read(int fd, uint64_t *ret_file_bytes, size_t *ret_meta_bytes, struct error *e)
{
    uint8_t head[HEAD_BYTES];
    struct stat stat;
    if (fstat(fd, &stat) != 0 || !drive_file_read(fd, 0, head, sizeof(head))) {
        return error_set(e, ERRC_CORRUPT, "its file " XL_META_NAME " cannot be read");
    }
    *ret_file_bytes = (uint64_t)stat.st_size;
    return xl_meta_length(slice_of(head, sizeof(head)), *ret_file_bytes, ret_meta_bytes, e);
}

/* ---- versions ---- */

struct key_reading {
    const struct drive_view *view;
    struct disk_key *key;
    const uint8_t *only_id;
    struct enc versions, votes;
    struct error flaw; /* of a drive that is there, but cannot tell */
};

static enum errc meta_read(struct key_reading *reading, int fd, struct error *e)
{
    uint64_t file_bytes = 0;
    size_t meta_bytes = 0;
    const enum errc rc = lengths_read(fd, &file_bytes, &meta_bytes, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    uint8_t *meta = arena_alloc(&reading->key->arena, meta_bytes);
    if (meta == NULL) {
        return error_set(e, ERRC_LIMIT, "its metadata on all drives is larger than %u MiB", ARENA_BYTES >> 20);
    }
    if (!drive_file_read(fd, 0, meta, meta_bytes)) {
        return error_set(e, ERRC_CORRUPT, "its file " XL_META_NAME " cannot be read");
    }
    return xl_meta_parse(slice_of(meta, meta_bytes), reading->only_id, &reading->versions, e);
}

static enum errc drive_read(struct key_reading *reading, unsigned drive, struct error *e)
{
    int fd = -1;
    enum errc rc = file_open(reading->view, reading->key, drive, XL_META_NAME, &fd);
    if (rc != ERRC_OK && atomic_load(&reading->view->drives->is_being_freed) &&
        file_open(reading->view, reading->key, drive, DISK_KEY_FREED_NAME, &fd) == ERRC_OK) {
        (void)close(fd);
        reading->key->has_marker = true;
        return ERRC_OK;
    }
    if (rc == ERRC_NOT_FOUND) {
        rc = file_open(reading->view, reading->key, drive, "xl.json", &fd); /* of releases before June 2020 */
        if (rc != ERRC_OK) {
            return ERRC_OK;
        }
        (void)close(fd);
        return error_set(e, ERRC_FORMAT, "it has a format that Cairn does not know");
    }
    if (rc != ERRC_OK) {
        return rc == ERRC_IO ? error_set(e, ERRC_CORRUPT, "its file " XL_META_NAME " cannot be opened, or is behind a link") : rc;
    }
    rc = meta_read(reading, fd, e);
    (void)close(fd);
    return rc;
}

/* False: the drive cannot tell. */
static bool votes_add(struct key_reading *reading, unsigned drive)
{
    struct error flaw = ERROR_INIT;
    enc_reset(&reading->versions);
    if (drive_read(reading, drive, &flaw) != ERRC_OK) {
        if (flaw.code != ERRC_OK) {
            reading->flaw = flaw;
        }
        return false;
    }
    for (size_t at = 0; at < reading->versions.len; at += sizeof(struct xl_version)) {
        struct version_vote vote = { .drive = drive };
        memcpy(&vote.version, reading->versions.data + at, sizeof(vote.version));
        vote.signature = xl_version_signature(&vote.version);
        enc_raw(&reading->votes, &vote, sizeof(vote));
    }
    return true;
}

static enum errc set_read(struct key_reading *reading, const struct minio_set *set, struct error *e)
{
    struct set_votes votes = { .drive_count = set->count };
    bool lacks_drive = false;
    enc_reset(&reading->votes);
    error_clear(&reading->flaw);
    for (unsigned drive = set->first; drive < set->first + set->count; drive++) {
        votes.unknown_count += !votes_add(reading, drive);
        lacks_drive |= reading->view->of[drive].root < 0;
    }
    votes.votes = (void *)reading->votes.data;
    votes.vote_count = reading->votes.len / sizeof(*votes.votes);
    if (reading->key->has_marker || version_quorum_judge(&votes, &reading->key->agreed)) {
        return ERRC_OK;
    }
    if (lacks_drive && reading->flaw.code != ERRC_FORMAT) {
        return error_set(e, ERRC_UNAVAILABLE, "it depends on drives of MinIO that are missing: mount them");
    }
    if (reading->flaw.code != ERRC_OK) {
        return error_set(e, reading->flaw.code, "%s", reading->flaw.text);
    }
    return error_set(e, ERRC_CORRUPT, "too few of MinIO's drives agree on it");
}

static bool ends_with(struct slice text, const char *end)
{
    return text.len >= strlen(end) && slice_equal_str(slice_skip(text, text.len - strlen(end)), end);
}

/* Which set has a key depends on a hash, but asking all of them also covers pools. */
enum errc disk_key_read(const struct drive_view *view, struct slice bucket, struct slice name, const uint8_t *only_id, struct disk_key *ret,
                        struct error *e)
{
    *ret = (struct disk_key){ .version_count = 0 };
    arena_init(&ret->arena, ARENA_BYTES);
    if (name.len == 0 || name.len > DISK_KEY_BYTES_MAX || memchr(name.data, '\0', name.len) != NULL ||
        ends_with(name, DISK_KEY_FOLDER_SUFFIX)) {
        return ERRC_OK;
    }
    ret->bucket = arena_copy(&ret->arena, bucket);
    ret->folder = ret->name = arena_copy(&ret->arena, name);
    if (ends_with(name, "/")) {
        ret->folder = slice_str(arena_format(&ret->arena, "%.*s" DISK_KEY_FOLDER_SUFFIX, (int)name.len - 1, (const char *)name.data));
    }
    struct key_reading reading = { .view = view, .key = ret, .only_id = only_id };
    enum errc rc = ERRC_OK;
    for (unsigned i = 0; i < view->drives->set_count && rc == ERRC_OK; i++) {
        rc = set_read(&reading, &view->drives->sets[i], e);
    }
    enc_free(&reading.versions);
    enc_free(&reading.votes);
    if (rc == ERRC_OK && !ret->has_marker) {
        ret->versions = (const void *)ret->agreed.data;
        ret->version_count = version_quorum_order((void *)ret->agreed.data, ret->agreed.len / sizeof(*ret->versions));
    }
    return rc;
}

void disk_key_end(struct disk_key *key)
{
    arena_done(&key->arena);
    enc_free(&key->agreed);
    *key = (struct disk_key){ .version_count = 0 };
}

/* ---- shards ---- */

/* Moves from entry to entry, because the data of all versions together can be large. */
static bool inline_find(int fd, const struct xl_version *version, uint64_t *ret_offset)
{
    char id[XL_UUID_TEXT_BYTES];
    uint8_t bytes[INLINE_ENTRY_BYTES];
    uint64_t file_bytes = 0;
    size_t meta_bytes = 0;
    if (lengths_read(fd, &file_bytes, &meta_bytes, NULL) != ERRC_OK) {
        return false;
    }
    for (uint64_t at = meta_bytes; at < file_bytes;) {
        struct dec input = dec_of(slice_of(bytes, MIN(sizeof(bytes), file_bytes - at)));
        if (!drive_file_read(fd, at, bytes, input.len) || (at == meta_bytes && dec_u8(&input) != INLINE_LAYOUT)) {
            return false;
        }
        if (at == meta_bytes) {
            (void)message_pack_map_head(&input);
        }
        const struct slice name = message_pack_bytes(&input);
        const uint32_t data_bytes = message_pack_bytes_head(&input);
        if (input.failed) {
            return false;
        }
        if (slice_equal_str(name, xl_uuid_text(version->id, id))) {
            *ret_offset = at + input.at;
            return true;
        }
        at += input.at + data_bytes;
    }
    return false;
}

bool disk_key_shard_open(const struct drive_view *view, const struct disk_key *key, const struct xl_version *version, unsigned drive,
                         uint32_t part_number, int *ret_fd, uint64_t *ret_offset)
{
    char name[XL_UUID_TEXT_BYTES + 16], room[XL_UUID_TEXT_BYTES];
    struct slice unused;
    (void)snprintf(name, sizeof(name), "%s/part.%u", xl_uuid_text(version->data_dir, room), part_number);
    *ret_offset = 0;
    /* Old releases inlined data without this flag. */
    if (!xl_metadata_find(version->system, "x-minio-internal-inline-data", &unused) &&
        file_open(view, key, drive, name, ret_fd) == ERRC_OK) {
        return true;
    }
    if (version->part_count != 1 || (file_open(view, key, drive, XL_META_NAME, ret_fd) != ERRC_OK &&
                                     file_open(view, key, drive, DISK_KEY_FREED_NAME, ret_fd) != ERRC_OK)) {
        return false;
    }
    if (inline_find(*ret_fd, version, ret_offset)) {
        return true;
    }
    (void)close(*ret_fd);
    return false;
}
