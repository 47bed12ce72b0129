#include "tools/cli/objects/entry_table.h"

#include "tools/cli/terminal.h"

#define JSON_OPENING "{\"entries\": ["

json_t *entry_table_row(const struct listed_entry *entry)
{
    static const char *const types[] = { [LISTED_OBJECT] = "object", [LISTED_FOLDER] = "folder", [LISTED_DELETE_MARKER] = "delete-marker" };
    json_t *row = json_pack("{s:s,s:s,s:s*,s:s*,s:s*,s:s*}", "type", types[entry->kind], "key", entry->key, "modified", entry->modified,
                            "etag", entry->etag, "storage_class", entry->storage_class, "version_id", entry->version_id);
    if (entry->kind == LISTED_OBJECT) {
        (void)json_object_set_new(row, "bytes", json_integer((json_int_t)entry->size_bytes));
    }
    if (entry->version_id != NULL) {
        (void)json_object_set_new(row, "latest", json_boolean(entry->is_latest));
    }
    return row;
}

enum errc entry_table_print(struct entry_table *table, json_t *row, struct error *e)
{
    if (table->is_json) {
        (void)fputs(table->row_count == 0 ? JSON_OPENING "\n  " : ",\n  ", stdout);
        terminal_json_print(row, stdout, JSON_PRESERVE_ORDER);
    } else {
        terminal_format(row, table->format);
    }
    table->row_count++;
    json_decref(row);
    return ferror(stdout) ? error_set(e, ERRC_IO, "cannot write to standard output") : ERRC_OK;
}

void entry_table_end(const struct entry_table *table)
{
    if (table->is_json) {
        (void)puts(table->row_count == 0 ? JSON_OPENING "]}" : "\n]}");
    }
}
