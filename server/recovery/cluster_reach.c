#include "server/recovery/cluster_reach.h"

#include "common/base/for_each.h"
#include "common/base/mem.h"
#include "common/messages/recovery_messages.h"
#include "common/rpc/rpc_epoch.h"
#include "common/rpc/rpc_schema.h"
#include "server/cluster/cluster.h"

#include <sys/param.h>
#include <unistd.h>

#define CONNECT_MS     3000
#define CALL_NS        UINT64_C(15000000000)
#define OPENING_WAIT_S 120
#define LEADER_WAIT_S  5 /* a storage node needs this long to notice that its leader is gone */

enum errc cluster_reach_open(struct cluster_reach *reach, struct recovery_file *secrets, struct error *e)
{
    struct env *env = env_real();
    *reach = (struct cluster_reach){ .secrets = secrets, .completions = env->vt->executor_create(env, "server", 1) };
    reach->guessed_ca_pem = mem_strdup(secrets->ca_pem);
    (void)rpc_epoch_raise(RPC_EPOCH_ANY);
    if (certificate_key_create(&reach->key_pem, e) != ERRC_OK || cluster_node_id_of(reach->key_pem, &reach->self, e) != ERRC_OK ||
        loop_create(env, "rpc-out", &reach->loop, e) != ERRC_OK) {
        return e->code;
    }
    return loop_start(reach->loop, e);
}

void cluster_reach_close(struct cluster_reach *reach)
{
    while (reach->processes != NULL) {
        struct reached_process *process = reach->processes;
        reach->processes = process->next;
        if (process->client != NULL) {
            wait_client_end(process->client);
        }
        mem_free(process->address);
        mem_free(process);
    }
    if (reach->loop != NULL) {
        loop_stop(reach->loop);
        loop_destroy(reach->loop);
    }
    if (reach->completions != NULL) {
        executor_destroy(reach->completions);
    }
    for (unsigned i = 0; i < reach->tls_count; i++) {
        tls_context_destroy(reach->tls[i]);
    }
    certificate_key_free(reach->key_pem);
    mem_free(reach->guessed_ca_pem);
    id_table_free(&reach->disks);
}

/* The keys of later certificate authorities are derived, so certificates that are made here are as good as the cluster's. */
static enum errc tls_add(struct cluster_reach *reach, struct error *e)
{
    const struct authority_secret secret = { reach->secrets->ca_key_pem, &reach->secrets->credentials };
    const int64_t now_s = (int64_t)(env_wall_ms(env_real()) / 1000);
    char *certificate = NULL, *next = NULL;
    const struct certificate_identity identity = authority_restore_identity(secret.credentials->cluster, reach->self, ROLE_METADATA, now_s);
    if (authority_issue(reach->guessed_ca_pem, secret, reach->key_pem, &identity, &certificate, e) == ERRC_OK &&
        authority_bundle_advance(reach->guessed_ca_pem, secret, now_s, &next, e) == ERRC_OK &&
        tls_context_create(&(struct tls_material){ reach->guessed_ca_pem, certificate, reach->key_pem }, &reach->tls[reach->tls_count],
                           e) == ERRC_OK) {
        reach->tls_count++;
        mem_free(reach->guessed_ca_pem);
        reach->guessed_ca_pem = mem_strdup(next);
    }
    mem_free(certificate);
    mem_free(next);
    return e->code;
}

enum errc cluster_reach_call(struct cluster_reach *reach, struct reached_process *process, uint16_t method, struct slice head,
                             struct enc *ret_reply, struct error *e)
{
    struct rpc_call call = { .method = method, .head = head, .deadline_ns = env_now_ns(env_real()) + CALL_NS };
    const enum errc rc = wait_call(rpc_client_channel(process->client), reach->completions, &call);
    enc_reset(ret_reply);
    if (rc == ERRC_OK) {
        process->id = call.served.node;
        enc_raw(ret_reply, call.reply.data, call.reply.len);
    } else {
        (void)error_set(e, rc, "%s", call.error.code != ERRC_OK ? call.error.text : errc_text(rc));
    }
    rpc_call_release(&call);
    return rc;
}

static bool connects_with(struct cluster_reach *reach, struct reached_process *process, struct tls_context *tls, struct error *e)
{
    struct enc reply = ENC_INIT;
    process->client = rpc_client_create(&(struct rpc_client_config){ .env = env_real(),
                                                                     .loop = reach->loop,
                                                                     .tls = tls,
                                                                     .address = process->address,
                                                                     .cluster = reach->secrets->credentials.cluster,
                                                                     .self = reach->self,
                                                                     .role = process->role,
                                                                     .connect_ms = CONNECT_MS });
    if (cluster_reach_call(reach, process, process->role == ROLE_METADATA ? RPC_META_LEADER : RPC_RESTORE_SURVEY, SLICE_EMPTY, &reply, e) !=
        ERRC_OK) {
        wait_client_end(process->client);
        process->client = NULL;
    }
    enc_free(&reply);
    return process->client != NULL;
}

