/* What the port between machines answers to a client that proves no key. */
#include "server/supervisor/peers/peer_channel.h"

#include <fcntl.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

struct service {
    struct peer_tls *tls;
    int fd;
};

static bool no_key_find(void *data, struct peer_key *key)
{
    (void)data;
    (void)key;
    return false;
}

static void *service_run(void *data)
{
    const struct service *service = data;
    peer_channel_serve(service->tls, service->fd, &(struct peer_handler){ .key_find = no_key_find });
    (void)shutdown(service->fd, SHUT_WR);
    return NULL;
}

/* The client ends its side after these bytes, which the server treats like a time-out. */
static bool is_answered(const char *bytes, int len)
{
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_int_equal(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
    struct service service = { .fd = ends[0] };
    assert_int_equal(peer_tls_create(&service.tls, NULL), ERRC_OK);
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, service_run, &service), 0);

    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(context);
    assert_int_equal(SSL_set_fd(client, ends[1]), 1);
    assert_int_equal(SSL_connect(client), 1);
    assert_int_equal(SSL_write(client, bytes, len), len);
    (void)SSL_shutdown(client);
    char first_byte;
    const bool has_answer = SSL_read(client, &first_byte, 1) == 1;

    assert_int_equal(pthread_join(thread, NULL), 0);
    SSL_free(client);
    SSL_CTX_free(context);
    peer_tls_destroy(service.tls);
    (void)close(ends[0]);
    (void)close(ends[1]);
    return has_answer;
}

static void only_a_whole_proof_is_refused(void **state)
{
    (void)state;
    const char empty_proof[] = "\2\0\0\0{}";
    assert_true(is_answered(empty_proof, sizeof(empty_proof) - 1));
    assert_false(is_answered(empty_proof, sizeof(empty_proof) - 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(only_a_whole_proof_is_refused) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
