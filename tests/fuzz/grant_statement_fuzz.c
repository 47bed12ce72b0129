/*
 * Fuzz target: one statement of a bucket policy, as `cairn bucket grants` reads it.
 *
 * What is recognized as a grant names a folder, and can be taken back.
 */
#include "common/base/assert.h"
#include "tools/cli/objects/grant_statement.h"

#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_auto_t *statement = json_loadb(len > 0 ? (const char *)data : "", len, 0, NULL);
    struct grant_terms terms;
    if (grant_statement_read(statement, "box", &terms)) {
        ASSERT(object_key_is_folder(terms.place.key));
        json_auto_t *statements = json_pack("[O]", statement);
        grant_statements_remove(statements, &terms);
        ASSERT(json_array_size(statements) == 0);
    }
    return 0;
}
