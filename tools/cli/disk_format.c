#include "tools/cli/disk_format.h"

#include "common/base/disk_space.h"
#include "tools/cli/admin_format.h"

#include <stdio.h>
#include <string.h>

#define TROUBLED_SHOWN   20
#define NODE_DISKS_SHOWN 3 /* so that one lost node does not hide the other disks */

const char *format_disk_medium(const json_t *disk)
{
    const char *medium = json_string_value(json_object_get(disk, "medium"));
    return medium != NULL ? medium : "unknown";
}

/* An older server reports only the state. */
long long format_available_bytes(const json_t *disk)
{
    return (long long)disk_space_available((uint64_t)format_number(disk, "total_bytes"), (uint64_t)format_number(disk, "free_bytes"),
                                           (uint64_t)format_number(disk, "dead_bytes"));
}

bool format_disk_is_troubled(const json_t *disk)
{
    return format_flag(disk, "needs_attention") || strcmp(format_text(disk, "state"), "online") != 0;
}

static int by_place(const void *left, const void *right)
{
    const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
    const int order = strverscmp(format_text(a, "node"), format_text(b, "node"));
    return order != 0 ? order : strverscmp(format_text(a, "path"), format_text(b, "path"));
}

static int severity(const json_t *disk)
{
    const char *state = format_text(disk, "state");
    if (strcmp(state, "online") == 0) {
        return 0;
    }
    return strcmp(state, "full") == 0 ? 1 : 2;
}

static int worst_first(const void *left, const void *right)
{
    const int order = severity(*(json_t *const *)right) - severity(*(json_t *const *)left);
    return order != 0 ? order : by_place(left, right);
}

static bool has_media(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (json_is_string(json_object_get(json_array_get(rows, i), "medium"))) {
            return true;
        }
    }
    return false;
}

/* The API says "absent". */
static const char *state_word(const json_t *disk)
{
    return strcmp(format_text(disk, "state"), "absent") == 0 ? "offline" : format_text(disk, "state");
}

static void disk_print(const json_t *disk, bool shows_medium)
{
    char used[FORMAT_AMOUNT_BYTES], unused[FORMAT_AMOUNT_BYTES];
    const char *node = json_string_value(json_object_get(disk, "node")), *reason = json_string_value(json_object_get(disk, "reason"));
    const bool is_draining = strcmp(format_text(disk, "placement"), "draining") == 0;
    (void)printf("%-32s  %-8s  %10s  %10s  %9lld  ", format_text(disk, "id"), is_draining ? "draining" : state_word(disk),
                 format_bytes(format_number(disk, "used_bytes"), used), format_bytes(format_available_bytes(disk), unused),
                 format_number(disk, "shards"));
    if (shows_medium) {
        (void)printf("%-7s  ", format_disk_medium(disk));
    }
    (void)printf("%s%s%s", node != NULL ? node : "", node != NULL ? ":" : "", format_text(disk, "path"));
    (void)printf("%s%s\n", reason != NULL && *reason != '\0' ? "  # " : "", reason != NULL ? reason : "");
}

static void table_print(const json_t *disks)
{
    const bool shows_medium = has_media(disks);
    (void)printf("%-32s  %-8s  %10s  %10s  %9s  %sPATH\n", "DISK", "STATE", "USED", "FREE", "SHARDS", shows_medium ? "MEDIUM   " : "");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        disk_print(json_array_get(disks, i), shows_medium);
    }
}

void format_disks(const json_t *json)
{
    json_auto_t *disks = format_sorted(json_object_get(json, "disks"), by_place);
    table_print(disks);
}

static void media_print(const json_t *media)
{
    char used[FORMAT_AMOUNT_BYTES], unused[FORMAT_AMOUNT_BYTES], total[FORMAT_AMOUNT_BYTES];
    for (size_t i = 0; i < json_array_size(media); i++) {
        const json_t *row = json_array_get(media, i);
        (void)printf("%-12s  ", i == 0 ? "Capacity" : "");
        if (has_media(media)) {
            (void)printf("%s: ", format_disk_medium(row));
        }
        (void)printf("%lld of %lld disks online, %lld full; %s used, %s free of %s, with the reserve\n", format_number(row, "disks_online"),
                     format_number(row, "disks"), format_number(row, "disks_full"), format_bytes(format_number(row, "used_bytes"), used),
                     format_bytes(format_available_bytes(row), unused), format_bytes(format_number(row, "total_bytes"), total));
    }
}

static void troubled_print(const json_t *troubled)
{
    json_auto_t *disks = format_sorted(troubled, worst_first), *shown = json_array();
    const json_t *last_node = NULL;
    unsigned of_node = 0;
    for (size_t i = 0; i < json_array_size(disks) && json_array_size(shown) < TROUBLED_SHOWN; i++) {
        const json_t *node = json_object_get(json_array_get(disks, i), "node");
        of_node = json_is_string(node) && json_equal(node, last_node) ? of_node + 1 : 1;
        last_node = node;
        if (of_node <= NODE_DISKS_SHOWN || json_array_size(disks) <= TROUBLED_SHOWN) {
            (void)json_array_append(shown, json_array_get(disks, i));
        }
    }
    (void)printf("Disks         %zu %s attention\n", json_array_size(disks), json_array_size(disks) == 1 ? "needs" : "need");
    table_print(shown);
    if (json_array_size(shown) < json_array_size(disks)) {
        (void)printf("and %zu more: see 'cairn disk list --problems'\n", json_array_size(disks) - json_array_size(shown));
    }
}

void format_status_disks(const json_t *status)
{
    const json_t *disks = json_object_get(status, "disks");
    media_print(json_object_get(status, "media"));
    if (!format_flag(status, "disks_abridged")) {
        (void)printf("Disks\n");
        format_disks(status);
    } else if (json_array_size(disks) == 0) {
        (void)printf("Disks         none needs attention: 'cairn disk list' shows them all\n");
    } else {
        troubled_print(disks);
    }
}
