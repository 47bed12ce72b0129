#include "server/admin/migration/source_tiers.h"

#include "features/remote/pool/claim_list.h"
#include "features/service/json_set.h"
#include "server/server.h"

unsigned source_tiers_find(struct server *server, struct slice remote, struct slice bucket, json_t *tiers, struct error *e)
{
    CLAIM_LIST(claims);
    char room[REMOTE_SERVICE_BYTES];
    if (claim_list_read(&server->context, &claims, e) != ERRC_OK) {
        return 503;
    }
    const struct slice service = remote_claims_service(&claims, remote, room);
    for (const struct remote_claim *claim = claims.reserved; claim != NULL; claim = claim->next) {
        const bool is_certain = service.len > 0 && slice_equal(service, claim->service);
        if (claim->use == REMOTE_USE_TIER && (is_certain || slice_equal(bucket, claim->bucket))) {
            (void)json_array_append_new(tiers, json_pack("{s:o,s:o,s:b}", "class", json_safe_text(claim->holder), "bucket",
                                                         json_safe_text(claim->bucket), "is_certain", is_certain));
        }
    }
    return 200;
}
