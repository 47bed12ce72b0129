#include "server/datadir/machine_file.h"

#include "common/base/crc32c.h"
#include "common/base/for_each.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/base/storage_class.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_FORMAT         1
#define CHECKSUM_LINE_BYTES 32
#define CHECKSUM_TEXT_BYTES 9

static const char *const founding_names[] = { [FOUNDING_NONE] = "", [FOUNDING_FROM_EMPTY] = "empty", [FOUNDING_FROM_SERVER] = "single" };

/* ---- places ---- */

const struct machine_place *machine_record_place(const struct machine_record *record, const char *path)
{
    const uint32_t checksum = crc32c(path, strlen(path));
    FOR_EACH_OF (place, record->places, record->place_count) {
        if (place->path == checksum) {
            return place;
        }
    }
    return NULL;
}

void machine_record_place_set(struct machine_record *record, const char *path, uint32_t place)
{
    const struct machine_place *known = machine_record_place(record, path);
    if (known != NULL) {
        record->places[known - record->places].place = place;
        return;
    }
    if (record->place_count == MACHINE_PLACES_MAX) {
        memmove(record->places, record->places + 1, --record->place_count * sizeof(record->places[0]));
    }
    record->places[record->place_count++] = (struct machine_place){ crc32c(path, strlen(path)), place };
}

/* ---- parsing ---- */

static bool text_take(const char *text, char *ret_text, size_t capacity)
{
    return (size_t)snprintf(ret_text, capacity, "%s", text) < capacity;
}

static bool hex_take(const char *text, uint8_t *ret_bytes, size_t count)
{
    return text != NULL && strlen(text) == 2 * count && hex_decode(text, 2 * count, ret_bytes);
}

static bool checksum_take(const char *text, uint32_t *ret)
{
    uint8_t unused[sizeof(*ret)];
    if (!hex_take(text, unused, sizeof(unused))) {
        return false;
    }
    *ret = (uint32_t)strtoul(text, NULL, 16);
    return true;
}

static bool identity_parse(json_t *json, struct machine_record *record)
{
    const char *cluster = "", *machine = "", *name = "", *zone = "";
    json_int_t serial = 0, epoch = 0;
    int is_witness = 0;
    if (json_unpack(json, "{s:s,s:s,s:s,s:I,s?s,s?I,s?b}", "cluster", &cluster, "machine", &machine, "name", &name, "serial", &serial,
                    "zone", &zone, "epoch", &epoch, "witness", &is_witness) != 0) {
        return false;
    }
    record->is_witness = is_witness;
    record->serial = (uint64_t)serial;
    record->epoch = (uint64_t)epoch;
    return hex_take(cluster, record->cluster.bytes, ID_BYTES) && hex_take(machine, record->machine.bytes, ID_BYTES) &&
           machine_record_exists(record) && text_take(name, record->name, sizeof(record->name)) &&
           text_take(zone, record->zone, sizeof(record->zone)) && serial >= 1 && serial <= INT64_MAX / 2 && epoch >= 0;
}

static bool progress_parse(json_t *json, struct machine_record *record)
{
    const char *founding = "", *wish = "", *voter = "", *interim = NULL;
    int is_forming = 0, is_alone = 0, interim_machines = 0;
    if (json_unpack(json, "{s?s,s?b,s?b,s?s,s?s,s?{s:s,s:i}}", "founding", &founding, "forming", &is_forming, "alone", &is_alone, "wish",
                    &wish, "voter", &voter, "interim_scheme", "erasure", &interim, "machines", &interim_machines) != 0) {
        return false;
    }
    record->is_forming = is_forming;
    record->is_alone = is_alone;
    record->interim_machines = (unsigned)interim_machines;
    while (record->founding < FOUNDING_FROM_SERVER && strcmp(founding, founding_names[record->founding]) != 0) {
        record->founding++;
    }
    return strcmp(founding, founding_names[record->founding]) == 0 && text_take(wish, record->wish, sizeof(record->wish)) &&
           text_take(voter, record->voter, sizeof(record->voter)) && interim_machines >= 0 &&
           (interim == NULL || storage_class_code_parse(interim, &record->interim_scheme.k, &record->interim_scheme.m, NULL) == ERRC_OK);
}

static bool secrets_parse(json_t *json, struct machine_record *record)
{
    const char *shares = "", *authority = "", *disk = NULL, *key = NULL;
    json_int_t dealt_for = 0, step = 0;
    if (json_unpack(json, "{s?s,s?I,s?{s:I,s:s},s?{s:s,s:s}}", "shares", &shares, "dealt_for", &dealt_for, "authority", "step", &step,
                    "sealed", &authority, "disk_key", "disk", &disk, "key", &key) != 0) {
        return false;
    }
    record->dealt_for = (uint32_t)dealt_for;
    record->authority_step = (uint64_t)step;
    return text_take(shares, record->shares, sizeof(record->shares)) &&
           text_take(authority, record->authority, sizeof(record->authority)) &&
           (disk == NULL || (hex_take(disk, record->key_disk.bytes, ID_BYTES) && hex_take(key, record->disk_key, SHA256_BYTES)));
}

