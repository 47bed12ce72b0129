/*
 * Goal: whatever happens to the cluster, to those who deliver and to the target, every change that was acknowledged becomes an event;
 * the first arrivals of one key are in the order of its writes; a repeat is the same bytes; and in the end the journal is empty.
 *
 * Method: by seed, three voters and three gateways on virtual time. Voters crash, all at once too, and are cut off; gateways end in the
 * middle of a page, and stand still until another one has their duty; the rules change; the target is a mock that is away, takes
 * a part of a run in any order, and loses answers. A failure prints its seed; JOURNAL_SEED=s runs that one alone.
 */
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/io/log.h"
#include "features/journal/courier.h"
#include "features/journal/journal_delivery.h"
#include "features/journal/journal_keeper.h"
#include "gateway/events/event_filter.h"
#include "gateway/events/event_names.h"
#include "gateway/events/target_list.h"
#include "tests/sim/lib/cluster_faults.h"
#include "tests/sim/lib/seed_loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

#define SEEDS 500
#define GATEWAYS CLUSTER_GATEWAYS_MAX
#define KEYS 4
#define STEPS 40
#define STEP_MS 600
#define WRITES_EACH 3
#define WRITES (STEPS * WRITES_EACH)
#define QUIET_MS 120000
#define FAULTS                                                                                                         \
    (1u << FAULT_VOTER_CRASH | 1u << FAULT_PARTITION | 1u << FAULT_DISCONNECT | 1u << FAULT_SLOW | 1u << FAULT_BLACKOUT | \
     1u << FAULT_CLOCK | 1u << FAULT_GATEWAY_PAUSE)

struct write {
    struct meta_op op;
    bool is_over;
    unsigned key;
    uint64_t seq;      /* of its version; 0: not acknowledged */
    unsigned arrival;  /* the place of its first event among all, from 1 on */
    uint32_t crc;      /* of that message */
};

static struct world {
    struct cluster_sim c;
    struct cluster_faults faults;
    struct block_cipher *cipher;
    struct journal_shop shops[GATEWAYS];
    struct journal_delivery *deliveries[GATEWAYS];
    struct journal_keeper *keeper;
    struct write writes[WRITES];
    unsigned arrivals;
    bool is_away, is_healed;
} *w;
static uint64_t repeats, acknowledged; /* of all seeds */

static unsigned below(unsigned count)
{
    return (unsigned)(env_sim_random(w->c.sim) % count);
}

static void expect(bool holds, const char *what, unsigned write)
{
    if (!holds) {
        fail_msg("JOURNAL_SEED=%llu: write %u: %s", (unsigned long long)w->c.seed, write, what);
    }
}

/* ---- the target, a mock ---- */

static enum errc mock_open(const struct target_config *config, void **ret_link, struct error *e)
{
    (void)config;
    *ret_link = w;
    return w->is_away ? error_set(e, ERRC_UNAVAILABLE, "away") : ERRC_OK;
}

/* A write's ETag is its number. */
static void arrive(const struct target_message *message)
{
    const char *etag = strstr((const char *)message->body.data, "\"eTag\":\"");
    unsigned number = etag != NULL ? (unsigned)strtoul(etag + strlen("\"eTag\":\""), NULL, 10) : 0;
    struct write *write = &w->writes[number];
    uint32_t crc = crc32c_update(crc32c(message->id, strlen(message->id)), message->body.data, message->body.len);
    if (etag != NULL) {
        expect(write->arrival == 0 || write->crc == crc, "a repeat differs", number);
        repeats += write->arrival != 0;
        write->arrival = write->arrival != 0 ? write->arrival : ++w->arrivals;
        write->crc = crc;
    }
}

static enum errc mock_send(void *link, const struct target_message *messages, size_t count, size_t *ret_taken, struct error *e)
{
    bool fails = w->is_away || (!w->is_healed && below(5) == 0);
    (void)link;
    *ret_taken = fails ? below((unsigned)count) : count;
    for (size_t i = count; i-- > 0;) {
        if (i < *ret_taken || below(2) == 0) {
            arrive(&messages[i]);
        }
    }
    return fails ? error_set(e, below(2) == 0 ? ERRC_TIMEOUT : ERRC_INVALID, "it fails") : ERRC_OK;
}

static void mock_close(void *link)
{
    (void)link;
}

