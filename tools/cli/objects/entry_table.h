/* entry_table - prints the rows of a listing as they arrive, as text or as the array "entries" of one JSON object. */
#ifndef TOOLS_CLI_OBJECTS_ENTRY_TABLE_H
#define TOOLS_CLI_OBJECTS_ENTRY_TABLE_H

#include "tools/cli/objects/object_listing.h"

#include <jansson.h>

struct entry_table {
    bool is_json;
    void (*format)(const json_t *row); /* gets the row escaped */
    uint64_t row_count;
};

json_t *entry_table_row(const struct listed_entry *entry);
/* Takes the row. */
MUST_CHECK enum errc entry_table_print(struct entry_table *table, json_t *row, struct error *e);
/* Do not call it after an error: the JSON then stays open, so that it cannot pass for complete. */
void entry_table_end(const struct entry_table *table);

#endif
