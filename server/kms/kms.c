#include "server/kms/kms.h"

#include "common/base/list.h"
#include "common/base/mem.h"
#include "server/kms/cluster_key.h"
#include "server/kms/key_answer.h"
#include "server/server.h"

struct kms {
    struct key_service service;
    struct cluster_key *cluster_key;
};

static bool kms_ask(struct key_service *service, struct key_call *call)
{
    struct kms *kms = container_of(service, struct kms, service);
    if (call->step == KEY_CLUSTER_MAKE) {
        return cluster_key_make(kms->cluster_key, call);
    }
    if (call->step == KEY_CLUSTER_OPEN) {
        cluster_key_open(kms->cluster_key, call);
    } else {
        key_refuse(call, KEY_NOT_FOUND, "There is no such key.");
    }
    return true;
}

void kms_start(struct server *server)
{
    struct kms *kms = mem_zalloc(sizeof(*kms));
    const char *defaults = server_bucket_defaults(&server->options);
    kms->service = (struct key_service){ .ask = kms_ask, .seals_all = strcmp(server->options.encryption, "on") == 0,
                                         .seals_by_default = defaults != NULL && strcmp(defaults, "aws") == 0 };
    kms->cluster_key = cluster_key_create(server);
    server->store.keys = &kms->service;
}

void kms_stop(struct server *server)
{
    if (server->store.keys == NULL) {
        return;
    }
    struct kms *kms = container_of(server->store.keys, struct kms, service);
    server->store.keys = NULL;
    cluster_key_destroy(kms->cluster_key);
    mem_free(kms);
}
