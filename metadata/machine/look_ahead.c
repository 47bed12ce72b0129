#include "metadata/machine/look_ahead.h"

#include "metadata/machine/key.h"
#include "metadata/machine/machine.h"
#include "metadata/machine/record.h"

struct look {
    struct kv *store;
    struct row_list *rows;
    struct enc value;
};

/* Returns the value, which is empty if the row is absent or was not read. */
static struct slice row_read(struct look *look, const struct key *key)
{
    const struct listed_row *known = row_list_find(look->rows, key_slice(key));
    if (known != NULL) {
        return known->value;
    }
    if (look->rows->arena.used_bytes >= LOOK_AHEAD_BYTES_MAX) {
        return SLICE_EMPTY;
    }
    enc_reset(&look->value);
    const enum errc rc = look->store->vt->get(look->store, key_slice(key), false, &look->value, NULL);
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        return SLICE_EMPTY;
    }
    const struct slice value = arena_copy(&look->rows->arena, enc_slice(&look->value));
    row_list_put(look->rows, arena_copy(&look->rows->arena, key_slice(key)), rc == ERRC_OK ? &value : NULL);
    return value;
}

static void extent_read(struct look *look, struct extent_id id)
{
    struct key key;
    key_table_raw(&key, TABLE_EXTENT, id.bytes, ID_BYTES);
    row_read(look, &key);
}

static struct slice current_read(struct look *look, uint64_t bucket, struct slice object_key)
{
    struct key key;
    key_object(&key, TABLE_CURRENT, bucket, object_key);
    return row_read(look, &key);
}

static struct slice body_read(struct look *look, uint64_t bucket, struct slice object_key, uint64_t seq)
{
    struct key key;
    key_version(&key, TABLE_BODY, bucket, object_key, seq);
    return row_read(look, &key);
}

/* A write or delete usually drops a null version, and then needs its body and extent. Larger objects are too rare to matter. */
static void replaced_read(struct look *look, uint64_t bucket, struct slice object_key)
{
    struct current_record current;
    struct body_record body;
    if (record_current_decode(current_read(look, bucket, object_key), &current) != ERRC_OK || !current.row.null_version) {
        return;
    }
    if (record_body_decode(body_read(look, bucket, object_key, current.row.seq), &body) != ERRC_OK || body.ref_count != 1) {
        return;
    }
    struct extent_ref ref;
    struct dec refs = dec_of(body.refs);
    extent_ref_decode(&refs, &ref);
    if (!refs.failed) {
        extent_read(look, ref.extent);
    }
}

static void put_read(struct look *look, const struct meta_object_put *put)
{
    replaced_read(look, put->bucket_id, put->key);
    for (uint32_t i = 0; i < put->extent_count; i++) {
        extent_read(look, put->extents[i].id);
    }
}

static void pack_read(struct look *look, const struct meta_objects_pack *pack)
{
    for (uint32_t i = 0; i < pack->count; i++) {
        current_read(look, pack->bucket_id, pack->objects[i].key);
        body_read(look, pack->bucket_id, pack->objects[i].key, pack->objects[i].seq);
    }
}

static void command_read(struct look *look, const struct meta_command *command)
{
    switch (command->type) {
    case META_CMD_OBJECT_PUT:
        put_read(look, &command->object_put);
        break;
    case META_CMD_OBJECT_DELETE:
        replaced_read(look, command->object_delete.bucket_id, command->object_delete.key);
        break;
    case META_CMD_OBJECTS_PACK:
        pack_read(look, &command->objects_pack);
        break;
    default:
        break;
    }
}

void look_ahead(struct kv *store, struct slice command, struct row_list *rows)
{
    struct look look = { .store = store, .rows = rows };
    struct arena arena;
    struct meta_command decoded;
    arena_init(&arena, MACHINE_ARENA_BYTES);
    if (meta_command_decode(command, &arena, &decoded) == ERRC_OK) {
        command_read(&look, &decoded);
    }
    arena_done(&arena);
    enc_free(&look.value);
}