static const struct target_kind mock = { .name = "mock", .schemes = "mock", .settings = (const struct target_setting[]){ { .name = NULL } },
                                         .open = mock_open, .send = mock_send, .close = mock_close };

static const struct target_kind *mock_find(struct slice name)
{
    (void)name;
    return &mock;
}

/* ---- what there is ---- */

static void target_add(void)
{
    static const uint8_t key[SEALED_BOX_KEY_BYTES];
    struct enc box = ENC_INIT, value = ENC_INIT;
    struct target_config config = { .settings = json_pack("{s:s}", "url", "mock://host") };
    struct meta_result result;
    target_config_seal(&config, w->c.worker->process.env, key, slice_str("t"), &box);
    target_list_encode(&value, &(struct target_list){ 1, 1, &(struct target){ .id = 1, .name = slice_str("t"), .box = enc_slice(&box) } });
    cluster_sim_command(&w->c, &(struct meta_command){ .type = META_CMD_SETTING_PUT, .setting_put = { slice_str(TARGETS_SETTING), enc_slice(&value) } },
                        &result);
    target_config_end(&config);
    enc_free(&box);
    enc_free(&value);
}

/* Its filter is in `bytes`. */
static struct meta_command rules_command(unsigned edition, struct meta_subscription *subscription, struct enc *bytes)
{
    char id[16];
    (void)snprintf(id, sizeof(id), "%u", edition);
    const struct event_rule rule = { .id = slice_str(id), .events = event_mask_of_name(slice_str("s3:ObjectCreated:*")) };
    event_filter_encode(bytes, &(struct event_filter){ .count = 1, .rules = &rule });
    *subscription = (struct meta_subscription){ slice_str("t"), enc_slice(bytes) };
    return (struct meta_command){ .type = META_CMD_NOTIFICATION_PUT,
                                  .notification_put = { w->c.bucket, slice_str("<x/>"), true, 1, subscription, SLICE_EMPTY } };
}

static void written(struct meta_op *op)
{
    struct write *write = op->data;
    write->seq = job_call_ok(op) ? op->result.seq : 0;
    write->is_over = true;
    meta_op_release(op);
}

/* Some are no writes, but other rules. */
static void write_begin(unsigned number)
{
    struct write *write = &w->writes[number];
    struct data_sim *process = w->c.worker;
    struct meta_subscription subscription;
    struct enc filter = ENC_INIT;
    char key[16], etag[16];
    write->key = below(KEYS);
    (void)snprintf(key, sizeof(key), "key-%u", write->key);
    (void)snprintf(etag, sizeof(etag), "%u", number);
    struct meta_command command = { .type = META_CMD_OBJECT_PUT, .origin.given = true, .object_put = {
        .bucket_id = w->c.bucket, .key = slice_str(key), .row = { .nonce = number, .mtime_ms = 1, .etag = slice_str(etag) } } };
    if (below(20) == 0) {
        command = rules_command(number, &subscription, &filter);
    }
    meta_op_init(&write->op, process->process.home, NULL, written, write);
    meta_propose(&process->meta, &write->op, &command);
    enc_free(&filter);
}

/* ---- who works ---- */

static struct job_caller caller_of(struct data_sim *process)
{
    return (struct job_caller){ &process->meta, process->process.env, process->process.home };
}

static unsigned level_of(void *data)
{
    (void)data;
    return META_JOURNAL_LEVEL;
}

static void on_end(void *data)
{
    atomic_store((atomic_bool *)data, true);
}

static void begin(unsigned gateway)
{
    w->shops[gateway] = (struct journal_shop){ .caller = caller_of(w->c.gateways[gateway]), .cipher = w->cipher, .name = "gateway",
                                               .node = { { (uint8_t)(1 + gateway), (uint8_t)below(2) } }, .kind_find = mock_find };
    w->shops[gateway].trade = &courier_trade;
    w->deliveries[gateway] = journal_delivery_start(&w->shops[gateway]);
}

/* One that is cut off while it ends leaves the metadata as kill -9 would. */
static void end(unsigned gateway, bool silently)
{
    atomic_bool ended = false;
    for (unsigned voter = 0; voter < CLUSTER_VOTERS; voter++) {
        net_sim_cut(w->c.net, w->c.gateway_hosts[gateway], voter, silently);
    }
    journal_delivery_stop(w->deliveries[gateway], on_end, &ended);
    env_sim_run_until(w->c.sim, &ended);
    for (unsigned voter = 0; voter < CLUSTER_VOTERS; voter++) {
        net_sim_cut(w->c.net, w->c.gateway_hosts[gateway], voter, false);
    }
}

