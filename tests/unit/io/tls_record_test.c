/*
 * Goal: our records are those of TLS 1.3, and nothing that was changed on its way is handed out.
 *
 * Method: the other side is OpenSSL with its own records, in memory; with each cipher, and as client and as server.
 */
#include "common/base/mem.h"
#include "common/io/tls_record.h"
#include "tests/lib/wire_world.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#define SIDES 4 /* ciphers times roles */

struct pair {
    SSL *ours, *theirs;
    struct tls_records records;
    uint8_t wire[4 * TLS_RECORD_ROOM]; /* what they have sent */
    size_t wire_len;
};

static size_t tickets; /* that our side hands out */
static size_t padding_bytes; /* of their records; OpenSSL 3.5 ignores a change after the handshake */
static uint8_t text[TLS_RECORD_BYTES];
static uint8_t target[TLS_RECORD_BYTES];

static SSL *side_new(struct tls_context *context, bool server)
{
    SSL_CTX *ctx = tls_context_get(context, server);
    SSL *ssl = SSL_new(ctx);
    SSL_CTX_free(ctx);
    (server ? SSL_set_accept_state : SSL_set_connect_state)(ssl);
    return ssl;
}

static struct pair *pair_open(unsigned side)
{
    struct pair *p = mem_zalloc(sizeof(*p));
    struct wire_ca ca;
    BIO *near, *far;
    wire_ca_init(&ca, 1);
    struct tls_context *context = wire_context(&ca, ROLE_GATEWAY, 7, -10, 3600);
    p->ours = side_new(context, side % 2 == 0);
    p->theirs = side_new(context, side % 2 != 0);
    assert_int_equal(SSL_set_ciphersuites(p->theirs, side < 2 ? "TLS_AES_128_GCM_SHA256" : "TLS_CHACHA20_POLY1305_SHA256"), 1);
    assert_int_equal(BIO_new_bio_pair(&near, sizeof(p->wire), &far, sizeof(p->wire)), 1);
    SSL_set_bio(p->ours, near, near);
    SSL_set_bio(p->theirs, far, far);
    assert_int_equal(SSL_set_block_padding(p->theirs, padding_bytes), 1);
    if (tickets > 0) {
        assert_int_equal(SSL_set_num_tickets(p->ours, tickets), 1);
    }
    tls_records_await(&p->records, p->ours);
    for (unsigned i = 0; i < 4; i++) {
        (void)SSL_do_handshake(p->ours);
        (void)SSL_do_handshake(p->theirs);
    }
    tls_records_begin(&p->records, p->ours);
    assert_int_equal(p->records.kind, side < 2 ? AEAD_AES_128_GCM : AEAD_CHACHA20_POLY1305);
    tls_context_destroy(context);
    wire_ca_done(&ca);
    for (size_t i = 0; i < sizeof(text); i++) {
        text[i] = (uint8_t)(i % 251 * (i % 3)); /* with zeros, which padding is made of too */
    }
    return p;
}

static void pair_close(struct pair *p)
{
    tls_records_done(&p->records);
    SSL_free(p->ours);
    SSL_free(p->theirs);
    mem_free(p);
}

static void wire_fill(struct pair *p)
{
    p->wire_len = (size_t)BIO_read(SSL_get_rbio(p->ours), p->wire, sizeof(p->wire));
}

static void they_send(struct pair *p, size_t len)
{
    assert_int_equal(SSL_write(p->theirs, text, (int)len), len);
    wire_fill(p);
}

/* Past records without data. */
static struct slice we_read(struct pair *p, size_t room)
{
    struct tls_record record = { .wire_bytes = 0 };
    for (size_t at = 0; at < p->wire_len; at += record.wire_bytes) {
        assert_int_equal(record.plain.len, 0);
        assert_int_equal(tls_record_open(&p->records, p->wire + at, p->wire_len - at, target, room, &record, NULL), ERRC_OK);
    }
    return record.plain;
}

/* Returns the bytes on the wire. */
static size_t they_read_ours(struct pair *p, size_t len)
{
    uint8_t wire[TLS_RECORD_ROOM];
    size_t sent = tls_record_seal(&p->records, slice_of(text, len), wire);
    assert_int_equal(BIO_write(SSL_get_wbio(p->ours), wire, (int)sent), sent);
    assert_int_equal(SSL_read(p->theirs, target, sizeof(target)), len);
    assert_memory_equal(target, text, len);
    return sent;
}

static void openssl_and_we_read_one_another(void **state)
{
    (void)state;
    static const size_t lens[] = { 1, 15, 16, 17, 48, 255, 256, 767, 769, 4096, TLS_RECORD_BYTES - 1, TLS_RECORD_BYTES };
    for (unsigned side = 0; side < SIDES; side++) {
        struct pair *p = pair_open(side);
        for (size_t i = 0; i < 300; i++) { /* more than one byte of the sequence */
            size_t len = lens[i % (sizeof(lens) / sizeof(lens[0]))];
            assert_int_equal(they_read_ours(p, len), len + 22);
            they_send(p, len);
            assert_true(slice_equal(we_read(p, sizeof(target)), slice_of(text, len)));
        }
        pair_close(p);
    }
}

