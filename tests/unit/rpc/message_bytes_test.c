/*
 * Goal: random messages between processes (seeded) come back as they were, cut anywhere or longer by a byte they are refused, and
 * their bytes are those that released programs write.
 */
#include "common/base/crc32c.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "tests/lib/random_messages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ROUNDS 64
#define SEED 20261224

static struct arena arena;

/* A message whose bytes have another CRC32C here has changed for programs that run beside this one: docs/formats/rpc.md, "Levels". */
static const struct {
    const char *message;
    uint32_t crc;
} known[] = {
    { "BUCKET_CREATE", 0x747874b7 },
    { "BUCKET_DELETE", 0x36b857ce },
    { "BUCKET_VERSIONING", 0xd83d56a7 },
    { "OBJECT_PUT", 0xdbd841e5 },
    { "OBJECT_DELETE", 0x1295056c },
    { "UPLOAD_CREATE", 0x13b25c11 },
    { "UPLOAD_PART", 0x4010549b },
    { "UPLOAD_COMPLETE", 0x69440a6d },
    { "UPLOAD_ABORT", 0x597ecb03 },
    { "SESSION_OPEN", 0x44c09b38 },
    { "SESSION_RESERVE", 0x2bc7fcfe },
    { "SESSION_CLOSE", 0xe966f4aa },
    { "GC_DONE", 0x3c112b5a },
    { "GC_EXPAND", 0x6b556604 },
    { "EXTENT_REPAIRED", 0x0bfaa5a2 },
    { "EXTENT_MISSING", 0x4ebb655b },
    { "DISK_PUT", 0xd60822ba },
    { "GROUP_PUT", 0x4d7c02e1 },
    { "IDENTITY_PUT", 0x4f0a0c44 },
    { "SETTING_PUT", 0xf4060421 },
    { "GROUP_SWEEP", 0x4bdd61f1 },
    { "NODE_PUT", 0x5ebb8382 },
    { "TOKEN_PUT", 0x50337992 },
    { "TOKEN_USE", 0x1a8b726d },
    { "OBJECT_ADOPT", 0x6b0b35e4 },
    { "SESSION_SETTLE", 0x6cf37b1d },
    { "BUCKET_CLASS", 0x5bb6b3ac },
    { "BUCKET_LOCK", 0xe350038e },
    { "DOCUMENT_PUT", 0xd9d0ee7d },
    { "VERSION_SET", 0x0c64b7c5 },
    { "OBJECTS_PACK", 0xe348f22f },
    { "OBJECTS_UNPACK", 0x52133780 },
    { "EXTENT_MOVES", 0x227112cd },
    { "EXTENT_UPGRADE", 0x9f57344f },
    { "VERSION_ADOPT", 0x7747b388 },
    { "JOB_PUT", 0xf7f8ae20 },
    { "VERSION_EXPIRE", 0x801bbd71 },
    { "meta_jobs_reply", 0xfa4740c9 },
    { "JOB_STEP", 0x7d2a9e32 },
    { "VERSION_COPY", 0xca666505 },
    { "VERSION_MOVE", 0xadfd7121 },
    { "QUOTA_PUT", 0xaebea59c },
    { "BUCKET_USER", 0xf1127d79 },
    { "USAGE_PUT", 0xc2c664f8 },
    { "meta_quotas_reply", 0x8bb068ed },
    { "meta_usage_reply", 0xb5c3881a },
    { "READER_PUT", 0xc85915ee },
    { "NOTIFICATION_PUT", 0x1e97f13b },
    { "JOURNAL_TRIM", 0x328e8ff8 },
    { "OBJECT_PUT with an origin", 0x4414b783 },
    { "meta_changes_reply", 0xa42e134e },
    { "meta_journals_reply", 0x35cfb369 },
    { "REPLICATION_PUT", 0xca2e2201 },
    { "commands of level 11", 0xf0c4cf1c },
    { "HISTORY_RESUME", 0x49ceb657 },
    { "LIMITS_PUT", 0xa32b6f51 },
    { "JOURNAL_READS", 0xac67ffec },
    { "MIGRATION_PUT", 0xf20be525 },
    { "meta_restores_reply", 0xc699fb99 },
    { "meta_tallies_reply", 0x57d52a54 },
    { "meta_space_reply", 0x90b6d87a },
    { "INDEX_FILL", 0x9176779d },
    { "HISTORY_PUT", 0x898d6f81 },
    { "GROUPS_PUT", 0x53da754a },
    { "SITE_PUT", 0xc0ee0fa0 },
    { "CERTIFICATE_PUT", 0x1aa4375e },
    { "VERSION_RESTORE", 0xeb51e61f },
    { "meta_bundles_reply", 0xfc60f87b },
    { "BACKUP_PUT", 0x43a901a7 },
    { "meta_tier_usage_reply", 0xbe9541f1 },
    { "BUNDLE_PUT", 0x406bce68 },
    { "meta_tiers_reply", 0x841221bc },
    { "tiered data", 0xfa4df16c },
    { "REPLICATION_ACK", 0xc158813c },
    { "OBJECT_PUT of a replica", 0xae4d0db2 },
    { "IDENTITY_SET", 0x3a877b4d },
    { "meta_identity_find_reply", 0x5e418656 },
    { "VERSION_REWRAP", 0x61e5fe5f },
    { "sealed commands", 0x2244bbdc },
    { "sealed meta_object_reply", 0x5fc496a4 },
    { "meta_result", 0x92ff00d7 },
    { "meta_query", 0x893ba641 },
    { "meta_object_reply", 0x8f9986f4 },
    { "meta_list_reply", 0x3d4ab933 },
    { "meta_uploads_reply", 0xd13dc95e },
    { "meta_parts_reply", 0xd9d9e319 },
    { "meta_buckets_reply", 0xc9ef6e75 },
    { "meta_extent_reply", 0xcc4cba0d },
    { "meta_exist_reply", 0x4ffaeb07 },
    { "meta_gc_reply", 0x81f85413 },
    { "meta_repair_reply", 0x7997bce4 },
    { "meta_sessions_reply", 0xef75702d },
    { "meta_cluster_reply", 0xd52d3116 },
    { "meta_identities_reply", 0x5c2733ae },
    { "meta_setting_reply", 0xdbbd182f },
    { "meta_status", 0x3f291357 },
    { "meta_leader", 0xeb8f3a09 },
    { "meta_tokens_reply", 0xd684ecbe },
    { "meta_documents_reply", 0xbf680152 },
    { "meta_inline_reply", 0xd1652f03 },
    { "node_shard_put", 0xa58f5068 },
    { "node_shard_open", 0x66abab28 },
    { "node_shard_write", 0x61d128d5 },
    { "node_shard_commit", 0xa3167a4a },
    { "node_shard_name", 0xde3f71d0 },
    { "node_shard_read", 0xbf6dcb99 },
    { "node_shard_read_reply", 0x6c4b8354 },
    { "node_shard_stat_reply", 0x721ae6b1 },
    { "node_shard_free", 0xba48a8a3 },
    { "node_shard_list", 0x05c719e0 },
    { "node_shard_list_reply", 0x2182d237 },
    { "node_disk_status", 0xdf58011b },
    { "node_disk_status_reply", 0x7f857e75 },
    { "cluster_join", 0x06d760a1 },
    { "cluster_join_reply", 0xc6ed03b9 },
    { "cluster_renew", 0x4ffaeb07 },
    { "node_heartbeat", 0xb356e67f },
    { "node_heartbeat_reply", 0x4a098679 },
    { "admin_request", 0x165afad3 },
    { "admin_reply", 0x90004bfc },
    { "node_damage", 0x4f437c85 },
    { "admin_relay", 0x1bd2b5fa },
};

