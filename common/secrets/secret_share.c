#include "common/secrets/secret_share.h"

#include "common/base/assert.h"

#include <isa-l/erasure_code.h>

/* Lagrange's: 1 at points[index].x, 0 at the x of the others. */
static uint8_t weight_at(const struct secret_share *points, unsigned count, unsigned index, uint8_t x)
{
    uint8_t weight = 1;
    for (unsigned i = 0; i < count; i++) {
        if (i != index) {
            ASSERT(points[i].x != points[index].x);
            weight = gf_mul(weight, gf_mul(x ^ points[i].x, gf_inv(points[index].x ^ points[i].x)));
        }
    }
    return weight;
}

void secret_share_at(const struct secret_share *points, unsigned count, uint8_t x, struct secret_share *ret)
{
    *ret = (struct secret_share){ .x = x };
    for (unsigned i = 0; i < count; i++) {
        uint8_t weight = weight_at(points, count, i, x);
        for (unsigned b = 0; b < SECRET_SHARE_BYTES; b++) {
            ret->y[b] ^= gf_mul(weight, points[i].y[b]);
        }
    }
}