/* ---- the whole ---- */

static bool is_quiet(void)
{
    struct arena arena;
    struct meta_op op;
    bool is_over = true;
    for (unsigned i = 0; i < WRITES; i++) {
        is_over = is_over && w->writes[i].is_over;
    }
    arena_init(&arena, 1u << 20);
    is_over = cluster_sim_query(&w->c, &(struct meta_query){ .type = META_QRY_JOURNALS }, &arena, &op) == ERRC_OK && is_over &&
              op.journals.count == 1 && op.journals.rows[0].journal.bytes == 0;
    meta_op_release(&op);
    arena_done(&arena);
    return is_over;
}

static void arrivals_check(void)
{
    for (unsigned i = 0; i < WRITES; i++) {
        const struct write *write = &w->writes[i];
        acknowledged += write->seq != 0;
        expect(write->seq == 0 || write->arrival != 0, "its event has not come", i);
        for (unsigned k = 0; write->seq != 0 && k < WRITES; k++) {
            const struct write *other = &w->writes[k];
            expect(other->key != write->key || other->seq <= write->seq || other->arrival > write->arrival, "a later one came first", i);
        }
    }
}

static void set_up(uint64_t seed)
{
    struct meta_subscription subscription;
    struct meta_result result;
    struct enc filter = ENC_INIT;
    w = mem_zalloc(sizeof(*w));
    w->cipher = block_cipher_create((const uint8_t[BLOCK_CIPHER_BYTES]){ 1 });
    cluster_sim_open(&w->c, seed, 6, GATEWAYS);
    target_add();
    const struct meta_command rules = rules_command(WRITES, &subscription, &filter);
    cluster_sim_command(&w->c, &rules, &result);
    enc_free(&filter);
    cluster_faults_open(&w->faults, &w->c, FAULTS);
    w->keeper = journal_keeper_start(&(struct journal_keeper_config){ .caller = caller_of(w->c.worker), .level = level_of });
    for (unsigned gateway = 0; gateway < GATEWAYS; gateway++) {
        begin(gateway);
    }
}

static void run(uint64_t seed)
{
    atomic_bool ended = false;
    set_up(seed);
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned gateway = below(GATEWAYS);
        for (unsigned i = 0; i < WRITES_EACH; i++) {
            write_begin(step * WRITES_EACH + i);
        }
        env_sim_run_ms(w->c.sim, below(STEP_MS));
        cluster_faults_step(&w->faults);
        w->is_away = below(8) == 0 ? !w->is_away : w->is_away;
        if (below(4) == 0 && w->faults.paused_until_ns[gateway] == 0) {
            end(gateway, below(4) == 0);
            begin(gateway);
        }
    }
    cluster_faults_heal(&w->faults);
    w->is_away = false;
    w->is_healed = true;
    for (unsigned ms = 0; !is_quiet(); ms += STEP_MS) {
        expect(ms < QUIET_MS, "the journal does not become empty", WRITES);
        env_sim_run_ms(w->c.sim, STEP_MS);
    }
    arrivals_check();
    for (unsigned gateway = 0; gateway < GATEWAYS; gateway++) {
        end(gateway, false);
    }
    journal_keeper_stop(w->keeper, on_end, &ended);
    env_sim_run_until(w->c.sim, &ended);
    assert_int_equal(cluster_sim_audit(&w->c), 0);
    cluster_sim_close(&w->c);
    block_cipher_destroy(w->cipher);
    mem_free(w);
}

static bool has_done_enough(const struct seed_loop *loop)
{
    return acknowledged > loop->run_count * WRITES / 4 && repeats > 0;
}

static void every_event_comes_and_in_order(void **state)
{
    (void)state;
    struct seed_loop loop = seed_loop_begin(SIMULATION_JOURNAL, 1, asserts_slow ? SEEDS / 20 : SEEDS);
    while (seed_loop_next_until(&loop, has_done_enough(&loop))) {
        run(loop.seed);
    }
    print_message("%llu writes were acknowledged, %llu events came again\n", (unsigned long long)acknowledged, (unsigned long long)repeats);
    assert_true(loop.is_replay || has_done_enough(&loop));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(every_event_comes_and_in_order) };
    log_set_level(LOG_LEVEL_ERROR);
    cmocka_set_test_filter(seed_loop_setup());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