static void bytes_check(const char *message, uint32_t crc)
{
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcmp(known[i].message, message) == 0) {
            if (known[i].crc != crc) {
                fail_msg("%s: other bytes than before, 0x%08x", message, crc);
            }
            return;
        }
    }
    fail_msg("a new message: add { \"%s\", 0x%08x }", message, crc);
}

#define MESSAGE_CHECK(message)                                                                   \
    static uint32_t message##_check(uint32_t crc, const struct message *in)                      \
    {                                                                                            \
        struct enc enc = ENC_INIT, again = ENC_INIT;                                             \
        static struct message out;                                                               \
        message##_encode(&enc, in);                                                              \
        assert_int_equal(DECODE(message, enc_slice(&enc), &out), ERRC_OK);                       \
        message##_encode(&again, &out);                                                          \
        assert_true(slice_equal(enc_slice(&enc), enc_slice(&again)));                            \
        crc = crc32c_update(crc, enc.data, enc.len);                                             \
        for (size_t len = 0; len < enc.len; len++) {                                             \
            uint8_t *cut = mem_alloc(len + 1); /* of its own, so that a read beyond is caught */ \
            memcpy(cut, enc.data, len);                                                          \
            assert_int_equal(DECODE(message, slice_of(cut, len), &out), ERRC_CORRUPT);           \
            mem_free(cut);                                                                       \
        }                                                                                        \
        enc_u8(&enc, 0);                                                                         \
        assert_int_equal(DECODE(message, enc_slice(&enc), &out), ERRC_CORRUPT);                  \
        enc_free(&enc);                                                                          \
        enc_free(&again);                                                                        \
        return crc;                                                                              \
    }