static bool lists_parse(json_t *json, struct machine_record *record)
{
    json_t *peers = json_object_get(json, "peers"), *places = json_object_get(json, "places");
    bool is_valid = json_unpack(json, "{s?[],s?{}}", "peers", "places") == 0 && json_array_size(peers) <= MACHINES_MAX &&
                    json_object_size(places) <= MACHINE_PLACES_MAX;
    for (size_t i = 0; i < json_array_size(peers) && is_valid; i++) {
        const char *peer = json_string_value(json_array_get(peers, i));
        is_valid = peer != NULL && server_address_parse_named(peer, &record->peers[record->peer_count++], NULL) == ERRC_OK;
    }
    for (void *at = json_object_iter(places); at != NULL && is_valid; at = json_object_iter_next(places, at)) {
        struct machine_place *place = &record->places[record->place_count++];
        is_valid = checksum_take(json_object_iter_key(at), &place->path) &&
                   checksum_take(json_string_value(json_object_iter_value(at)), &place->place);
    }
    return is_valid;
}

enum errc machine_file_parse(const char *text, const char *name, struct machine_record *ret, struct error *e)
{
    const enum errc rc = text_file_check(text, name, FILE_FORMAT, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    size_t len = 0;
    const char *value = text_file_value(text, "record", 0, &len);
    json_auto_t *json = value != NULL ? json_loadb(value, len, 0, NULL) : NULL;
    memset(ret, 0, sizeof(*ret));
    if (!identity_parse(json, ret) || !progress_parse(json, ret) || !secrets_parse(json, ret) || !lists_parse(json, ret)) {
        return error_set(e, ERRC_CORRUPT, "'%s' is damaged", name);
    }
    return ERRC_OK;
}

enum errc machine_file_read(struct env *env, const char *dir, struct machine_record *ret, struct error *e)
{
    char text[TEXT_FILE_BYTES_MAX + 1];
    char *path = mem_format("%s/" MACHINE_FILE_NAME, dir);
    enum errc rc = text_file_read_unchecked(env, path, text, e);
    if (rc == ERRC_OK) {
        rc = machine_file_parse(text, path, ret, e);
    }
    mem_free(path);
    return rc;
}

/* ---- printing ---- */

static json_t *hex_json(const uint8_t *bytes, size_t count)
{
    char text[2 * SHA256_BYTES + 1];
    hex_encode(bytes, count, text);
    return json_stringn(text, 2 * count);
}

static const char *unless_empty(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static void lists_add(const struct machine_record *record, json_t *json)
{
    json_t *peers = json_array(), *places = json_object();
    FOR_EACH_OF (peer, record->peers, record->peer_count) {
        char text[SERVER_ADDRESS_TEXT_BYTES];
        server_address_text(peer, text);
        (void)json_array_append_new(peers, json_string(text));
    }
    FOR_EACH_OF (place, record->places, record->place_count) {
        char path[CHECKSUM_TEXT_BYTES];
        (void)snprintf(path, sizeof(path), "%08x", place->path);
        (void)json_object_set_new(places, path, json_sprintf("%08x", place->place));
    }
    (void)json_object_set_new(json, "peers", peers);
    (void)json_object_set_new(json, "places", places);
}

static json_t *record_json(const struct machine_record *record)
{
    json_t *json =
        json_pack("{s:o,s:o,s:s,s:I,s:s,s:I,s:s*,s:b,s:b,s:s*,s:s*,s:s*,s:I}", "cluster", hex_json(record->cluster.bytes, ID_BYTES),
                  "machine", hex_json(record->machine.bytes, ID_BYTES), "name", record->name, "serial", (json_int_t)record->serial, "zone",
                  record->zone, "epoch", (json_int_t)record->epoch, "founding", unless_empty(founding_names[record->founding]), "forming",
                  record->is_forming, "alone", record->is_alone, "wish", unless_empty(record->wish), "voter", unless_empty(record->voter),
                  "shares", unless_empty(record->shares), "dealt_for", (json_int_t)record->dealt_for);
    lists_add(record, json);
    if (record->is_witness) {
        (void)json_object_set_new(json, "witness", json_true());
    }
    if (record->interim_machines > 0) {
        json_t *erasure = json_sprintf("%u+%u", record->interim_scheme.k, record->interim_scheme.m);
        (void)json_object_set_new(json, "interim_scheme", json_pack("{s:o,s:i}", "erasure", erasure, "machines", record->interim_machines));
    }
    if (record->authority[0] != '\0') {
        (void)json_object_set_new(json, "authority",
                                  json_pack("{s:I,s:s}", "step", (json_int_t)record->authority_step, "sealed", record->authority));
    }
    if (!disk_id_is_zero(record->key_disk)) {
        json_t *disk = hex_json(record->key_disk.bytes, ID_BYTES), *key = hex_json(record->disk_key, SHA256_BYTES);
        (void)json_object_set_new(json, "disk_key", json_pack("{s:o,s:o}", "disk", disk, "key", key));
    }
    return json;
}

enum errc machine_file_print(const struct machine_record *record, char ret_text[TEXT_FILE_BYTES_MAX], struct error *e)
{
    json_auto_t *json = record_json(record);
    char *value = json_dumps(json, JSON_COMPACT);
    const int len =
        value != NULL ? snprintf(ret_text, TEXT_FILE_BYTES_MAX, MACHINE_FILE_HEAD "\nformat=%d\nrecord=%s\n", FILE_FORMAT, value) : -1;
    free(value);
    if (len < 0 || len > TEXT_FILE_BYTES_MAX - CHECKSUM_LINE_BYTES - 1) {
        return error_set(e, ERRC_LIMIT, "the file '" MACHINE_FILE_NAME "' would be too long: use shorter paths");
    }
    ret_text[text_file_seal(ret_text, (size_t)len)] = '\0';
    return ERRC_OK;
}
