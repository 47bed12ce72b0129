/* `cairn master-key` */
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "secrets/master_key.h"
#include "server/datadir/recovery_file.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/keys/key_verbs.h"

#include <stdio.h>
#include <string.h>

static const char help[] =
    "Usage: cairn master-key status|rotate [OPTION]...\n"
    "   or: cairn master-key create FILE\n"
    "   or: cairn master-key split RECOVERY-FILE [OPTION]...\n"
    "The master key seals the root keys and the cluster secret, from which the keys of encrypted objects follow.\n"
    "status  where it rests, and how many disks it takes to open it\n"
    "rotate  make another one: shares that have left the house are of no use with the new ones. No object is rewritten\n"
    "create  write a new key file for --master-key-file; asks no server\n"
    "split   in a cluster: share it among the voters, so that a majority of them opens it. The file, of\n"
    "        'cairn credentials --export', is the way in when that majority is lost; it is not sent\n";

static int failed(const struct error *e)
{
    (void)fprintf(stderr, "cairn: %s\n", e->text);
    return EXIT_FAILED;
}

static void format_created(const json_t *json)
{
    (void)printf("Key %s is in '%s'. Keep a copy elsewhere: what it seals does not open without it.\n", format_text(json, "id"),
                 format_text(json, "file"));
}

static int create(const struct admin_options *options, const char *path)
{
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
    return rc == ERRC_OK ? admin_answer_print(options, json_pack("{s:s,s:o?}", "id", id, "file", json_string(path)), format_created)
                         : failed(&e);
}

/* Shares of voters are their leader's to deal; any other key is that of the process that is asked. */
static int rotate(const struct admin_options *options)
{
    struct error e = ERROR_INIT;
    json_t *json = NULL;
    int status = admin_keys_check(options);
    if (status != 0 || admin_request(options, "GET", "/admin/v1/master-key", NULL, &json, &e) != ERRC_OK) {
        return status != 0 ? status : failed(&e);
    }
    const char *kept = format_text(json, "kept");
    bool deals = strcmp(format_text(json, "held_by"), "voters") == 0 && (strcmp(kept, "shares") == 0 || strcmp(kept, "cluster") == 0);
    json_decref(json);
    return admin_post_print(options, deals ? "/admin/v1/master-key/deal" : "/admin/v1/master-key/rotate", json_object(), format_master_key);
}

static int split(const struct admin_options *options, const char *path)
{
    struct credentials credentials;
    char proof[MASTER_KEY_ID_TEXT_BYTES];
    struct error e = ERROR_INIT;
    if (recovery_file_read(env_real(), path, &credentials, &e) != ERRC_OK) {
        return failed(&e);
    }
    recovery_proof(&credentials, proof);
    mem_wipe(&credentials, sizeof(credentials));
    return admin_post_print(options, "/admin/v1/master-key/split", json_pack("{s:s}", "recovery", proof), format_master_key);
}

int admin_master_key_run(int argc, char **argv)
{
    struct admin_options options;
    struct error e = ERROR_INIT;
    if (admin_options_parse(argc, argv, &options, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    if (options.help) {
        (void)printf("%s%s", help, admin_common_help);
        return 0;
    }
    const char *verb = options.argument_count > 0 ? options.arguments[0] : "";
    if (strcmp(verb, "status") == 0 && options.argument_count == 1) {
        return admin_request_print(&options, "GET", "/admin/v1/master-key", NULL, format_master_key);
    }
    if (strcmp(verb, "rotate") == 0 && options.argument_count == 1) {
        return rotate(&options);
    }
    if (strcmp(verb, "create") == 0 && options.argument_count == 2) {
        return create(&options, options.arguments[1]);
    }
    if (strcmp(verb, "split") == 0 && options.argument_count == 2) {
        return split(&options, options.arguments[1]);
    }
    return admin_usage_fail("usage: cairn master-key status | rotate | create FILE | split RECOVERY-FILE");
}
