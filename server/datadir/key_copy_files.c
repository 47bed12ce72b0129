#include "server/datadir/key_copy_files.h"

#include "common/base/bytes.h"
#include "common/base/crc32c.h"
#include "common/base/env_replace.h"
#include "common/base/hex.h"
#include "common/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define FOLDER         "key-copies"
#define FILE_VERSION   1
#define FRAME_BYTES    5 /* version and checksum */
#define FILE_BYTES_MAX (KEY_COPY_RECORD_BYTES_MAX + 256)
#define PAGE_BYTES     (1u << 20)

/* The record's name in hex, which sorts as the name does. */
struct file_name {
    char text[2 * KEY_COPY_NAME_BYTES_MAX + 1];
};

struct listing {
    struct file_name after;
    struct file_name *names;
    size_t count;
};

static struct file_name file_name_of(struct slice record_name)
{
    struct file_name name = { "" };
    hex_encode(record_name.data, record_name.len, name.text);
    return name;
}

/* `buffer` has FILE_BYTES_MAX bytes, and the copy borrows them. Returns how many it uses; 0: absent or damaged. */
static size_t file_read(struct env *env, const char *folder, const struct file_name *name, uint8_t *buffer, struct key_copy *ret_copy)
{
    struct env_file *file = NULL;
    size_t len = 0;
    char *path = mem_format("%s/%s", folder, name->text);
    enum errc rc = env->vt->open(env, path, ENV_OPEN_READ, &file, NULL);
    mem_free(path);
    if (rc != ERRC_OK) {
        return 0;
    }
    rc = env->vt->pread(env, file, buffer, FILE_BYTES_MAX, 0, &len, NULL);
    env->vt->close(env, file);
    bool is_whole = rc == ERRC_OK && len > FRAME_BYTES && buffer[0] == FILE_VERSION &&
                    load_le32(buffer + len - 4) == crc32c(buffer, len - 4) &&
                    key_copy_decode(slice_of(buffer + 1, len - FRAME_BYTES), ret_copy) == ERRC_OK &&
                    strcmp(file_name_of(ret_copy->name).text, name->text) == 0;
    return is_whole ? len : 0;
}

static enum errc file_write(struct env *env, const char *dir, const char *folder, const struct key_copy *copy, struct error *e)
{
    enum errc rc = env->vt->mkdir(env, folder, NULL);
    if (rc != ERRC_OK && rc != ERRC_EXISTS) {
        return error_set(e, rc, "'%s' cannot be created: %s", folder, errc_text(rc));
    }
    struct enc bytes = ENC_INIT;
    enc_u8(&bytes, FILE_VERSION);
    key_copy_encode(&bytes, copy);
    enc_u32(&bytes, crc32c(bytes.data, bytes.len));
    rc = env->vt->fsync_dir(env, dir, e);
    rc = rc == ERRC_OK ? env_file_replace(env, folder, file_name_of(copy->name).text, enc_slice(&bytes), e) : rc;
    enc_free(&bytes);
    return rc;
}

enum errc key_copy_files_put(struct env *env, const char *dir, const struct key_copy *copy, struct error *e)
{
    const struct file_name name = file_name_of(copy->name);
    char *folder = mem_format("%s/" FOLDER, dir);
    uint8_t *buffer = mem_alloc(FILE_BYTES_MAX);
    struct key_copy stored = { .revision = 0 };
    bool is_stale = file_read(env, folder, &name, buffer, &stored) > 0 && stored.revision > copy->revision;
    enum errc rc = is_stale ? ERRC_OK : file_write(env, dir, folder, copy, e);
    mem_free(buffer);
    mem_free(folder);
    return rc;
}

static void on_name(void *data, const char *name)
{
    struct listing *listing = data;
    if (strlen(name) < sizeof(listing->after.text) && strcmp(name, listing->after.text) > 0) {
        listing->names = mem_realloc(listing->names, (listing->count + 1) * sizeof(*listing->names));
        memcpy(listing->names[listing->count++].text, name, strlen(name) + 1);
    }
}

static int name_order(const void *left, const void *right)
{
    return strcmp(left, right);
}

enum errc key_copy_files_list(struct env *env, const char *dir, struct slice after, struct enc *ret_page, struct error *e)
{
    struct listing listing = { .after = file_name_of(after) };
    struct key_copy_page page = { .count = 0 };
    char *folder = mem_format("%s/" FOLDER, dir);
    uint8_t *buffer = mem_alloc(PAGE_BYTES + FILE_BYTES_MAX);
    enum errc rc = env->vt->list(env, folder, on_name, &listing, NULL);
    if (listing.count > 0) {
        qsort(listing.names, listing.count, sizeof(*listing.names), name_order);
    }
    for (size_t i = 0, used = 0; i < listing.count && page.count < KEY_COPY_PAGE_MAX && used < PAGE_BYTES; i++) {
        size_t len = file_read(env, folder, &listing.names[i], buffer + used, &page.copies[page.count]);
        page.count += len > 0 ? 1 : 0;
        used += len;
    }
    key_copy_page_encode(ret_page, &page);
    rc = rc == ERRC_OK || rc == ERRC_NOT_FOUND ? ERRC_OK : error_set(e, rc, "'%s' cannot be listed: %s", folder, errc_text(rc));
    mem_free(listing.names);
    mem_free(buffer);
    mem_free(folder);
    return rc;
}
