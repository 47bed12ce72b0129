/* Tokens of sessions: none that was touched, is another cluster's, has been revoked or has ended lets anybody in. */
#include "gateway/access/identity_login.h"
#include "gateway/access/session_revocation.h"
#include "gateway/access/text_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define KEY "ASIAAAAAAAAAAAAAAAAA"
#define ISSUED_MS 1000000
#define EXPIRES_MS 1900000
#define REVISION 40
#define DAY_MS UINT64_C(86400000)

static const uint8_t record_key[SEALED_BOX_KEY_BYTES] = { 1 }, token_key[SEALED_BOX_KEY_BYTES] = { 2 };
static const uint8_t nonce[SEALED_BOX_NONCE_BYTES] = { 3 };
static struct identity_set *set;
static struct enc token;

static void add(struct identity identity)
{
    char name[IDENTITY_RECORD_NAME_BYTES];
    struct enc record = ENC_INIT;
    identity_record_name(identity.kind, identity.name, name);
    assert_int_equal(identity_record_seal(&identity, record_key, nonce, &record), ERRC_OK);
    struct identity_entry *entry = identity_entry_open(slice_str(name), enc_slice(&record), record_key);
    identity_set_add(set, entry, NULL);
    identity_entry_unref(entry);
    enc_free(&record);
}

/* The next revision, with a role and a provider of these ids. */
static void records_make(const char *role_id, const char *provider_id, struct slice revocations)
{
    identity_set_advance(set, identity_set_revision(set) + 1, NULL);
    add((struct identity){ .kind = IDENTITY_ROLE, .name = slice_str("writer"), .id = slice_str(role_id) });
    add((struct identity){ .kind = IDENTITY_PROVIDER, .name = slice_str("idp"), .id = slice_str(provider_id) });
    add((struct identity){ .kind = IDENTITY_REVOCATIONS, .name = slice_str(SESSION_REVOCATIONS_NAME), .text = revocations });
    identity_set_make_whole(set);
}

static struct session_token of_role(void)
{
    return (struct session_token){
        .kind = SESSION_ROLE, .access_key = slice_str(KEY), .secret_key = slice_str("secret"), .issued_ms = ISSUED_MS,
        .expires_ms = EXPIRES_MS, .revision = REVISION, .account = slice_str(ACCOUNT_ROOT), .source = slice_str("writer"),
        .source_id = slice_str("AROA1"), .parent_key = slice_str("AKIAPARENT"), .provider = slice_str("idp"),
        .provider_id = slice_str("AOPA1"), .name = slice_str("job"), .subject = slice_str("ann"),
    };
}

static void seal(struct session_token session, const uint8_t *key)
{
    enc_reset(&token);
    assert_int_equal(session_token_seal(&session, key, nonce, &token), ERRC_OK);
}

static enum login_outcome login_at(uint64_t wall_ms)
{
    struct identity_login login;
    return identity_login_session(set, slice_str(KEY), enc_slice(&token), wall_ms, &login);
}

static int setup(void **state)
{
    struct identity_set_config config = { .root = principal_root(slice_str(ACCOUNT_ROOT), slice_str(ACCOUNT_ROOT_NAME)) };
    (void)state;
    memcpy(config.token_key, token_key, sizeof(token_key));
    set = identity_set_create(&config);
    principal_unref(config.root);
    records_make("AROA1", "AOPA1", SLICE_EMPTY);
    seal(of_role(), token_key);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    identity_set_destroy(set);
    enc_free(&token);
    token = (struct enc)ENC_INIT;
    return 0;
}

