#include "gateway/request/handlers.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/mem.h"
#include "gateway/data/range_runs.h"
#include "gateway/request/dispatch.h"
#include "gateway/request/gateway_state.h"
#include "gateway/request/handler_request.h"
#include "gateway/request/shared_memory.h"
#include "gateway/request/website.h"

static struct slice slice_or(struct slice text, const char *otherwise)
{
    return text.len > 0 ? text : slice_str(otherwise);
}

struct gateway *gateway_create(const struct gateway_config *config)
{
    ASSERT(config->loop_count > 0);
    ASSERT(config->loop_count <= GATEWAY_LOOPS_MAX);
    ASSERT(config->store != NULL);
    struct gateway *gateway = mem_zalloc(sizeof(*gateway));
    gateway->config = *config;
    gateway->config.account = slice_or(config->account, ACCOUNT_ROOT);
    gateway->config.display_name = slice_or(config->display_name, ACCOUNT_ROOT_NAME);
    gateway->cipher = block_cipher_create(config->version_key);
    gateway->rates = rate_meters_create();
    gateway->meters = bucket_meters_create();
    gateway->range_runs = range_runs_create();
    gateway->listings = listing_turns_create(config->loop_count);
    transform_view_init(&gateway->transforms, config->transform_caller != NULL);
    account_canonical_id(gateway->config.account, gateway->canonical_id);
    gateway->memory = shared_memory_create();
    for (size_t i = 0; i <= config->loop_count; i++) {
        gateway->auth[i] = (struct auth_config){
            .identities = config->identities,
            .region = config->s3.region,
            .any_region = config->any_region,
            .accepts_v2 = config->accepts_signature_v2,
            .refuse_unsigned_without_tls = config->refuse_unsigned_without_tls,
            .answers_as_minio = config->answers_as_minio,
            .allow_anonymous = true,
            .cache = auth_key_cache_create(),
        };
        gateway->access[i] = access_cache_create();
        overload_init(&gateway->overload[i]);
    }
    return gateway;
}

void gateway_waits_end(struct gateway *gateway)
{
    atomic_store(&gateway->stops, true);
    rate_meters_lift(gateway->rates);
}

void gateway_destroy(struct gateway *gateway)
{
    if (gateway == NULL) {
        return;
    }
    ASSERT(atomic_load(&gateway->active) == 0);
    for (size_t i = 0; i <= gateway->config.loop_count; i++) {
        auth_key_cache_destroy(gateway->auth[i].cache);
        access_cache_destroy(gateway->access[i]);
    }
    ASSERT(gateway->watch == NULL);
    shared_memory_destroy(gateway->memory);
    rate_meters_destroy(gateway->rates);
    range_runs_destroy(gateway->range_runs);
    listing_turns_destroy(gateway->listings);
    bucket_meters_destroy(gateway->meters);
    transform_view_done(&gateway->transforms);
    block_cipher_destroy(gateway->cipher);
    mem_wipe(gateway, sizeof(*gateway));
    mem_free(gateway);
}

struct http_handler gateway_handler(struct gateway *gateway)
{
    return (struct http_handler){
        .on_request = dispatch_request,
        .on_bad_request = dispatch_bad_request,
        .data = gateway,
    };
}

struct http_handler gateway_website_handler(struct gateway *gateway)
{
    return (struct http_handler){
        .on_request = website_request,
        .on_bad_request = dispatch_bad_request,
        .data = gateway,
    };
}

void gateway_overload_changed(struct gateway *gateway, unsigned loop_index, enum overload_kind kind)
{
    const struct gateway_config *config = &gateway->config;
    if (config->overload_changed != NULL) {
        config->overload_changed(loop_index, kind == OVERLOAD_QUERIES ? "queries" : "commands",
                                 gateway->overload[loop_index].queues[kind].refusing);
    }
}

void gateway_make_ids(struct gateway *gateway, char *ret_id, char *ret_host_id)
{
    static const char digits[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
    uint8_t random[REQUEST_ID_BYTES + REQUEST_HOST_ID_BYTES / 4 * 3];
    env_random(gateway->config.env, random, sizeof(random));
    for (size_t i = 0; i < REQUEST_ID_BYTES; i++) {
        ret_id[i] = digits[random[i] % 36]; /* an opaque label: the slight bias is of no account */
    }
    ret_id[REQUEST_ID_BYTES] = '\0';
    size_t len = base64_encode(random + REQUEST_ID_BYTES, REQUEST_HOST_ID_BYTES / 4 * 3, ret_host_id);
    ASSERT(len == REQUEST_HOST_ID_BYTES);
}
