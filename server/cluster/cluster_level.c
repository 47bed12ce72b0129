#include "server/cluster/cluster_level.h"

#include "common/base/build_id.h"
#include "common/base/crypto/aead.h"
#include "common/base/level.h"
#include "common/io/log.h"
#include "server/cluster/cluster.h"
#include "server/cluster/voter_links.h"

#include <stdio.h>
#include <string.h>

struct program {
    char version[IDENTITY_TEXT_BYTES]; /* a build id */
    unsigned level; /* 0: not heard of now */
};

static struct program program_of(struct server *server, struct node_id node)
{
    struct program program = { .level = 0 };
    struct cluster_heard heard;
    if (node_id_equal(node, server->node_id)) {
        (void)snprintf(program.version, sizeof(program.version), "%s", build_id());
        program.level = level_ours();
        return program;
    }
    if (cluster_hearing_find(server->cluster, node, &heard)) {
        memcpy(program.version, heard.version, sizeof(program.version));
        program.level = env_now_ns(server->env) - heard.at_ns < CLUSTER_SILENT_NS ? heard.level : 0;
    }
    (void)voter_links_program(server, node, program.version, &program.level);
    return program;
}

void cluster_program_json(struct server *server, struct node_id node, json_t *json)
{
    const struct program program = program_of(server, node);
    (void)json_object_set_new(json, "version", json_stringn(program.version, strcspn(program.version, "+")));
    (void)json_object_set_new(json, "commit", json_string(build_id_commit(program.version)));
    (void)json_object_set_new(json, "level", program.level > 0 ? json_integer((json_int_t)program.level) : json_null());
}

json_t *cluster_links_json(struct server *server, const struct meta_cluster_reply *map)
{
    json_t *older = json_array();
    for (uint32_t i = 0; i < map->node_count; i++) {
        const struct meta_node *node = &map->nodes[i];
        unsigned level = node->state != META_NODE_REMOVED_FOR_EVER ? program_of(server, node->id).level : 0;
        if (level > 0 && level < LEVEL_RECORDS) {
            (void)json_array_append_new(older, json_stringn((const char *)node->name.data, node->name.len));
        }
    }
    return json_pack("{s:s,s:s,s:o,s:b}", "tls", "user space", "cipher", aead_fastest_name(), "older", older, "follower_reads",
                     voter_level(server->voter) >= LEVEL_READS);
}

static enum errc level_put(struct server *server, unsigned level, struct error *e)
{
    struct enc value = ENC_INIT;
    META_CALL(call);
    enc_uint(&value, level);
    const struct meta_command command = { .type = META_CMD_SETTING_PUT,
                                          .setting_put = { slice_str(META_SETTING_LEVEL), enc_slice(&value) } };
    enum errc rc = meta_call_propose(&server->context, &call, &command, e);
    if (rc == ERRC_OK && call.op.result.outcome == META_OK) { /* STALE: it is there already */
        LOG_INFO(log_event("level_raised"), log_u64("level", level));
    }
    enc_free(&value);
    return rc;
}

/* Gateways come and go, and nobody takes them out of the map: one that is silent counts for nothing. */
static bool counts(struct server *server, const struct meta_node *node)
{
    return node->state != META_NODE_REMOVED_FOR_EVER && !(node->role == ROLE_GATEWAY && cluster_node_silent(server, node->id));
}

unsigned cluster_level_spoken(struct server *server, const struct meta_cluster_reply *map)
{
    unsigned spoken = level_ours();
    for (uint32_t i = 0; i < map->node_count; i++) {
        if (counts(server, &map->nodes[i])) {
            unsigned level = program_of(server, map->nodes[i].id).level;
            spoken = level < spoken ? level : spoken;
        }
    }
    return spoken;
}

void cluster_level_follow(struct server *server, const struct meta_cluster_reply *map)
{
    struct error e = ERROR_INIT;
    unsigned spoken = cluster_level_spoken(server, map);
    if (spoken <= voter_level(server->voter)) {
        return;
    }
    cluster_topology_plan_later(server); /* a higher level may allow more groups */
    if (level_put(server, spoken, &e) != ERRC_OK) {
        LOG_WARN(log_event("level_not_raised"), log_error_of(&e)); /* the next look tries again */
    }
}

enum errc server_level_settle(struct server *server, struct error *e)
{
    return level_ours() > voter_level(server->voter) && level_ours() > LEVEL_FIRST ? level_put(server, level_ours(), e) : ERRC_OK;
}
