/*
 * sign_in_guard - counts and reports failed sign-ins of every protocol, and slows down those who keep guessing a secret.
 *
 * Delaying only the failures would not stop guessing: a client could take every slow response for a "no". So after repeated failures of
 * one name from one address, all its attempts wait alike, and only so many a second get an answer. The rightful user is spared: nothing
 * waits for failures from other addresses, nor after the secret has been shown from this one. At a private address, which may be a proxy's,
 * a right secret is never refused. docs/reference/secure.md has the figures.
 *
 * The time is an argument. Thread: any; a caller who has shown the secret before takes no lock. Memory: fixed.
 */
#ifndef GATEWAY_REQUEST_ACCESS_SIGN_IN_GUARD_H
#define GATEWAY_REQUEST_ACCESS_SIGN_IN_GUARD_H

#include "common/base/codec.h"

#define SIGN_IN_DELAY_MS_MAX        2000
#define SIGN_IN_FREE_FAILURES       10 /* of one name from one address */
#define SIGN_IN_BURST_MAX           32 /* of its further attempts; after those, one is answered in each turn */
#define SIGN_IN_TURN_MS             250
#define SIGN_IN_WAITING_MAX         256 /* further attempts are answered without their delay */
#define SIGN_IN_LONG_SECRET_BYTES   32  /* nobody guesses such a secret, so the attempts of its holder need not be judged */
#define SIGN_IN_REFUSAL             "There have been too many failed sign-ins from this address. Try again in a few seconds."

enum sign_in_protocol { SIGN_IN_S3, SIGN_IN_ADMIN, SIGN_IN_CONSOLE, SIGN_IN_IAM, SIGN_IN_STS, SIGN_IN_KMS, SIGN_IN_PROTOCOLS };

enum sign_in_result {
    SIGN_IN_WRONG_SECRET,
    SIGN_IN_UNKNOWN_KEY, /* or one that is disabled or has expired */
    SIGN_IN_BAD_TOKEN,   /* tokens and certificates cannot be guessed, so this is never slowed */
    SIGN_IN_FAILURES,
    SIGN_IN_SIGNED = SIGN_IN_FAILURES, /* the signature is right, but the client may only have been handed it, as with a presigned URL */
    SIGN_IN_PROVED,                    /* the client knows the secret */
};

struct sign_in_attempt {
    enum sign_in_protocol protocol;
    enum sign_in_result result;
    struct slice name;    /* the access key or user name that the client claims; may be empty */
    struct slice address; /* of the client */
};

struct sign_in_verdict {
    uint32_t delay_ms; /* before the client may learn the result */
    bool is_withheld;  /* there are too many attempts: refuse it at once with SIGN_IN_REFUSAL, right or wrong */
    bool is_reported;  /* it has failed, and was passed to `report` */
};

struct sign_in_guard_config {
    bool slows_down;
    uint64_t seed; /* random, so that clients cannot choose names that collide */
    /* On the caller's thread, for a bounded number of failures. `skipped` were left out since the last call. */
    void (*report)(void *data, const struct sign_in_attempt *attempt, uint64_t skipped);
    void *data;
};

struct sign_in_guard;

struct sign_in_guard *sign_in_guard_create(const struct sign_in_guard_config *config);
void sign_in_guard_destroy(struct sign_in_guard *guard); /* NULL is fine */

struct sign_in_verdict sign_in_guard_judge(struct sign_in_guard *guard, const struct sign_in_attempt *attempt, uint64_t now_ns);

const char *sign_in_protocol_name(enum sign_in_protocol protocol);
const char *sign_in_failure_name(enum sign_in_result failure);
void sign_in_guard_metrics_write(struct sign_in_guard *guard, struct enc *out);

#endif