#define DECODE(message, bytes, ret) message##_decode((bytes), &arena, (ret))
META_MESSAGES(MESSAGE_CHECK)
#undef DECODE
#define DECODE(message, bytes, ret) message##_decode((bytes), (ret))
NODE_MESSAGES(MESSAGE_CHECK)
CLUSTER_MESSAGES(MESSAGE_CHECK)

static void command_check(const char *name, uint16_t type, bool has_origin, bool has_replica)
{
    uint32_t crc = 0;
    random_begin(&arena, SEED);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct meta_command in = { 0 };
        random_command(&in, type);
        if (has_origin) {
            random_origin(&in.origin);
        }
        if (has_replica) {
            random_replica(&in.replica);
        }
        crc = meta_command_check(crc, &in);
    }
    bytes_check(name, crc);
    arena_done(&arena);
}

static void commands(void **state)
{
    (void)state;
#define X(type, number, level, message, name) command_check(#type, META_CMD_##type, false, false);
    META_COMMANDS(X)
#undef X
    command_check("OBJECT_PUT with an origin", META_CMD_OBJECT_PUT, true, false);
    command_check("OBJECT_PUT of a replica", META_CMD_OBJECT_PUT, true, true);
}

#define X(message)                                         \
    static void message##_all(void)                        \
    {                                                      \
        uint32_t crc = 0;                                  \
        random_begin(&arena, SEED);                        \
        for (unsigned i = 0; i < ROUNDS; i++) {            \
            static struct message in; /* some are large */ \
            memset(&in, 0, sizeof(in));                    \
            random_##message(&in);                         \
            crc = message##_check(crc, &in);               \
        }                                                  \
        bytes_check(#message, crc);                        \
        arena_done(&arena);                                \
    }
META_TABLES(X) NODE_MESSAGES(X) CLUSTER_MESSAGES(X)
#undef X

static void requests_and_answers(void **state)
{
    (void)state;
#define X(message) message##_all();
    META_TABLES(X) NODE_MESSAGES(X) CLUSTER_MESSAGES(X)
#undef X
}

static unsigned level_of(const struct meta_command *command)
{
    struct enc enc = ENC_INIT;
    meta_command_encode(&enc, command);
    const unsigned level = meta_command_level(enc_slice(&enc));
    enc_free(&enc);
    return level;
}

/* Whatever brings an envelope into the state is of level 10. Parts need an upload that has one. */
static void sealed_commands(void **state)
{
    static const uint16_t types[] = { META_CMD_OBJECT_PUT, META_CMD_OBJECT_ADOPT, META_CMD_VERSION_ADOPT, META_CMD_UPLOAD_CREATE,
                                      META_CMD_VERSION_REWRAP, META_CMD_UPLOAD_PART };
    uint32_t crc = 0;
    (void)state;
    random_begin(&arena, SEED);
    random_sealed();
    for (unsigned i = 0; i < ROUNDS * sizeof(types) / sizeof(types[0]); i++) {
        struct meta_command in = { 0 };
        random_command(&in, types[i / ROUNDS]);
        crc = meta_command_check(crc, &in);
        assert_true(in.type == META_CMD_UPLOAD_PART || level_of(&in) == META_SEAL_LEVEL);
    }
    bytes_check("sealed commands", crc);
    arena_done(&arena);
}

static void later_fields_state_their_level(void **state)
{
    uint32_t crc = 0;
    (void)state;
    random_begin(&arena, SEED);
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct meta_command in = { 0 }, out;
        struct enc bytes = ENC_INIT;
        random_command(&in, i % 2 == 0 ? META_CMD_OBJECT_ADOPT : META_CMD_VERSION_ADOPT);
        if (i % 3 == 0) {
            random_origin(&in.origin);
        }
        if (i % 5 == 0) {
            random_replica(&in.replica);
        }
        assert_true(level_of(&in) < META_COMMAND_LEVELED_FROM);
        in.object_put.lost_seq = UINT64_C(1) << i % 64;
        assert_int_equal(level_of(&in), 11);
        crc = meta_command_check(crc, &in);
        meta_command_encode(&bytes, &in);
        meta_command_stamp(bytes.data, bytes.len, 77);
        assert_int_equal(meta_command_decode(enc_slice(&bytes), &arena, &out), ERRC_OK);
        assert_int_equal(out.leader_ms, 77);
        assert_int_equal(out.object_put.lost_seq, in.object_put.lost_seq);
        uint8_t *level = &bytes.data[1 + sizeof(uint64_t)];
        *level = (uint8_t)(level_ours() + 1);
        assert_int_equal(meta_command_decode(enc_slice(&bytes), &arena, &out), ERRC_FORMAT);
        *level = 10;
        assert_int_equal(meta_command_decode(enc_slice(&bytes), &arena, &out), ERRC_CORRUPT);
        enc_free(&bytes);
    }
    bytes_check("commands of level 11", crc);
    arena_done(&arena);
}

