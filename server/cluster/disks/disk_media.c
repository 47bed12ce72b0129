#include "server/cluster/disks/disk_media.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/disks/cluster_watch.h"
#include "server/config/medium_option.h"

#include <stdio.h>

/* The option names a directory as it was given, which may be a link or a relative path. */
struct disk_medium disk_medium_of_dir(const struct server *server, const struct data_dir *dir)
{
    const struct server_options *options = &server->options;
    const char *name = dir->path;
    for (unsigned i = 0; i < options->dir_count; i++) {
        name = dir == &server->dirs.dirs[i] ? options->dirs[i] : name;
    }
    const uint8_t given = medium_option_find(options, name);
    if (given != MEDIUM_ANY) {
        return (struct disk_medium){ given, MEDIUM_FROM_OPTION };
    }
    return (struct disk_medium){ dir->medium, MEDIUM_DETECTED };
}

static struct disk_medium own_medium(struct server *server, struct disk_id id)
{
    struct disk_medium found = { 0 };
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (server->dirs.dirs[i].kind == DATA_DIR_KNOWN && disk_id_equal(server->dirs.dirs[i].disk, id)) {
            found = disk_medium_of_dir(server, &server->dirs.dirs[i]);
            break;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return found;
}

_Static_assert(sizeof(struct block_device) / 2 == DEVICE_TEXT_BYTES_MAX + 1, "a heartbeat has room for the name and the serial number");

static struct block_device own_device(struct server *server, struct disk_id id)
{
    struct block_device found = { .name = "" };
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (server->dirs.dirs[i].kind == DATA_DIR_KNOWN && disk_id_equal(server->dirs.dirs[i].disk, id)) {
            found = server->dirs.dirs[i].block;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
    return found;
}

void disk_media_add(struct server *server, struct slice report, bool with_devices, struct enc *out)
{
    struct node_disk_status_reply *disks = mem_alloc(sizeof(*disks));
    if (node_disk_status_reply_decode(report, disks) == ERRC_OK) {
        struct block_device *devices = mem_zalloc((disks->count + 1) * sizeof(*devices));
        for (uint32_t i = 0; i < disks->count; i++) {
            struct node_disk_status_entry *entry = &disks->entries[i];
            const struct disk_medium own = own_medium(server, entry->disk);
            entry->medium = own.medium;
            entry->medium_source = own.source;
            if (with_devices) {
                devices[i] = own_device(server, entry->disk);
                entry->device = slice_str(devices[i].name);
                entry->serial = slice_str(devices[i].serial);
            }
        }
        node_disk_status_reply_encode(out, disks);
        mem_free(devices);
    }
    mem_free(disks);
}

void disk_device_renew(struct server *server, struct disk_id disk)
{
    struct node_log_view view;
    if (node_log_view(server->node, disk, &view) != ERRC_OK) {
        return;
    }
    const struct block_device found = medium_detect_device(MEDIUM_SYSFS, view.device);
    (void)pthread_mutex_lock(&server->dirs_lock);
    for (unsigned i = 0; i < server->dirs.count; i++) {
        if (disk_id_equal(server->dirs.dirs[i].disk, disk)) {
            server->dirs.dirs[i].block = found;
        }
    }
    (void)pthread_mutex_unlock(&server->dirs_lock);
}

struct block_device disk_device_of(struct server *server, struct disk_id disk, const struct node_disk_status_entry *entry)
{
    if (server->cluster == NULL) {
        return own_device(server, disk);
    }
    struct block_device found = { .name = "" };
    if (entry != NULL && entry->device.len > 0) {
        (void)snprintf(found.name, sizeof(found.name), "%.*s", (int)entry->device.len, (const char *)entry->device.data);
        (void)snprintf(found.serial, sizeof(found.serial), "%.*s", (int)entry->serial.len, (const char *)entry->serial.data);
    }
    return found;
}

struct report_search {
    struct disk_id disk;
    struct disk_medium found;
};

static void on_heard(void *data, const struct cluster_heard *heard)
{
    struct report_search *search = data;
    struct node_disk_status_reply *disks = mem_alloc(sizeof(*disks));
    const bool is_valid = node_disk_status_reply_decode(enc_slice(&heard->disks), disks) == ERRC_OK;
    for (uint32_t i = 0; is_valid && i < disks->count; i++) {
        if (disk_id_equal(disks->entries[i].disk, search->disk)) {
            search->found = (struct disk_medium){ disks->entries[i].medium, disks->entries[i].medium_source };
        }
    }
    mem_free(disks);
}

struct disk_medium disk_medium_reported(struct server *server, const struct meta_disk *disk)
{
    if (server->cluster == NULL) {
        return own_medium(server, disk->id);
    }
    struct report_search search = { .disk = disk->id };
    cluster_hearing_show(server->cluster, disk->node, on_heard, &search);
    return search.found;
}

void disk_medium_inherit(struct meta_disk *disk, const struct meta_disk *from)
{
    if (from != NULL) {
        disk->medium = from->medium;
        disk->medium_source = from->medium_source;
    }
}

bool disk_medium_follow(struct server *server, struct meta_disk *disk, struct disk_medium reported)
{
    const bool differs = reported.medium != disk->medium || reported.source != disk->medium_source;
    if (!differs || reported.medium == MEDIUM_ANY || disk->medium_source == MEDIUM_FROM_COMMAND ||
        voter_level(server->voter) < LEVEL_MEDIA) {
        return false;
    }
    disk->medium = reported.medium;
    disk->medium_source = reported.source;
    return true;
}

enum errc disk_medium_put(struct server *server, const struct meta_disk *disk, struct error *e)
{
    const enum errc rc = cluster_disk_state_put(server, disk, disk->state, e);
    if (rc == ERRC_OK) {
        char id[ID_HEX_BYTES];
        id_hex(disk->id.bytes, id);
        LOG_INFO(log_event("disk_medium"), log_text("disk", id), log_slice("path", disk->path),
                 log_text("medium", medium_disk_name(disk->medium)), log_text("source", medium_source_name(disk->medium_source)));
    }
    return rc;
}
