/*
 * Fuzz target: a list of machines, MinIO's URL, a table of mounts, a leader's view, a peer's hello and a machine's record.
 * What is accepted can be written and read again.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/secrets/text_file.h"
#include "server/config/machine_list.h"
#include "server/datadir/machine_file.h"
#include "server/datadir/mount_place.h"
#include "server/supervisor/decisions/peer_hello.h"

#include <string.h>

#define INPUT_BYTES_MAX 2000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char *list_text(const char *text)
{
    struct error e = ERROR_INIT;
    struct machine_list *list = mem_zalloc(sizeof(*list));
    list->default_port = 9000;
    const enum errc rc = strstr(text, "://") != NULL ? machine_list_add_url(list, text, &e) : machine_list_add_names(list, text, &e);
    char *result = rc == ERRC_OK && machine_list_finish(list, &e) == ERRC_OK ? machine_list_text(list) : NULL;
    machine_list_destroy(list);
    return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[TEXT_FILE_BYTES_MAX] = "";
    if (size == 0 || size > INPUT_BYTES_MAX) {
        return 0;
    }
    memcpy(text, data, size);
    char *first = list_text(text), *second = first != NULL ? list_text(first) : NULL;
    ASSERT(first == NULL || (second != NULL && strcmp(first, second) == 0));
    mem_free(first);
    mem_free(second);

    FILE *table = fmemopen(text, size, "r");
    ASSERT(table != NULL);
    (void)mount_place_in(table, "/mnt/d1");
    (void)fclose(table);

    json_auto_t *json = json_loads(text, 0, NULL);
    struct cluster_view *view = cluster_view_parse(json, &(struct error)ERROR_INIT);
    json_decref(view != NULL ? view_layout(view) : NULL);
    cluster_view_destroy(view);
    struct peer_hello hello;
    if (peer_hello_parse(json, &hello, NULL) == ERRC_OK) {
        json_auto_t *again = peer_hello_json(&hello);
        ASSERT(peer_hello_parse(again, &hello, NULL) == ERRC_OK);
    }

    static struct machine_record record;
    (void)text_file_seal(text, strlen(text));
    if (machine_file_parse(text, "file", &record, NULL) == ERRC_OK) {
        ASSERT(machine_file_print(&record, text, NULL) == ERRC_OK && machine_file_parse(text, "file", &record, NULL) == ERRC_OK);
    }
    return 0;
}
