/*
 * rate_meters - what each account and access key with a rate may still do at this gateway.
 *
 * A meter is a bucket of tokens that fills with this gateway's share of the rate, and holds one second of it. A request takes one or is
 * refused. Bytes are bought ahead, 1/RATE_LOTS_PER_SECOND of a second at a time and on credit: who buys waits until the debt is paid, and a
 * new transfer is refused while the debt is more than RATE_DEBT_MS. That also bounds how many slowed transfers hold memory.
 *
 * Gateways tell one another what part of each rate they want. Each takes the largest share that leaves every other one what it wants, or
 * as much as it has itself (max-min fairness); alone, that is all.
 *
 * The time is an argument. Thread: any. Only callers that count against the same rate share a lock.
 */
#ifndef GATEWAY_REQUEST_ACCESS_RATE_METERS_H
#define GATEWAY_REQUEST_ACCESS_RATE_METERS_H

#include "gateway/request/access/rate_list.h"

#define RATE_DEBT_MS 1000
#define RATE_LOTS_PER_SECOND 20
#define RATE_LOT_BYTES_MIN   1024
#define RATE_QUEUE_MAX       32

struct rate_meters;

struct rate_caller {
    struct slice account, access_key; /* the number; both empty: anonymous */
};

struct rate_verdict {
    bool refused;
    uint8_t scope;       /* refused: by the rate of this, */
    uint64_t per_second; /* which is so high */
    uint64_t wait_ns;    /* refused: until it is worth another try; else until what was bought is paid */
    uint64_t amount;     /* that was bought; 0: he has no such rate */
};

struct rate_meters *rate_meters_create(void);
void rate_meters_destroy(struct rate_meters *meters);

/* The value of the setting, copied; meters of those who stay go on. After an error of rate_list_decode() all is as it was. */
MUST_CHECK enum errc rate_meters_set(struct rate_meters *meters, struct slice setting, uint64_t now_ns);
bool rate_meters_any(const struct rate_meters *meters);
/* rate_meters_any() is false from now on, whatever is set. */
void rate_meters_lift(struct rate_meters *meters);

/* A request, or the first bytes of a transfer that has `amount` (above 0) to go; may be refused. */
struct rate_verdict rate_meters_begin(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount,
                                      uint64_t now_ns);
/* A request on credit, which waits for verdict.wait_ns. It is refused if that would exceed wait_ns_max, or RATE_QUEUE_MAX others wait. */
struct rate_verdict rate_meters_queue(struct rate_meters *meters, struct rate_caller caller, uint64_t wait_ns_max, uint64_t now_ns);
/* Further bytes; never refused. */
struct rate_verdict rate_meters_buy(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount,
                                    uint64_t now_ns);
/* What was bought and not used. */
void rate_meters_return(struct rate_meters *meters, struct rate_caller caller, enum rate_kind kind, uint64_t amount);

/* Ends a round: appends what this gateway wants (docs/formats/rates.md); nothing where it wants nothing. */
void rate_meters_wants(struct rate_meters *meters, uint64_t now_ns, struct enc *out);
/* The same of the other gateways; what makes no sense counts for nothing. */
void rate_meters_share(struct rate_meters *meters, const struct slice *wants, size_t count, uint64_t now_ns);

/* Prometheus text; nothing where there are no rates. */
void rate_meters_write(struct rate_meters *meters, struct enc *out);

#endif
