#include "identity/store/limits_walk.h"

#include "common/base/level.h"
#include "service/service_context.h"

#define PAGE_ARENA_BYTES (4u << 20)

/* Moves `after` to the page's last account, or empties it at the end. */
static enum errc page_visit(struct service_context *process, struct enc *after, limits_visit *visit, void *data, struct error *e)
{
    const struct meta_query query = { .type = META_QRY_LIMITS, .name = enc_slice(after) };
    struct arena arena;
    struct meta_op op;
    arena_init(&arena, PAGE_ARENA_BYTES);
    enum errc rc = wait_query(process->meta, process->completions, &arena, &op, &query, e);
    enc_reset(after);
    for (uint32_t i = 0; rc == ERRC_OK && i < op.identities.count; i++) {
        const struct slice account = op.identities.identities[i].access_key;
        struct meta_limits limits;
        if (!meta_limits_decode(op.identities.identities[i].record, &limits)) {
            rc = error_set(e, ERRC_CORRUPT, "an account's limits cannot be read");
            break;
        }
        visit(data, account, &limits);
        enc_reset(after);
        enc_raw(after, account.data, account.len);
    }
    meta_op_release(&op);
    arena_done(&arena);
    return rc;
}

enum errc limits_walk(struct service_context *process, limits_visit *visit, void *data, struct error *e)
{
    unsigned level = 0;
    enum errc rc = wait_level(process->meta, process->completions, &level, e);
    if (rc != ERRC_OK || level < LEVEL_TENANTS) {
        return rc;
    }
    struct enc after = ENC_INIT;
    do {
        rc = page_visit(process, &after, visit, data, e);
    } while (rc == ERRC_OK && after.len > 0);
    enc_free(&after);
    return rc;
}
