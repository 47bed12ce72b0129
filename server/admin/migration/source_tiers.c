#include "server/admin/migration/source_tiers.h"

#include "features/remote/pool/remote_config.h"
#include "server/cluster/class_codes.h"
#include "server/server.h"

static bool is_same_service(const struct target *a, const struct target *b)
{
    char a_room[REMOTE_SERVICE_BYTES], b_room[REMOTE_SERVICE_BYTES];
    return a != NULL && b != NULL && slice_equal(remote_service(a, a_room), remote_service(b, b_room));
}

unsigned source_tiers_find(struct server *server, struct slice remote, struct slice bucket, json_t *tiers, struct error *e)
{
    META_CALL(call);
    struct storage_classes classes;
    struct target_list remotes;
    if (class_list_get(server, &classes, e) != ERRC_OK || remotes_read(&server->context, &call, &remotes, e) != ERRC_OK) {
        return 503;
    }
    for (unsigned i = 0; i < classes.count; i++) {
        const struct storage_class *class = &classes.classes[i];
        if (!storage_class_is_remote(class)) {
            continue;
        }
        const bool is_certain =
            is_same_service(target_list_find(&remotes, remote), target_list_find(&remotes, slice_str(class->tier.remote)));
        if (is_certain || slice_equal_str(bucket, class->tier.bucket)) {
            (void)json_array_append_new(
                tiers, json_pack("{s:s,s:s,s:b}", "class", class->name, "bucket", class->tier.bucket, "is_certain", is_certain));
        }
    }
    return 200;
}