static void process_connect(struct cluster_reach *reach, struct reached_process *process)
{
    for (unsigned step = 0; step < REACH_STEPS_MAX; step++) {
        struct error why = ERROR_INIT;
        if ((step < reach->tls_count || tls_add(reach, &why) == ERRC_OK) && connects_with(reach, process, reach->tls[step], &why)) {
            return;
        }
        const bool is_distrusted = strstr(why.text, "TLS") != NULL && strstr(why.text, "expired") == NULL;
        if (step == 0 || !is_distrusted) {
            process->error = why;
        }
        if (!is_distrusted || step == reach->tls_count) {
            return;
        }
    }
    (void)error_wrap(&process->error, "it does not belong to the cluster of these keys");
}

/* *ret_is_new: it was tried just now. */
static struct reached_process *process_get(struct cluster_reach *reach, enum cluster_role role, struct slice address, bool *ret_is_new)
{
    struct reached_process **link = &reach->processes;
    while (*link != NULL && ((*link)->role != role || !slice_equal_str(address, (*link)->address))) {
        link = &(*link)->next;
    }
    *ret_is_new = *link == NULL;
    if (*link == NULL) {
        *link = mem_alloc(sizeof(**link));
        **link = (struct reached_process){ .address = mem_strndup((const char *)address.data, address.len), .role = (uint8_t)role };
        process_connect(reach, *link);
    }
    return *link;
}

static void node_survey(struct cluster_reach *reach, struct reached_process *node)
{
    struct enc bytes = ENC_INIT;
    struct cluster_greeting_reply reply;
    node->hears_leader = false;
    if (cluster_reach_call(reach, node, RPC_RESTORE_SURVEY, SLICE_EMPTY, &bytes, NULL) == ERRC_OK && bytes.len > sizeof(uint64_t) &&
        load_le64(bytes.data) < INT64_MAX / 2 &&
        cluster_greeting_reply_decode(slice_skip(enc_slice(&bytes), sizeof(uint64_t)), &reply) == ERRC_OK) {
        node->hears_leader = reply.leads;
        reach->epoch = MAX(reach->epoch, load_le64(bytes.data));
        recovery_file_authority_follow(reach->secrets, reply.authority);
        for (uint32_t i = 0; i < reply.voter_count; i++) {
            (void)process_get(reach, ROLE_METADATA, reply.voters[i].address, &(bool){ false });
        }
    }
    enc_free(&bytes);
}

/* Returns whether some are still being opened. */
static bool disks_add(struct cluster_reach *reach, struct reached_process *node)
{
    struct node_disk_status_reply *reply = mem_zalloc(sizeof(*reply));
    struct enc head = ENC_INIT, bytes = ENC_INIT;
    bool is_opening = false;
    node_disk_status_encode(&head, &(struct node_disk_status){ 0 });
    const bool has_answered = cluster_reach_call(reach, node, RPC_NODE_DISK_STATUS, enc_slice(&head), &bytes, NULL) == ERRC_OK &&
                              node_disk_status_reply_decode(enc_slice(&bytes), reply) == ERRC_OK;
    for (uint32_t i = 0; has_answered && i < reply->count; i++) {
        const struct node_disk_status_entry *entry = &reply->entries[i];
        is_opening |= entry->state == DISK_ABSENT && entry->total_bytes == 0;
        if (entry->state == DISK_ONLINE || entry->state == DISK_FULL) {
            struct roster_disk *disk = id_table_put(&reach->disks, entry->disk.bytes, sizeof(*disk));
            disk->channel = rpc_client_channel(node->client);
        }
    }
    enc_free(&head);
    enc_free(&bytes);
    mem_free(reply);
    return is_opening;
}

struct reached_process *cluster_reach_add(struct cluster_reach *reach, enum cluster_role role, struct slice address)
{
    bool is_new = false;
    struct reached_process *process = process_get(reach, role, address, &is_new);
    if (is_new && process->client != NULL && role == ROLE_STORAGE_NODE) {
        node_survey(reach, process);
        for (unsigned waited_s = 0; disks_add(reach, process) && waited_s < OPENING_WAIT_S; waited_s++) {
            (void)sleep(1);
        }
    }
    return process;
}

