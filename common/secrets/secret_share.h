/*
 * secret_share - Shamir's sharing of a key, byte by byte in GF(256) with the polynomial 0x11d, which is that of the erasure code.
 *
 * The secret is the value at x = 0 of a polynomial of degree threshold - 1, a share its value at another x. Any `threshold` points give
 * every other one; fewer fit every secret equally well. So one function deals (from the secret and threshold - 1 random shares), opens
 * (x = 0) and gives a new holder a share. Pure.
 */
#ifndef COMMON_SECRETS_SECRET_SHARE_H
#define COMMON_SECRETS_SECRET_SHARE_H

#include <stdint.h>

#define SECRET_SHARE_BYTES 32
#define SECRET_SHARE_X_MAX 255

struct secret_share {
    uint8_t x;
    uint8_t y[SECRET_SHARE_BYTES];
};

/* The point at x of the polynomial through `points`, no two of which have the same x. */
void secret_share_at(const struct secret_share *points, unsigned count, uint8_t x, struct secret_share *ret);

#endif
