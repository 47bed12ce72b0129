#include "tools/cli/security/policy_file.h"

#include "common/io/text_input.h"
#include "tools/cli/admin_run.h"

#define POLICY_BYTES_MAX 65536 /* the server takes less, and says so */

enum errc policy_file_add(json_t **body, const char *member, const char *path, struct error *e)
{
    if (path == NULL) {
        return ERRC_OK;
    }
    char *text = NULL;
    const enum errc rc = text_input_read(path, POLICY_BYTES_MAX, &text, e);
    if (rc != ERRC_OK) {
        json_decref(*body);
        *body = NULL;
        return rc;
    }
    *body = admin_body_text(*body, member, text);
    text_input_free(text);
    return ERRC_OK;
}
