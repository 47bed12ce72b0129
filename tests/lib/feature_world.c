#include "tests/lib/feature_world.h"

#include "common/base/mem.h"
#include "common/rpc/rpc_schema.h"
#include "features/kms/kms_record.h"

static void channel_call(struct rpc_channel *channel, struct rpc_call *call)
{
    struct feature_world *world = container_of(channel, struct feature_world, channel);
    struct fixture *f = &world->machine;
    struct error e = ERROR_INIT;
    enum errc rc = world->failure;
    if (rc == ERRC_OK && call->method == RPC_META_QUERY) {
        rc = machine_query(f->machine, call->head, false, &call->reply, &e);
    } else if (rc == ERRC_OK) {
        rc = machine_apply(f->machine, ++f->index, 0, call->head, &call->reply, &e);
    }
    rpc_call_finish(call, rc);
}

static void post_at_once(struct executor *executor, struct task *task)
{
    (void)executor;
    task->run(task);
}

int feature_world_open(void **state)
{
    static const struct rpc_channel_vt channel_vt = { channel_call };
    static const struct executor_vt executor_vt = { .post = post_at_once };
    static const struct service_hooks hooks = { .key_terms_add = kms_record_terms_add };
    static const struct credentials credentials = { .cluster_secret = { 1, 2, 3 } };
    struct feature_world *world = *state = mem_zalloc(sizeof(*world));
    turn_env_init(&world->env);
    fixture_open(&world->machine);
    fixture_level(&world->machine, LEVEL_TENANTS);
    world->channel.vt = &channel_vt;
    world->at_once = (struct executor){ &executor_vt, &world->env.env };
    metadata_client_init(&world->meta, &world->channel, &world->env.env, 0);
    world->process = (struct service_context){ .env = &world->env.env,
                                               .hooks = &hooks,
                                               .credentials = &credentials,
                                               .meta = &world->meta,
                                               .completions = &world->at_once,
                                               .class_k = 1,
                                               .class_m = 1,
                                               .region = "here" };
    (void)pthread_mutex_init(&world->process.identities_lock, NULL);
    return 0;
}

int feature_world_close(void **state)
{
    struct feature_world *world = *state;
    turn_env_done(&world->env);
    metadata_client_done(&world->meta);
    fixture_close(&world->machine);
    (void)pthread_mutex_destroy(&world->process.identities_lock);
    mem_free(world);
    return 0;
}