/* Three lengths: the last character has 0, 2 or 4 bits to spare. The good one is in memory meanwhile. */
static void every_changed_bit_is_refused(void **state)
{
    (void)state;
    for (size_t more = 0; more < 3; more++) {
        struct session_token session = of_role();
        session.source_identity = slice_of("ab", more);
        seal(session, token_key);
        assert_int_equal(login_at(ISSUED_MS), LOGIN_OK);
        const size_t bytes = identity_set_bytes(set), len = token.len;
        for (size_t bit = 0; bit < len * 8; bit++) {
            token.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_int_equal(login_at(ISSUED_MS), LOGIN_BAD_TOKEN);
            token.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        for (token.len = 0; token.len < len; token.len++) {
            assert_int_equal(login_at(ISSUED_MS), LOGIN_BAD_TOKEN);
        }
        assert_int_equal(identity_set_bytes(set), bytes); /* forgeries take no memory */
    }
}

static void a_token_is_of_one_cluster_and_one_key(void **state)
{
    (void)state;
    static const uint8_t other_key[SEALED_BOX_KEY_BYTES] = { 2, 1 };
    struct identity_login login;
    assert_int_equal(login_at(ISSUED_MS), LOGIN_OK);
    assert_int_equal(identity_login_session(set, slice_str(KEY "B"), enc_slice(&token), ISSUED_MS, &login), LOGIN_BAD_TOKEN);
    assert_int_equal(identity_login_key(set, slice_str(KEY), ISSUED_MS, &login), LOGIN_UNKNOWN);
    seal(of_role(), other_key);
    assert_int_equal(login_at(ISSUED_MS), LOGIN_BAD_TOKEN);
}

static void it_ends_at_its_time_also_in_memory(void **state)
{
    (void)state;
    assert_int_equal(login_at(EXPIRES_MS + 1000), LOGIN_EXPIRED);
    assert_int_equal(login_at(EXPIRES_MS - 1), LOGIN_OK);
    assert_int_equal(login_at(EXPIRES_MS), LOGIN_EXPIRED);
    assert_int_equal(login_at(EXPIRES_MS + 1000), LOGIN_EXPIRED);
}

static void another_role_or_provider_of_the_name_is_not_its(void **state)
{
    (void)state;
    assert_int_equal(login_at(ISSUED_MS), LOGIN_OK);
    records_make("AROA2", "AOPA1", SLICE_EMPTY);
    assert_int_equal(login_at(ISSUED_MS), LOGIN_VOID);
    records_make("AROA1", "AOPA2", SLICE_EMPTY);
    assert_int_equal(login_at(ISSUED_MS), LOGIN_VOID);
}

static void a_revocation_ends_whom_it_means_and_nobody_later(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        enum revocation_of of;
        bool means;
    } rows[] = {
        { "", REVOCATION_OF_ALL, true }, { "writer", REVOCATION_OF_ROLE, true }, { "reader", REVOCATION_OF_ROLE, false },
        { "writer", REVOCATION_OF_USER, false }, { "idp", REVOCATION_OF_PROVIDER, true }, { "other", REVOCATION_OF_PROVIDER, false },
        { "ann", REVOCATION_OF_SUBJECT, true }, { "job", REVOCATION_OF_SUBJECT, true }, { "bob", REVOCATION_OF_SUBJECT, false },
        { KEY, REVOCATION_OF_KEY, true }, { "AKIAPARENT", REVOCATION_OF_KEY, true }, { "AKIA", REVOCATION_OF_KEY, false },
        { "of a newer program", REVOCATION_OF_END, true },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        for (uint64_t revision = REVISION; revision <= REVISION + 1; revision++) {
            struct enc text = ENC_INIT; /* by a gateway whose clock is behind */
            session_revocation_add(SLICE_EMPTY, &(struct session_revocation){ rows[i].of, slice_str(rows[i].name), revision, 1 }, &text);
            records_make("AROA1", "AOPA1", enc_slice(&text));
            assert_int_equal(login_at(ISSUED_MS), rows[i].means && revision > REVISION ? LOGIN_VOID : LOGIN_OK);
            enc_free(&text);
        }
    }
}

static void a_revocation_is_never_forgotten(void **state)
{
    (void)state;
    const struct session_token session = of_role();
    struct session_token live = session;
    struct enc text = ENC_INIT;
    uint64_t name[64] = { 0 };
    session_revocation_add(SLICE_EMPTY, &(struct session_revocation){ REVOCATION_OF_ROLE, slice_str("writer"), REVISION + 1, 0 }, &text);
    for (uint64_t day = 9; day < 2 * SESSION_REVOCATIONS_BYTES_MAX / sizeof(name); day++) { /* until the list has overflowed */
        struct enc next = ENC_INIT;
        name[0] = day;
        const struct session_revocation other = { REVOCATION_OF_SUBJECT, slice_of(name, sizeof(name)), REVISION + day, day * DAY_MS };
        session_revocation_add(enc_slice(&text), &other, &next);
        enc_free(&text);
        text = next;
        live.revision = REVISION + day - 8;
        assert_true(text.len <= SESSION_REVOCATIONS_BYTES_MAX);
        assert_true(session_is_revoked(&session, enc_slice(&text)));
        assert_false(session_is_revoked(&live, enc_slice(&text)));
    }
    enc_free(&text);
}

