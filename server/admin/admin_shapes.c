#include "server/admin/admin_shapes.h"

#include "common/base/digest.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "server/admin/admin_routes.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WORD_BYTES_MAX  32 /* no value of an enumeration is longer */
#define NAME_HASH_BYTES 12
#define READ_STEP_BYTES (16u << 10) /* coarse, so that equal responses share a file */

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth. */
static void values_blank(json_t *json, const char *name)
{
    if (json_is_integer(json)) {
        (void)json_integer_set(json, 0);
    } else if (json_is_real(json)) {
        (void)json_real_set(json, 0.5);
    } else if (json_is_string(json) && (json_string_length(json) > WORD_BYTES_MAX || strcmp(name, "secret_key") == 0)) {
        (void)json_string_set(json, "...");
    }
    for (size_t i = 0; i < json_array_size(json); i++) {
        values_blank(json_array_get(json, i), name);
    }
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        values_blank(json_object_iter_value(at), json_object_iter_key(at));
    }
}

/* The file is named after its content, so a test that polls a route leaves few files. */
static void shape_write(const char *folder, const char *text)
{
    uint8_t hash[SHA256_BYTES];
    char name[2 * NAME_HASH_BYTES + 1];
    sha256_once(text, strlen(text), hash);
    hex_encode(hash, NAME_HASH_BYTES, name);
    char *path = mem_format("%s/%s.json", folder, name);
    const int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file >= 0) {
        if (write(file, text, strlen(text)) != (ssize_t)strlen(text)) {
            (void)unlink(path);
        }
        (void)close(file);
    }
    mem_free(path);
}

void admin_shapes_record(const struct admin_route *route, const struct admin_answer *answer, uint64_t admin_thread_bytes)
{
    const char *folder = secure_getenv("RECORD_ADMIN_SHAPES");
    if (folder == NULL || folder[0] == '\0' || admin_route_is_nodes(route)) {
        return;
    }
    json_t *body = answer->is_binary ? NULL : json_loads(answer->text, JSON_ALLOW_NUL, NULL);
    values_blank(body, "");
    json_auto_t *record = json_pack("{s:s,s:s,s:s,s:i,s:o?,s:I}", "version", CAIRN_VERSION, "method", route->method, "path", route->path,
                                    "status", (int)answer->status, "body", body, "admin_thread_bytes",
                                    (json_int_t)(admin_thread_bytes - admin_thread_bytes % READ_STEP_BYTES));
    char *text = json_dumps(record, JSON_COMPACT);
    if (text != NULL) {
        shape_write(folder, text);
    }
    free(text);
}
