#include "server/admin/cluster/quorum_view.h"

#include "common/base/mem.h"
#include "server/cluster/cluster.h"
#include "server/cluster/cluster_level.h"
#include "server/server.h"

#include <string.h>

#define MAP_ARENA_BYTES (4u << 20)

static bool is_reachable(struct server *server, struct node_id node)
{
    char version[IDENTITY_TEXT_BYTES];
    unsigned level = 0;
    return node_id_equal(node, server->node_id) || (voter_links_program(server, node, version, &level) && level > 0);
}

static void process_describe(struct server *server, const struct meta_cluster_reply *map, struct node_id id, json_t *json)
{
    const struct meta_node *node = meta_cluster_node(map, id);
    struct voter_book book;
    voter_links_book(server, &book);
    const char *known = node_id_equal(id, server->node_id) ? server->cluster->identity.address : voter_book_address(&book, id);
    cluster_program_json(server, id, json);
    if (node != NULL) {
        (void)json_object_set_new(json, "name", json_stringn((const char *)node->name.data, node->name.len));
        (void)json_object_set_new(json, "address", json_stringn((const char *)node->address.data, node->address.len));
    }
    if (known != NULL) {
        (void)json_object_set_new(json, "address", json_string(known));
    }
    (void)json_object_set_new(json, "reachable", json_boolean(is_reachable(server, id)));
}

static json_t *member_json(struct server *server, const struct meta_cluster_reply *map, const struct voter_member_status *member,
                           uint64_t last_index)
{
    char self[ID_HEX_BYTES];
    id_hex(server->node_id.bytes, self);
    const char *node = member->self ? self : member->node;
    bool knows_lag = member->match_index > 0 && last_index >= member->match_index; /* only the leader does */
    json_t *json = json_pack(
        "{s:s,s:s,s:b,s:o,s:s,s:s}", "node", node, "role", member->votes ? "voter" : "stand-by", "leads", member->leads, "entries_behind",
        knows_lag ? json_integer((json_int_t)(last_index - member->match_index)) : json_null(), "name", "", "address", "");
    struct node_id id;
    if (id_from_hex(node, strlen(node), id.bytes)) {
        process_describe(server, map, id, json);
    }
    return json;
}

json_t *quorum_view_json(struct server *server)
{
    struct voter_status *status = mem_zalloc(sizeof(*status));
    struct meta_cluster_reply map;
    struct enc bytes = ENC_INIT;
    struct arena arena;
    arena_init(&arena, MAP_ARENA_BYTES);
    voter_status(server->voter, status);
    if (!voter_own_map(server, &arena, &bytes, &map)) {
        map = (struct meta_cluster_reply){ .node_count = 0 };
    }
    json_t *members = json_array();
    for (unsigned i = 0; i < status->member_count; i++) {
        (void)json_array_append_new(members, member_json(server, &map, &status->members[i], status->applied_index));
    }
    json_t *json = json_pack("{s:b,s:I,s:I,s:I,s:I,s:o}", "leads", status->leading, "level", (json_int_t)status->level, "term",
                             (json_int_t)status->term, "commit_index", (json_int_t)status->commit_index, "applied_index",
                             (json_int_t)status->applied_index, "members", members);
    arena_done(&arena);
    enc_free(&bytes);
    mem_free(status);
    return json;
}

bool quorum_view_leader(struct server *server, struct node_id *ret_leader)
{
    *ret_leader = server->node_id;
    if (voter_leads(server->voter)) {
        return true;
    }
    struct voter_status status;
    voter_status(server->voter, &status);
    for (unsigned i = 0; i < status.member_count; i++) {
        const struct voter_member_status *member = &status.members[i];
        if (member->leads && !member->self) {
            if (!id_from_hex(member->node, strlen(member->node), ret_leader->bytes)) {
                *ret_leader = (struct node_id){ { 0 } };
            }
            return true;
        }
    }
    return false;
}

/* One voter cannot tell a lost majority from a cut cable, and recovering it beside a running majority would make two clusters. */
char *quorum_view_waiting_text(struct server *server)
{
    json_t *view = quorum_view_json(server);
    const json_t *members = json_object_get(view, "members");
    struct enc names = ENC_INIT;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const char *name = json_string_value(json_object_get(member, "name"));
        bool votes = strcmp(json_string_value(json_object_get(member, "role")), "voter") == 0;
        if (votes && !json_is_true(json_object_get(member, "reachable"))) {
            enc_format(&names, "%s%s", names.len > 0 ? ", " : "",
                       name[0] != '\0' ? name : json_string_value(json_object_get(member, "address")));
        }
    }
    char *text = names.len > 0
                     ? mem_format("the metadata has no leader that this voter reaches: waiting for %.*s. It may only be cut off: ask "
                                  "them with --admin, or start them. Only if their data is lost, run 'cairn recovery restore'",
                                  (int)names.len, (const char *)names.data)
                     : mem_strdup("the metadata has no leader, or the leader is still starting: the voters' logs have the cause. "
                                  "Next: cairn metadata list");
    enc_free(&names);
    json_decref(view);
    return text;
}
