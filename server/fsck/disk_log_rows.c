#include "server/fsck/disk_log_rows.h"

#include "features/service/meta_call.h"

#define SHARED_SETTING  "disk_logs"
#define SETTING_VERSION 1

struct row {
    struct node_id node;
    struct id_table members; /* disk ids, including some that have left since it was written */
    bool is_changed;
};

static struct row *row_get(struct disk_log_rows *rows, struct node_id node)
{
    return id_table_put(&rows->rows, node.bytes, sizeof(struct row));
}

static void row_change(struct disk_log_rows *rows, struct node_id node)
{
    struct row *row = row_get(rows, node);
    rows->changed_count += row->is_changed ? 0 : 1;
    row->is_changed = true;
}

static struct disk_log *member_add(struct disk_log_rows *rows, const struct disk_log *log)
{
    (void)id_table_put(&row_get(rows, log->row)->members, log->disk.bytes, sizeof(log->disk));
    return memcpy(id_table_put(&rows->disks, log->disk.bytes, sizeof(*log)), log, sizeof(*log));
}

struct disk_log *disk_log_rows_put(struct disk_log_rows *rows, struct disk_id disk, struct node_id row)
{
    struct disk_log *known = id_table_find(&rows->disks, disk.bytes);
    if (known != NULL && node_id_equal(known->row, row)) {
        return known;
    }
    struct disk_log log = known != NULL ? *known : (struct disk_log){ .disk = disk, .stored_row = row };
    log.row = row;
    row_change(rows, row);
    return member_add(rows, &log);
}

void disk_log_rows_change(struct disk_log_rows *rows, const struct disk_log *log)
{
    row_change(rows, log->row);
}

void disk_log_rows_remove(struct disk_log_rows *rows, const struct disk_log *log)
{
    row_change(rows, log->stored_row);
    id_table_remove(&rows->disks, log->disk.bytes);
}

void disk_log_rows_free(struct disk_log_rows *rows)
{
    for (uint32_t i = 0; i < rows->rows.count; i++) {
        struct row *row = id_table_at(&rows->rows, i);
        id_table_free(&row->members);
    }
    id_table_free(&rows->rows);
    id_table_free(&rows->disks);
    rows->changed_count = 0;
}

/* ---- loading ---- */

/* After a crash in the middle of a move, two rows have the disk. The greater expectation counts, which at worst costs a fsck. */
static void log_take(struct disk_log_rows *rows, struct disk_log log)
{
    const struct disk_log *other = id_table_find(&rows->disks, log.disk.bytes);
    if (other != NULL) {
        const bool doubted = log.doubted || other->doubted;
        row_change(rows, log.row);
        row_change(rows, other->row);
        log = other->written > log.written ? *other : log;
        log.doubted = doubted;
    }
    (void)member_add(rows, &log);
}

/* A value of a later release counts as empty. */
static void row_take(struct disk_log_rows *rows, struct node_id node, struct slice value)
{
    struct dec dec = dec_of(value);
    const uint64_t count = dec_u8(&dec) == SETTING_VERSION ? dec_uint(&dec) : 0;
    for (uint64_t i = 0; i < count; i++) {
        struct disk_log log = { .row = node, .stored_row = node };
        dec_copy(&dec, log.disk.bytes, ID_BYTES);
        log.opened_ms = dec_uint(&dec);
        log.written = dec_uint(&dec);
        log.damage = dec_uint(&dec);
        log.doubted = dec_u8(&dec) != 0;
        if (dec.failed) {
            return;
        }
        log_take(rows, log);
    }
}

static bool node_rows_load(struct disk_log_rows *rows, struct service_context *process)
{
    META_PAGES(pages, .type = META_QRY_SETTINGS, .prefix = slice_str(META_SETTING_DISK_LOGS));
    const struct meta_identities_reply *page = &pages.call.op.identities;
    struct error e = ERROR_INIT;
    while (meta_pages_next(process, &pages, &e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            const struct slice name = page->identities[i].access_key;
            struct node_id node;
            if (id_from_hex((const char *)name.data, name.len, node.bytes)) {
                row_take(rows, node, page->identities[i].record);
            }
        }
    }
    return pages.status == ERRC_OK;
}

bool disk_log_rows_load(struct disk_log_rows *rows, struct service_context *process, bool has_node_rows)
{
    META_CALL(call);
    struct error e = ERROR_INIT;
    disk_log_rows_free(rows);
    if (meta_call_setting(process, &call, SHARED_SETTING, &e) != ERRC_OK) {
        return false;
    }
    row_take(rows, (struct node_id){ { 0 } }, call.op.setting.value);
    return !has_node_rows || node_rows_load(rows, process);
}

/* ---- writing ---- */

static struct disk_log *member_at(const struct disk_log_rows *rows, const struct row *row, uint32_t index)
{
    return id_table_find(&rows->disks, id_table_at(&row->members, index));
}

static void members_prune(const struct disk_log_rows *rows, struct row *row)
{
    for (uint32_t i = row->members.count; i > 0; i--) {
        const struct disk_log *log = member_at(rows, row, i - 1);
        if (log == NULL || (!node_id_equal(log->row, row->node) && !node_id_equal(log->stored_row, row->node))) {
            id_table_remove(&row->members, id_table_at(&row->members, i - 1));
        }
    }
}

static void row_encode(struct enc *value, const struct disk_log_rows *rows, const struct row *row)
{
    enc_u8(value, SETTING_VERSION);
    enc_uint(value, row->members.count);
    for (uint32_t i = 0; i < row->members.count; i++) {
        const struct disk_log *log = member_at(rows, row, i);
        enc_raw(value, log->disk.bytes, ID_BYTES);
        enc_uint(value, log->opened_ms);
        enc_uint(value, log->written);
        enc_uint(value, log->damage);
        enc_u8(value, log->doubted);
    }
}

static bool row_write(const struct disk_log_rows *rows, struct row *row, struct service_context *process)
{
    char name[sizeof(META_SETTING_DISK_LOGS) + ID_HEX_BYTES] = META_SETTING_DISK_LOGS;
    struct enc value = ENC_INIT;
    id_hex(row->node.bytes, name + strlen(META_SETTING_DISK_LOGS));
    members_prune(rows, row);
    if (row->members.count > 0) {
        row_encode(&value, rows, row);
    }
    const enum errc rc = meta_setting_write(process, node_id_is_zero(row->node) ? SHARED_SETTING : name, enc_slice(&value), NULL);
    enc_free(&value);
    return rc == ERRC_OK;
}

/* Disks that have moved here may leave their old rows now. Those rows exist, so `row` stays valid. */
static void row_settle(struct disk_log_rows *rows, struct row *row)
{
    row->is_changed = false;
    rows->changed_count--;
    for (uint32_t i = 0; i < row->members.count; i++) {
        struct disk_log *log = member_at(rows, row, i);
        if (!node_id_equal(log->stored_row, row->node)) {
            row_change(rows, log->stored_row);
            log->stored_row = row->node;
        }
    }
}

bool disk_log_rows_write(struct disk_log_rows *rows, struct service_context *process)
{
    for (uint32_t i = 0; i < rows->rows.count; i++) {
        struct row *row = id_table_at(&rows->rows, i);
        if (!row->is_changed) {
            continue;
        }
        if (!row_write(rows, row, process)) {
            return false;
        }
        row_settle(rows, row);
    }
    return true;
}