static void revocations_that_are_not_known_yet_let_nobody_in(void **state)
{
    (void)state;
    identity_set_advance(set, identity_set_revision(set) + 1, NULL);
    add((struct identity){ .kind = IDENTITY_ROLE, .name = slice_str("writer"), .id = slice_str("AROA1") });
    add((struct identity){ .kind = IDENTITY_PROVIDER, .name = slice_str("idp"), .id = slice_str("AOPA1") });
    assert_int_equal(login_at(ISSUED_MS), LOGIN_VOID);
    assert_true(identity_set_wants(set));
    identity_set_make_whole(set);
    assert_int_equal(login_at(ISSUED_MS), LOGIN_OK);
}

/* Whoever has an account can name an issuer "aws" or "s3", and have it claim anything. */
static void no_claim_stands_in_for_a_key_of_the_request(void **state)
{
    (void)state;
    static const char *const claims[] = { "AWS:SourceIp", "s3:prefix", "aws:PrincipalTag/team", "sts:ExternalId", "aws:FederatedProvider",
                                          "s3.example.com:sub" };
    struct session_token session = of_role();
    struct enc pairs = ENC_INIT;
    struct identity_login login;
    for (size_t i = 0; i < sizeof(claims) / sizeof(claims[0]); i++) {
        text_pair_add(&pairs, slice_str(claims[i]), slice_str("x"));
    }
    session.claims = enc_slice(&pairs);
    seal(session, token_key);
    assert_int_equal(identity_login_session(set, slice_str(KEY), enc_slice(&token), ISSUED_MS, &login), LOGIN_OK);
    assert_int_equal(login.principal->key_count, 3); /* aws:TokenIssueTime, and the last two */
    assert_true(slice_equal_str(login.principal->keys[1].name, "aws:FederatedProvider"));
    assert_true(slice_equal_str(login.principal->keys[2].name, "s3.example.com:sub"));
    enc_free(&pairs);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void sign_outs_expire_and_never_overflow(void **state)
{
    (void)state;
    static uint8_t long_id[SESSION_REVOCATIONS_BYTES_MAX];
    const struct session_token first = { .sign_in = slice_str("first"), .revision = REVISION },
                               other = { .sign_in = slice_str("other"), .revision = REVISION };
    struct enc one = ENC_INIT, later = ENC_INIT, next_day = ENC_INIT, full = ENC_INIT;
    session_sign_out_add(SLICE_EMPTY, &(struct session_revocation){ REVOCATION_OF_KEY, first.sign_in, REVISION + 1, 0 }, &one);
    assert_false(session_is_revoked(&other, enc_slice(&one)));

    struct session_revocation entry = { REVOCATION_OF_KEY, other.sign_in, REVISION + 2, SESSION_CONSOLE_SECONDS_MAX * UINT64_C(1000) };
    session_sign_out_add(enc_slice(&one), &entry, &later);
    assert_true(session_is_revoked(&first, enc_slice(&later)));
    entry.made_ms = DAY_MS;
    session_sign_out_add(enc_slice(&one), &entry, &next_day);
    assert_false(session_is_revoked(&first, enc_slice(&next_day)));

    entry.name = slice_of(long_id, sizeof(long_id));
    session_sign_out_add(enc_slice(&later), &entry, &full);
    assert_true(full.len <= SESSION_REVOCATIONS_BYTES_MAX);
    assert_true(session_is_revoked(&other, enc_slice(&full)));
    assert_false(session_is_revoked(&(struct session_token){ .revision = entry.revision }, enc_slice(&full)));
    enc_free(&one);
    enc_free(&later);
    enc_free(&next_day);
    enc_free(&full);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(every_changed_bit_is_refused),
        CASE(a_token_is_of_one_cluster_and_one_key),
        CASE(it_ends_at_its_time_also_in_memory),
        CASE(another_role_or_provider_of_the_name_is_not_its),
        CASE(a_revocation_ends_whom_it_means_and_nobody_later),
        CASE(a_revocation_is_never_forgotten),
        CASE(sign_outs_expire_and_never_overflow),
        CASE(revocations_that_are_not_known_yet_let_nobody_in),
        CASE(no_claim_stands_in_for_a_key_of_the_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
