#include "server/datadir/machine_file.h"

#include "common/base/mem.h"
#include "common/secrets/sealed_credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_FORMAT         1
#define CHECKSUM_LINE_BYTES 32

static bool is_id(const char *text)
{
    uint8_t bytes[ID_BYTES];
    return id_from_hex(text, strlen(text), bytes);
}

enum errc machine_file_parse(const char *text, const char *name, json_t **ret_record, struct error *e)
{
    const enum errc rc = text_file_check(text, name, FILE_FORMAT, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    size_t len = 0;
    const char *value = text_file_value(text, "record", 0, &len);
    json_auto_t *record = value != NULL ? json_loadb(value, len, 0, NULL) : NULL;
    const char *cluster = "", *machine = "", *machine_name = "";
    json_int_t serial = 0;
    const bool is_complete =
        json_unpack(record, "{s:s,s:s,s:s,s:I}", "cluster", &cluster, "machine", &machine, "name", &machine_name, "serial", &serial) == 0;
    if (!is_complete || !is_id(cluster) || !is_id(machine) || serial < 1 || serial > INT64_MAX / 2) {
        return error_set(e, ERRC_CORRUPT, "'%s' is damaged", name);
    }
    *ret_record = json_incref(record);
    return ERRC_OK;
}

enum errc machine_file_read(struct env *env, const char *dir, json_t **ret_record, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX + 1];
    char *path = mem_format("%s/" MACHINE_FILE_NAME, dir);
    enum errc rc = text_file_read_unchecked(env, path, text, e);
    if (rc == ERRC_OK) {
        rc = machine_file_parse(text, path, ret_record, e);
    }
    mem_free(path);
    return rc;
}

enum errc machine_file_write(struct env *env, const char *dir, const json_t *record, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX];
    char *value = json_dumps(record, JSON_COMPACT);
    const int len = value != NULL ? snprintf(text, sizeof(text), MACHINE_FILE_HEAD "\nformat=%d\nrecord=%s\n", FILE_FORMAT, value) : -1;
    free(value);
    if (len < 0 || len > TEXT_FILE_BYTES_MAX - CHECKSUM_LINE_BYTES) {
        return error_set(e, ERRC_LIMIT, "'%s/" MACHINE_FILE_NAME "' would be too long: use shorter paths", dir);
    }
    return secret_file_replace(env, dir, MACHINE_FILE_NAME, slice_of(text, text_file_seal(text, (size_t)len)), e);
}
