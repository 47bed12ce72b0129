#include "tools/cli/cluster/backup_destination.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"

#include <stdlib.h>

#define DESTINATIONS "/admin/v1/metadata/backup-destinations"
#define HISTORY_SHIFT 32 /* a restore, or a recovery from one voter, adds at least 2^32 to the term */

/* oldest_index 0: it is left out. */
static enum errc destination_post(const struct backup_destination *destination, uint64_t oldest_index, json_t **ret_json, struct error *e)
{
    const struct s3_client *client = destination->client;
    json_t *body = json_object();
    (void)json_object_set_new(body, "name", json_sprintf("%s/%s/%s", client->endpoint, client->bucket, client->prefix));
    if (oldest_index > 0) {
        (void)json_object_set_new(body, "oldest_index", json_integer((json_int_t)oldest_index));
    }
    char *text = json_dumps(body, JSON_COMPACT);
    const enum errc rc = admin_request(&destination->call->connection, "POST", DESTINATIONS, text, ret_json, e);
    free(text);
    json_decref(body);
    return rc;
}

static void key_ignore(void *data, const char *key)
{
    (void)data;
    (void)key;
}

enum errc backup_destination_test(const struct backup_destination *destination, struct error *e)
{
    return s3_client_list(destination->client, "no-cluster/", key_ignore, NULL, e);
}

enum errc backup_destination_register(struct backup_destination *destination, struct error *e)
{
    json_auto_t *json = NULL;
    const enum errc rc = destination_post(destination, 0, &json, e);
    if (rc == ERRC_UNSUPPORTED || rc == ERRC_NOT_FOUND) { /* the leader is of an earlier release */
        error_clear(e);
        return ERRC_OK;
    }
    destination->is_tracked = format_flag(json, "tracked");
    destination->is_new |= format_flag(json, "new");
    destination->has_tiered_data = format_flag(json, "has_tiered_data");
    destination->oldest_index = (uint64_t)format_number(json, "oldest_index");
    return rc;
}

enum errc backup_destination_confirm(struct backup_destination *destination, const struct backup *backup, struct error *e)
{
    const enum errc rc = destination->is_tracked ? backup_destination_register(destination, e) : ERRC_OK;
    if (rc == ERRC_OK && destination->oldest_index > backup->index) {
        return error_set(e, ERRC_CONFLICT, "a newer backup to this destination finished first: do not run several at a time");
    }
    return rc;
}

struct oldest_search {
    const struct backup_destination *destination;
    const struct backup *made;
    uint64_t index, reported_index;
    enum errc status;
    struct error error;
};

/* Names are ordered by a wall clock, so all lists are read, unless the backup that the cluster knows as the oldest is still there. */
static void backup_visit(void *data, const char *name)
{
    struct oldest_search *search = data;
    const struct backup_destination *destination = search->destination;
    struct backup backup;
    if (search->status != ERRC_OK || (!destination->is_new && search->index == destination->oldest_index)) {
        return;
    }
    uint64_t index = destination->oldest_index; /* a damaged list may be repaired, so it releases nothing */
    search->status = backup_read(destination->client, search->made->cluster, name, &backup, &search->error);
    if (search->status == ERRC_OK) {
        /* Neither does one of a lost history, whose index does not tell which of our deletions it has seen. */
        const bool is_comparable = backup.term >> HISTORY_SHIFT == search->made->term >> HISTORY_SHIFT;
        index = is_comparable || backup.index < index ? backup.index : index;
        backup_free(&backup);
    } else if (search->status == ERRC_CORRUPT || search->status == ERRC_NOT_FOUND) {
        search->status = ERRC_OK;
        error_clear(&search->error);
    }
    search->index = index < search->index ? index : search->index;
}

static enum errc oldest_report(struct oldest_search *search, struct error *e)
{
    json_auto_t *json = NULL;
    const enum errc rc = backup_names(search->destination->client, search->made->cluster, backup_visit, search, e);
    if (rc != ERRC_OK) {
        return rc;
    }
    if (search->status != ERRC_OK) {
        return error_set(e, search->status, "%s", search->error.text);
    }
    if (search->index == search->reported_index) {
        return ERRC_OK;
    }
    search->reported_index = search->index;
    return destination_post(search->destination, search->index, &json, e);
}

enum errc backup_destination_report(const struct backup_destination *destination, const struct backup *made, struct error *e)
{
    struct oldest_search search = { .destination = destination, .made = made, .index = made->index, .error = ERROR_INIT };
    if (!destination->is_tracked) {
        return ERRC_OK;
    }
    const enum errc rc = oldest_report(&search, e);
    if (rc != ERRC_OK || search.index <= destination->oldest_index) {
        return rc;
    }
    return oldest_report(&search, e); /* a slower run may have finished an older backup since the listing */
}

static void destinations_print(const json_t *json)
{
    size_t i;
    json_t *row;
    char unused[FORMAT_AMOUNT_BYTES];
    (void)printf("%12s  %-14s  %s\n", "OLDEST INDEX", "UNUSED FOR", "DESTINATION");
    json_array_foreach(json_object_get(json, "destinations"), i, row)
    {
        (void)printf("%12lld  %-14s  %s\n", format_number(row, "oldest_index"),
                     format_duration(format_number(row, "unused_seconds"), unused), format_text(row, "name"));
    }
}

int metadata_backup_destinations_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", DESTINATIONS, NULL, destinations_print);
}

static void forgotten_print(const json_t *json)
{
    (void)printf("Deleted tiered data and emptied packed extents are no longer kept for the backups at %s.\n", format_text(json, "name"));
}

int metadata_forget_backups_command(const struct command_call *call)
{
    return admin_post_print(call, DESTINATIONS "/forget", admin_body_text(json_object(), "name", call->arguments[0]), forgotten_print);
}
