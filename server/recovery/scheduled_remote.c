#include "server/recovery/scheduled_remote.h"

#include "common/base/mem.h"
#include "features/backup/remote_schedule.h"
#include "features/remote/pool/remote_config.h"

#define CONNECT_MS       5000
#define LIST_ARENA_BYTES (1u << 20)

struct scheduled_remote {
    char *place;
    const struct credentials *credentials;
    struct remote_config config;
    struct s3_client client;
};

static enum errc config_unseal(struct scheduled_remote *remote, struct slice stored, const char *name, struct error *e)
{
    struct arena arena;
    struct target_list list;
    uint8_t key[SEALED_BOX_KEY_BYTES];
    arena_init(&arena, LIST_ARENA_BYTES);
    server_targets_key(&(struct service_context){ .credentials = remote->credentials }, key);
    const struct target *target = target_list_decode(stored, &arena, &list) == ERRC_OK ? target_list_find(&list, slice_str(name)) : NULL;
    if (target == NULL || remote_config_unseal(key, target->name, target->box, &remote->config, NULL) != ERRC_OK) {
        (void)error_set(e, ERRC_NOT_FOUND, "its settings cannot be read: give --from");
    }
    mem_wipe(key, sizeof(key));
    arena_done(&arena);
    return e->code;
}

struct scheduled_remote *scheduled_remote_open(struct restore_session *session, struct error *e)
{
    json_auto_t *json = restore_session_setting_json(session, SETTING_BACKUP_SCHEDULE, e);
    const struct remote_schedule schedule = remote_schedule_parse(json);
    if (json != NULL && schedule.remote[0] == '\0') {
        return NULL;
    }
    struct scheduled_remote *remote = mem_zalloc(sizeof(*remote));
    struct enc stored = ENC_INIT;
    remote->place = mem_format("s3://%s/%s at the remote %s", schedule.bucket, schedule.prefix, schedule.remote);
    remote->credentials = &session->secrets.credentials;
    if (json != NULL && restore_session_setting(session, REMOTES_SETTING, &stored, e) == ERRC_OK &&
        config_unseal(remote, enc_slice(&stored), schedule.remote, e) == ERRC_OK) {
        remote->config.link.connect_ms = CONNECT_MS;
        remote->client.link = &remote->config.link;
        (void)snprintf(remote->client.endpoint, sizeof(remote->client.endpoint), "%s", remote->config.endpoint);
        (void)snprintf(remote->client.bucket, sizeof(remote->client.bucket), "%s", schedule.bucket);
        (void)snprintf(remote->client.prefix, sizeof(remote->client.prefix), "%s", schedule.prefix);
    }
    enc_free(&stored);
    return remote;
}

void scheduled_remote_close(struct scheduled_remote *remote)
{
    if (remote != NULL) {
        remote_config_end(&remote->config);
        mem_free(remote->place);
        mem_free(remote);
    }
}

const char *scheduled_remote_place(const struct scheduled_remote *remote)
{
    return remote->place;
}

struct remote_restore scheduled_remote_source(const struct scheduled_remote *remote)
{
    return (
        struct remote_restore){ .cluster = remote->credentials->cluster, .credentials = remote->credentials, .client = &remote->client };
}
