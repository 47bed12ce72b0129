/* `cairn master-key` */
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/secrets/master_key.h"
#include "server/datadir/recovery_file.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

static int failed(const struct error *e)
{
    (void)fprintf(stderr, "cairn: %s\n", e->text);
    return EXIT_FAILED;
}

static void format_created(const json_t *json)
{
    (void)printf("Key %s is in '%s'. Keep a copy elsewhere: the secrets that it protects cannot be decrypted without it.\n",
                 format_text(json, "id"), format_text(json, "file"));
}

int master_key_create_command(const struct command_call *call)
{
    const char *path = call->arguments[0];
    uint8_t bytes[MASTER_KEY_BYTES];
    char text[2 * MASTER_KEY_BYTES + 1];
    char id[MASTER_KEY_ID_TEXT_BYTES];
    struct master_key key;
    struct error e = ERROR_INIT;
    env_random(env_real(), bytes, sizeof(bytes));
    master_key_init(&key, MASTER_KEY_FILE, bytes);
    hex_encode(key.id, MASTER_KEY_ID_BYTES, id);
    hex_encode(bytes, sizeof(bytes), text);
    text[2 * MASTER_KEY_BYTES] = '\n';
    enum errc rc = secret_file_create(path, slice_of(text, sizeof(text)), &e);
    mem_wipe(bytes, sizeof(bytes));
    mem_wipe(text, sizeof(text));
    mem_wipe(&key, sizeof(key));
    return rc == ERRC_OK ? admin_answer_print(call, json_pack("{s:s,s:o?}", "id", id, "file", json_string(path)), format_created)
                         : failed(&e);
}

/* Shares of voters are their leader's to deal; any other key is that of the process that is asked. */
int master_key_rotate_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    if (admin_request(&call->connection, "GET", "/admin/v1/master-key", NULL, &json, &e) != ERRC_OK) {
        return failed(&e);
    }
    const char *kept = format_text(json, "kept");
    bool deals = strcmp(format_text(json, "held_by"), "voters") == 0 && (strcmp(kept, "shares") == 0 || strcmp(kept, "cluster") == 0);
    json_decref(json);
    return admin_post_print(call, deals ? "/admin/v1/master-key/deal" : "/admin/v1/master-key/rotate", json_object(), format_master_key);
}

int master_key_split_command(const struct command_call *call)
{
    struct credentials credentials;
    char proof[MASTER_KEY_ID_TEXT_BYTES];
    struct error e = ERROR_INIT;
    if (recovery_file_read(call->arguments[0], &credentials, &e) != ERRC_OK) {
        return failed(&e);
    }
    recovery_proof(&credentials, proof);
    mem_wipe(&credentials, sizeof(credentials));
    return admin_post_print(call, "/admin/v1/master-key/split", json_pack("{s:s}", "recovery", proof), format_master_key);
}

int master_key_status_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/master-key", NULL, format_master_key);
}