struct reached_process *cluster_reach_find(const struct cluster_reach *reach, struct node_id id)
{
    struct reached_process *process = reach->processes;
    while (process != NULL && (process->client == NULL || !node_id_equal(process->id, id))) {
        process = process->next;
    }
    return process;
}

bool cluster_reach_retry(struct cluster_reach *reach, struct reached_process *process)
{
    if (process->client == NULL) {
        process_connect(reach, process);
    }
    return process->client != NULL;
}

enum errc cluster_reach_log_read(struct cluster_reach *reach, struct reached_process *voter, uint64_t index, uint64_t term,
                                 struct enc *memory, struct voter_log_reply *ret, struct error *e)
{
    uint8_t head[2 * sizeof(uint64_t)];
    store_le64(head, index);
    store_le64(head + sizeof(uint64_t), term);
    if (cluster_reach_call(reach, voter, RPC_RAFT_LOG_READ, slice_of(head, sizeof(head)), memory, e) != ERRC_OK) {
        return e->code;
    }
    return voter_log_reply_decode(enc_slice(memory), ret) == ERRC_OK ? ERRC_OK : error_set(e, ERRC_CORRUPT, "its answer is malformed");
}

static bool member_answers(const struct cluster_reach *reach, const struct raft_core_member *member)
{
    for (const struct reached_process *voter = reach->processes; voter != NULL; voter = voter->next) {
        char id[ID_HEX_BYTES];
        id_hex(voter->id.bytes, id);
        if (voter->role == ROLE_METADATA && voter->has_log && strcmp(id, member->node) == 0) {
            return true;
        }
    }
    return false;
}

static bool majority_answers(const struct cluster_reach *reach, const struct raft_core_members *members)
{
    unsigned voter_count = 0, answer_count = 0;
    FOR_EACH_OF (member, members->list, members->count) {
        voter_count += member->votes;
        answer_count += member->votes && member_answers(reach, member);
    }
    return 2 * answer_count > voter_count;
}

static enum errc voter_check_alone(struct cluster_reach *reach, struct reached_process *voter, struct error *e)
{
    struct enc memory = ENC_INIT;
    struct error why = ERROR_INIT;
    struct voter_log_reply reply = { .leads = false };
    const enum errc rc = cluster_reach_log_read(reach, voter, VOTER_TAIL_NONE, 0, &memory, &reply, &why);
    enc_free(&memory);
    voter->has_log = rc == ERRC_OK;
    if (rc == ERRC_UNSUPPORTED) {
        return error_set(e, ERRC_CONFLICT, "a voter of this cluster is running at %s, with an older release: upgrade it", voter->address);
    }
    if (rc == ERRC_OK && (reply.leads || majority_answers(reach, &reply.members))) {
        return error_set(e, ERRC_CONFLICT,
                         "a voter of this cluster is running at %s, and has a majority. Nothing needs to be restored: see 'cairn status'",
                         voter->address);
    }
    return ERRC_OK;
}

/* A majority is noticed when the last of its voters is asked. */
static enum errc voters_check(struct cluster_reach *reach, struct error *e)
{
    for (struct reached_process *voter = reach->processes; voter != NULL; voter = voter->next) {
        voter->has_log = false;
    }
    for (struct reached_process *voter = reach->processes; voter != NULL; voter = voter->next) {
        if (voter->role == ROLE_METADATA && cluster_reach_retry(reach, voter) && voter_check_alone(reach, voter, e) != ERRC_OK) {
            return e->code;
        }
    }
    return ERRC_OK;
}

enum errc cluster_reach_check_no_majority(struct cluster_reach *reach, struct error *e)
{
    if (voters_check(reach, e) != ERRC_OK) {
        return e->code;
    }
    unsigned waited_s = 0;
    for (struct reached_process *node = reach->processes; node != NULL; node = node->next) {
        if (node->role != ROLE_STORAGE_NODE || node->client == NULL) {
            continue;
        }
        for (node_survey(reach, node); node->hears_leader && waited_s++ < LEADER_WAIT_S; node_survey(reach, node)) {
            (void)sleep(1);
        }
        if (node->hears_leader) {
            return error_set(e, ERRC_CONFLICT, "the storage node at %s still reaches a leader, so the voters are not lost", node->address);
        }
    }
    return ERRC_OK;
}

struct map_roster cluster_reach_roster(void *reach)
{
    const struct id_table *disks = &((const struct cluster_reach *)reach)->disks;
    const struct map_roster roster = { .disks = mem_alloc((disks->count + 1) * sizeof(*roster.disks)), .count = disks->count };
    for (uint32_t i = 0; i < disks->count; i++) {
        roster.disks[i] = *(const struct roster_disk *)id_table_at(disks, i);
    }
    return roster;
}
