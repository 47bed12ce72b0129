#include "server/cluster/file_identity.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "server/cluster/cluster.h"
#include "server/cluster/survey_desk.h"
#include "server/cluster/voter_folders.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>

#define ZFS_MAGIC        0x2fc12fc1
#define POLL_NS          20000000L
#define INODE_MARK_BYTES (ID_BYTES + 8)

/* Others, such as XFS, derive it from the device's number, which can change at a reboot. */
static uint64_t file_system_id(const char *path)
{
    struct statfs found;
    uint64_t id = 0;
    if (statfs(path, &found) == 0 && (found.f_type == EXT4_SUPER_MAGIC || found.f_type == BTRFS_SUPER_MAGIC || found.f_type == ZFS_MAGIC)) {
        memcpy(&id, &found.f_fsid, sizeof(id));
    }
    return id;
}

static void identity_set(json_t *identities, const uint8_t id[ID_BYTES], uint64_t inode, uint64_t birth_ns, uint64_t file_system)
{
    char name[ID_HEX_BYTES];
    id_hex(id, name);
    (void)json_object_set_new(identities, name, json_pack("[I,I,I]", (json_int_t)inode, (json_int_t)birth_ns, (json_int_t)file_system));
}

static void identity_read(json_t *identities, const uint8_t id[ID_BYTES], const char *path)
{
    struct statx found;
    if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &found) == 0) {
        const uint64_t birth_ns = (uint64_t)found.stx_btime.tv_sec * 1000000000u + found.stx_btime.tv_nsec;
        identity_set(identities, id, found.stx_ino, (found.stx_mask & STATX_BTIME) != 0 ? birth_ns : 0, file_system_id(path));
    }
}

/* The same one at every start: the voter's first for as long as it exists, and then the one with the lowest id. */
static struct voter_dir folder_choose(const struct server *server)
{
    struct voter_dir folders[VOTER_DIRS_MAX];
    const unsigned count = voter_folders_list(server, folders);
    struct voter_dir chosen = folders[0];
    for (unsigned i = 0; i < count; i++) {
        if (memcmp(folders[i].disk.bytes, server->node_id.bytes, ID_BYTES) == 0) {
            return folders[i];
        }
        chosen = memcmp(folders[i].disk.bytes, chosen.disk.bytes, ID_BYTES) < 0 ? folders[i] : chosen;
    }
    return chosen;
}

json_t *file_identities_read(const struct server *server)
{
    json_t *identities = json_object();
    if (server->cluster != NULL) { /* the folder, because a voter replaces each of its files now and then */
        const struct voter_dir folder = folder_choose(server);
        identity_read(identities, folder.disk.bytes, folder.path);
        return identities;
    }
    for (const struct data_dir *dir = server->dirs.dirs; dir < server->dirs.dirs + server->dirs.count; dir++) {
        if (dir->kind == DATA_DIR_KNOWN) {
            char *path = mem_format("%s/disk", dir->path);
            identity_read(identities, dir->disk.bytes, path);
            mem_free(path);
        }
    }
    return identities;
}

void file_identities_renew(const struct server *server, json_t *own)
{
    if (server->cluster == NULL) {
        return;
    }
    const struct voter_dir folder = folder_choose(server);
    char name[ID_HEX_BYTES];
    id_hex(folder.disk.bytes, name);
    if (json_object_get(own, name) == NULL) {
        (void)json_object_clear(own);
        identity_read(own, folder.disk.bytes, folder.path);
    }
}

static void answer_add(struct server *server, uint64_t ticket, json_t *identities)
{
    while (survey_desk_is_pending(server->surveys, ticket) && atomic_load(&server->context.ready)) {
        (void)nanosleep(&(struct timespec){ .tv_nsec = POLL_NS }, NULL);
    }
    struct enc text = survey_desk_close(server->surveys, ticket);
    json_auto_t *answer = json_loadb((const char *)text.data, text.len, 0, NULL);
    (void)json_object_update(identities, json_object_get(answer, "identities")); /* an older release answers with an error */
    enc_free(&text);
}

bool file_identities_survey(struct server *server, json_t *identities)
{
    if (server->cluster == NULL) {
        return true;
    }
    const struct slice question = slice_str("{\"topic\":\"" FILE_IDENTITY_SURVEY_TOPIC "\"}");
    struct metadata_voter voters[CLUSTER_VOTERS_MAX];
    uint64_t tickets[CLUSTER_VOTERS_MAX];
    const unsigned count = voter_links_list(server, voters);
    unsigned asked_count = 0, voting_count = 0;
    for (unsigned i = 0; i < count; i++) {
        if (!node_id_equal(voters[i].node, server->cluster->identity.node)) {
            tickets[asked_count++] = survey_desk_ask(server->surveys, voters[i].node, voters[i].channel, question);
        }
    }
    for (unsigned i = 0; i < asked_count; i++) {
        answer_add(server, tickets[i], identities);
    }
    struct voter_status status;
    voter_status(server->voter, &status);
    for (unsigned i = 0; i < status.member_count; i++) {
        voting_count += status.members[i].votes;
    }
    return 2 * json_object_size(identities) > voting_count;
}

json_t *file_identities_of_inodes(struct slice setting)
{
    json_t *identities = json_object();
    for (; setting.len >= INODE_MARK_BYTES; setting = slice_skip(setting, INODE_MARK_BYTES)) {
        identity_set(identities, setting.data, load_le64(setting.data + ID_BYTES), 0, 0);
    }
    return identities;
}

static bool has_changed(const json_t *before, const json_t *now)
{
    for (size_t i = 0; i < json_array_size(now); i++) {
        const json_int_t one = json_integer_value(json_array_get(before, i)), other = json_integer_value(json_array_get(now, i));
        if (one != 0 && other != 0 && one != other) {
            return true;
        }
    }
    return false;
}

bool file_identities_differ(const json_t *stored, json_t *present, bool are_voters)
{
    const bool are_new_unchanged = are_voters && json_object_size(stored) == 1;
    unsigned known_count = 0, changed_count = 0;
    for (void *at = json_object_iter(present); at != NULL; at = json_object_iter_next(present, at)) {
        const json_t *before = json_object_get(stored, json_object_iter_key(at));
        known_count += before != NULL || are_new_unchanged;
        changed_count += has_changed(before, json_object_iter_value(at));
    }
    return 2 * changed_count > known_count;
}