/* The budget of copies: none. */
static void data_go_straight_to_a_target_that_has_room(void **state)
{
    (void)state;
    struct pair *p = pair_open(0);
    they_send(p, 1000);
    assert_ptr_equal(we_read(p, 1000).data, target);
    they_send(p, 1000);
    memset(target, 0xee, sizeof(target));
    struct slice plain = we_read(p, 999);
    assert_ptr_equal(plain.data, p->wire + 5);
    assert_true(slice_equal(plain, slice_of(text, 1000)));
    assert_int_equal(target[999], 0xee);
    pair_close(p);
}

static void padding_is_taken_off(void **state)
{
    (void)state;
    padding_bytes = 512;
    struct pair *p = pair_open(0);
    padding_bytes = 0;
    for (size_t len = 1; len < 8; len++) {
        they_send(p, len);
        assert_true(p->wire_len > 512);
        assert_true(slice_equal(we_read(p, len % 2 == 0 ? len : sizeof(target)), slice_of(text, len)));
    }
    pair_close(p);
}

static void keys_are_updated_when_the_peer_asks(void **state)
{
    (void)state;
    for (unsigned side = 0; side < SIDES; side++) {
        struct pair *p = pair_open(side);
        for (int asks = 0; asks < 2; asks++) {
            assert_int_equal(SSL_key_update(p->theirs, asks ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED), 1);
            they_send(p, 100);
            assert_true(slice_equal(we_read(p, sizeof(target)), slice_of(text, 100)));
            assert_int_equal(they_read_ours(p, TLS_RECORD_BYTES), TLS_RECORD_BYTES + 22 + (asks ? 27 : 0));
            assert_int_equal(they_read_ours(p, 100), 122);
        }
        pair_close(p);
    }
}

static void a_key_is_not_used_for_ever(void **state)
{
    (void)state;
    struct pair *p = pair_open(0);
    uint8_t secret[SHA256_BYTES];
    memcpy(secret, p->records.out.secret, sizeof(secret));
    p->records.out.sequence = (1u << 23) - 1;
    assert_int_equal(tls_record_seal(&p->records, slice_of(text, 1), p->wire), 23);
    assert_int_equal(tls_record_seal(&p->records, slice_of(text, 1), p->wire), 23 + 27);
    assert_int_equal(p->records.out.sequence, 1);
    assert_memory_not_equal(p->records.out.secret, secret, sizeof(secret));
    pair_close(p);
}

static void what_is_cut_waits_and_what_is_changed_is_refused(void **state)
{
    (void)state;
    for (unsigned side = 0; side < SIDES; side += 2) {
        struct pair *p = pair_open(side);
        struct tls_record record;
        uint8_t wire[256] = { 0 };
        they_send(p, 40);
        for (size_t len = 0; len < p->wire_len; len++) {
            assert_int_equal(tls_record_open(&p->records, p->wire, len, target, sizeof(target), &record, NULL), ERRC_WOULD_BLOCK);
        }
        for (size_t bit = 0; bit < 8 * p->wire_len; bit++) {
            memcpy(wire, p->wire, p->wire_len);
            wire[bit / 8] ^= (uint8_t)(1u << bit % 8);
            enum errc rc = tls_record_open(&p->records, wire, sizeof(wire), target, sizeof(target), &record, NULL);
            assert_true(rc == ERRC_CORRUPT || (rc == ERRC_WOULD_BLOCK && bit / 8 == 3)); /* a longer one has not come yet */
            p->records.in.sequence = 0;
        }
        memcpy(wire, p->wire, p->wire_len);
        assert_int_equal(we_read(p, sizeof(target)).len, 40);
        assert_int_equal(tls_record_open(&p->records, wire, sizeof(wire), target, sizeof(target), &record, NULL), ERRC_CORRUPT); /* again */
        pair_close(p);
    }
}

static void an_end_is_told_both_ways(void **state)
{
    (void)state;
    struct pair *p = pair_open(0);
    struct tls_record record;
    size_t sent = tls_record_close(&p->records, p->wire);
    assert_int_equal(BIO_write(SSL_get_wbio(p->ours), p->wire, (int)sent), sent);
    assert_int_equal(SSL_get_error(p->theirs, SSL_read(p->theirs, target, 1)), SSL_ERROR_ZERO_RETURN);
    assert_int_equal(SSL_shutdown(p->theirs), 1);
    wire_fill(p);
    assert_int_equal(tls_record_open(&p->records, p->wire, p->wire_len, target, sizeof(target), &record, NULL), ERRC_IO);
    pair_close(p);
}

static void a_write_by_openssl_under_our_key_ends_the_process(void **state)
{
    (void)state;
    for (size_t ticket_count = 0; ticket_count < 2; ticket_count++) {
        const pid_t child = fork();
        if (child == 0) {
            (void)prctl(PR_SET_DUMPABLE, 0);
            (void)signal(SIGABRT, SIG_DFL);
            tickets = ticket_count;
            const struct pair *p = pair_open(0);
            _exit(ticket_count == 0 ? SSL_write(p->ours, text, 1) : 0);
        }
        int status = 0;
        assert_int_equal(TEMP_FAILURE_RETRY(waitpid(child, &status, 0)), child);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(openssl_and_we_read_one_another),
        cmocka_unit_test(data_go_straight_to_a_target_that_has_room),
        cmocka_unit_test(padding_is_taken_off),
        cmocka_unit_test(keys_are_updated_when_the_peer_asks),
        cmocka_unit_test(a_key_is_not_used_for_ever),
        cmocka_unit_test(what_is_cut_waits_and_what_is_changed_is_refused),
        cmocka_unit_test(an_end_is_told_both_ways),
        cmocka_unit_test(a_write_by_openssl_under_our_key_ends_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
