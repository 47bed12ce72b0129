/*
 * bench_tls - the client's side of TLS on a non-blocking socket, with few system calls.
 *
 * The server's certificate and name are verified, unless a gateway calls itself. The caller must ignore SIGPIPE.
 * Thread: a context is shared by all workers; a session belongs to one.
 */
#ifndef TOOLS_BENCH_BENCH_TLS_H
#define TOOLS_BENCH_BENCH_TLS_H

#include "common/base/error.h"
#include "common/base/slice.h"

#include <sys/types.h>

struct bench_tls_context;
struct bench_tls;

enum bench_handshake { BENCH_HANDSHAKE_DONE, BENCH_HANDSHAKE_READS, BENCH_HANDSHAKE_WRITES, BENCH_HANDSHAKE_FAILED };

/* Trusts the system's authorities, and those in `ca_file` unless it is NULL. Borrows `host`. INVALID: the file or the host is unusable. */
MUST_CHECK enum errc bench_tls_context_create(const char *host, const char *ca_file, struct bench_tls_context **ret_context,
                                              struct error *e);
/* Verifies nothing. It is for a gateway that calls its own listening socket, which its certificate need not name. */
struct bench_tls_context *bench_tls_context_create_for_self(void);
void bench_tls_context_destroy(struct bench_tls_context *context);

/* Borrows the connected socket. */
struct bench_tls *bench_tls_create(const struct bench_tls_context *context, int fd);
void bench_tls_destroy(struct bench_tls *tls);

/* On failure, *ret_failure is a constant text. */
enum bench_handshake bench_tls_handshake(struct bench_tls *tls, const char **ret_failure);

/* These three report as send() and recv() do. After EAGAIN, offer the same bytes again. Sent bytes may be held until the flush. */
ssize_t bench_tls_send(struct bench_tls *tls, struct slice bytes);
int bench_tls_flush(struct bench_tls *tls);
ssize_t bench_tls_receive(struct bench_tls *tls, uint8_t *target, size_t target_bytes);

/* Bytes have been read from the socket but not yet returned, so epoll will not report them. */
bool bench_tls_has_input(const struct bench_tls *tls);

#endif
