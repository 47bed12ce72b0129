#include "tools/cli/security/policy_file.h"

#include "common/base/mem.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

#define POLICY_BYTES_MAX 65536 /* the server takes less, and says so */

enum errc policy_file_add(json_t **body, const char *member, const char *path, struct error *e)
{
    if (path == NULL) {
        return ERRC_OK;
    }
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (file == NULL) {
        json_decref(*body);
        *body = NULL;
        return error_set(e, ERRC_NOT_FOUND, "cannot read '%s'", path);
    }
    char *text = mem_zalloc(POLICY_BYTES_MAX + 1);
    text[fread(text, 1, POLICY_BYTES_MAX, file)] = '\0'; /* what is cut off is no JSON */
    if (file != stdin) {
        (void)fclose(file); /* read only: nothing to lose */
    }
    *body = admin_body_text(*body, member, text);
    mem_free(text);
    return ERRC_OK;
}
