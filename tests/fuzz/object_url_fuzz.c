/* Fuzz target: s3://BUCKET/KEY. The key is the literal end of the text, and one that passes as a safe path cannot leave its folder. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tools/cli/objects/object_url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = mem_strndup(size > 0 ? (const char *)data : "", size);
    struct object_url url;
    if (object_url_parse(text, &url, NULL) == ERRC_OK) {
        ASSERT(strcmp(text + strlen(text) - strlen(url.key), url.key) == 0);
        const bool is_safe = object_key_is_safe_path(url.key);
        object_url_make_folder(&url);
        char *path = mem_format("/%s", url.key);
        ASSERT(is_safe == (strstr(path, "/../") == NULL && strstr(path, "/./") == NULL && strstr(path, "//") == NULL));
        mem_free(path);
    }
    mem_free(text);
    return 0;
}
