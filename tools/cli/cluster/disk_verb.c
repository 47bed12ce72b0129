/* `cairn disk` */
#include "common/base/medium.h"
#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"
#include "tools/cli/disk_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void format_added(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    if (json_is_true(json_object_get(json, "dry_run"))) {
        (void)printf("%s:%s would be in service; %s, %s, would move to it and between the others.\n", format_text(json, "node"),
                     format_text(json, "path"), COUNT_OF(format_number(json, "shards_to_move"), "shard"),
                     format_bytes(format_number(json, "bytes_to_move"), amount));
        format_forecast(json);
        return;
    }
    (void)printf("Disk %s at %s:%s is in service.\n"
                 "Add %s to the node's configuration before its next start.\n",
                 format_text(json, "id"), format_text(json, "node"), format_text(json, "path"), format_text(json, "path"));
}

static void format_replaced(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    if (json_object_get(json, "dry_run") == NULL) { /* of cairn server */
        (void)printf("Disk %s at %s replaces %s; rebuilding in the background: see 'cairn status'.\n", format_text(json, "id"),
                     format_text(json, "path"), format_text(json, "replaced"));
        return;
    }
    bool dry_run = json_is_true(json_object_get(json, "dry_run"));
    (void)printf("%s at %s:%s %s %s; %s, %s, %s rebuilt on it.\n", dry_run ? "An empty disk" : format_text(json, "id"),
                 format_text(json, "node"), format_text(json, "path"), dry_run ? "would replace" : "replaces",
                 format_text(json, "replaced"), COUNT_OF(format_number(json, "shards_to_rebuild"), "shard"),
                 format_bytes(format_number(json, "bytes_to_rebuild"), amount), dry_run ? "would be" : "are");
}

static void format_state(const json_t *json)
{
    char amount[FORMAT_AMOUNT_BYTES];
    bool dry_run = json_is_true(json_object_get(json, "dry_run"));
    (void)printf("Disk %s at %s:%s %s %s.\n", format_text(json, "id"), format_text(json, "node"), format_text(json, "path"),
                 dry_run ? "would be" : "is", format_text(json, "state"));
    if (format_number(json, "shards_to_move") > 0) {
        (void)printf("%s, %s, %s other disks. When none are left, run 'cairn disk remove'.\n",
                     COUNT_OF(format_number(json, "shards_to_move"), "shard"), format_bytes(format_number(json, "bytes_to_move"), amount),
                     dry_run ? "would move to" : "will move to");
    }
    format_forecast(json);
}

/* Of a relative path only this process knows what it stands for; an absolute one is the server's, or the node's. */
static json_t *path_json(const char *path)
{
    char *real = path[0] != '/' ? realpath(path, NULL) : NULL;
    json_t *json = json_string(real != NULL ? real : path);
    free(real);
    return json;
}

int disk_replace_command(const struct command_call *call)
{
    if (call->argument_count == 0 && !command_has(call, "--for")) {
        return admin_usage_fail("give the new directory, or name the lost disk with --for DISK");
    }
    if (admin_keys_check(call) != 0) {
        return EXIT_USAGE;
    }
    json_t *body = json_pack("{s:b}", "dry_run", command_has(call, "--dry-run"));
    if (call->argument_count == 1) {
        (void)json_object_set_new(body, "path", path_json(call->arguments[0]));
    }
    if (command_has(call, "--for")) {
        (void)json_object_set_new(body, "for", json_string(command_value(call, "--for")));
    }
    return admin_post_print(call, "/admin/v1/disks/replace", body, format_replaced);
}

int disk_state_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/disks/state",
                            json_pack("{s:s,s:s,s:b}", "disk", call->arguments[0], "state", admin_action_state(call), "dry_run",
                                      command_has(call, "--dry-run")),
                            format_state);
}

static bool is_wanted(const struct command_call *call, const json_t *disk)
{
    const char *node = command_value(call, "--node"), *medium = command_value(call, "--medium");
    return (node == NULL || strcmp(node, format_text(disk, "node")) == 0) &&
           (medium == NULL || strcasecmp(medium, format_disk_medium(disk)) == 0) &&
           (!command_has(call, "--problems") || format_disk_is_troubled(disk));
}

int disk_list_command(const struct command_call *call)
{
    struct error e = ERROR_INIT;
    json_t *answer = NULL, *disk;
    size_t index;
    uint8_t medium;
    if (command_has(call, "--medium") && medium_parse(command_value(call, "--medium"), "unknown", &medium, &e) != ERRC_OK) {
        return admin_usage_fail(e.text);
    }
    if (admin_request(&call->connection, "GET", "/admin/v1/disks", NULL, &answer, &e) != ERRC_OK) {
        return admin_fail(&e);
    }
    json_t *wanted = json_array();
    json_array_foreach(json_object_get(answer, "disks"), index, disk)
    {
        if (is_wanted(call, disk)) {
            (void)json_array_append(wanted, disk);
        }
    }
    (void)json_object_set_new(answer, "disks", wanted);
    return admin_answer_print(call, answer, format_disks);
}

static void format_medium_set(const json_t *json)
{
    const long long count = format_number(json, "disks");
    const char *medium = json_string_value(json_object_get(json, "medium"));
    (void)printf("The medium of %lld %s %s %s.\n", count, count == 1 ? "disk" : "disks", format_flag(json, "dry_run") ? "would be" : "is",
                 medium != NULL ? medium : "detected or taken from --medium");
}

int disk_medium_command(const struct command_call *call)
{
    json_t *disks = json_array();
    for (char **name = &call->arguments[1]; *name != NULL; name++) {
        if (json_array_append_new(disks, json_string(*name)) != 0) {
            json_decref(disks);
            return admin_usage_fail("a name is not valid UTF-8");
        }
    }
    json_t *body = json_pack("{s:s,s:o,s:b,s:b}", "medium", call->arguments[0], "disks", disks, "force", command_has(call, "--force"),
                             "dry_run", command_has(call, "--dry-run"));
    return admin_post_print(call, "/admin/v1/disks/medium", body, format_medium_set);
}

int disk_add_command(const struct command_call *call)
{
    json_t *body =
        json_pack("{s:s,s:s,s:b}", "node", call->arguments[0], "path", call->arguments[1], "dry_run", command_has(call, "--dry-run"));
    return admin_post_print(call, "/admin/v1/disks/add", body, format_added);
}