static void tiered_data_needs_its_level(void **state)
{
    const struct extent tiered = {
        .id = { { 1 } }, .code.matrix = MATRIX_TIERED, .logical_bytes = 2, .stored_bytes = 3, .remote = { 4, { { 5 } }, 6 }, .references = 7
    };
    const struct meta_command all[] = {
        { .type = META_CMD_VERSION_MOVE, .version_move = { .extent_count = 1, .extents = &tiered } },
        { .type = META_CMD_VERSION_MOVE, .version_move = { .sets_class = true, .tier = 4 } },
        { .type = META_CMD_SETTING_PUT, .setting_put = { slice_str("storage-classes"), slice_str("\2") } },
    };
    struct meta_data_extent twin = { .extent = { .code = { MATRIX_COPIES, 1, 2, CELL_BYTES_UNIT }, .is_twin = true } };
    const struct meta_object_reply reply = { .row = { .is_tiered = true, .is_archived = true, .restored_until_ms = 8 },
                                             .extent_count = 1,
                                             .extents = &twin };
    struct meta_change change = { .what = META_CHANGE_RESTORED, .restored_until_ms = 9 };
    uint32_t crc = meta_object_reply_check(0, &reply);
    (void)state;
    crc = meta_changes_reply_check(crc, &(struct meta_changes_reply){ .count = 1, .changes = &change });
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        assert_int_equal(level_of(&all[i]), META_TIER_LEVEL);
        crc = meta_command_check(crc, &all[i]);
    }
    bytes_check("tiered data", crc);
    arena_done(&arena);
}

static void sealed_answers(void **state)
{
    uint32_t crc = 0;
    (void)state;
    random_begin(&arena, SEED);
    random_sealed();
    for (unsigned i = 0; i < ROUNDS; i++) {
        struct meta_object_reply in = { .outcome = META_OK };
        random_meta_object_reply(&in);
        crc = meta_object_reply_check(crc, &in);
    }
    bytes_check("sealed meta_object_reply", crc);
    for (unsigned i = 0; i < ROUNDS; i++) { /* one more kind of change, in the same fields */
        static struct meta_changes_reply in;
        memset(&in, 0, sizeof(in));
        random_meta_changes_reply(&in);
        (void)meta_changes_reply_check(0, &in);
    }
    arena_done(&arena);
}

static void a_job_step_states_the_level_of_its_command(void **state)
{
    (void)state;
    struct meta_command copy = { 0 }, out;
    random_begin(&arena, SEED);
    random_command(&copy, META_CMD_VERSION_COPY);
    for (unsigned has_digest = 0; has_digest < 2; has_digest++) {
        struct enc nested = ENC_INIT, bytes = ENC_INIT;
        copy.version_copy.source_digest = slice_str(has_digest ? "digest" : "");
        meta_command_encode(&nested, &copy);
        meta_command_encode(&bytes, &(struct meta_command){ .type = META_CMD_JOB_STEP, .job_step.command = enc_slice(&nested) });
        assert_int_equal(meta_command_level(enc_slice(&bytes)), has_digest ? 11 : META_JOB_STEP_LEVEL);
        assert_int_equal(meta_command_decode(enc_slice(&bytes), &arena, &out), ERRC_OK);
        assert_true(slice_equal(out.job_step.command, enc_slice(&nested)));
        enc_free(&nested);
        enc_free(&bytes);
    }
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands),
        cmocka_unit_test(requests_and_answers),
        cmocka_unit_test(sealed_commands),
        cmocka_unit_test(sealed_answers),
        cmocka_unit_test(tiered_data_needs_its_level),
        cmocka_unit_test(later_fields_state_their_level),
        cmocka_unit_test(a_job_step_states_the_level_of_its_command),
    };
    arena_init(&arena, 1u << 30);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
