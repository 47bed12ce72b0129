/*
 * overload - tells when requests of one loop wait too long for metadata, and whether one more may wait.
 *
 * There are two queues: questions, which every request has, and commands, which only writes have: slow disks of the metadata
 * delay these alone. A burst makes a queue long for a moment, overload makes it stand: then nobody is served quickly any more. So the
 * least delay of an interval tells them apart (the principle of CoDel, RFC 8289). It counts from a request's first question, or first
 * command, to its answer: no client and no disk of objects has a part in it.
 *
 * While a queue stands, what is answered is all that can be, so as many may wait as are answered in OVERLOAD_DELAY_MS, and the
 * next one is refused. While it does not, the room grows again by a quarter in each interval. An interval begins with an answer:
 * a pause of the metadata (an election) decides nothing, and the quick answers behind it count with the slow ones.
 *
 * Pure: the time is an argument. Thread: the loop's.
 */
#ifndef GATEWAY_REQUEST_OVERLOAD_H
#define GATEWAY_REQUEST_OVERLOAD_H

#include <stdbool.h>
#include <stdint.h>

#define OVERLOAD_DELAY_MS 1000u    /* that may be borne */
#define OVERLOAD_STANDING_MS 250u  /* least delay of a queue that stands; 1,000 connections on two busy cores: up to 70 */
#define OVERLOAD_INTERVAL_MS 1000u
#define OVERLOAD_ROOM_MIN 256u     /* so many may always wait: one write of the metadata log takes more */
#define OVERLOAD_ROOM_MAX (1u << 20)
#define OVERLOAD_CALM_MS 10000u    /* what is older is forgotten */
#define OVERLOAD_TAKEN_MS 250u     /* a request that has not asked by then waits for its client, or never will */

enum overload_kind { OVERLOAD_QUERIES, OVERLOAD_COMMANDS, OVERLOAD_KINDS };

struct overload_queue {
    uint64_t began_ns;   /* the interval: its first answer */
    uint64_t least_ns;   /* delay, of its answers */
    uint64_t refused_ns; /* the last time */
    uint32_t answered;   /* in this interval; 0: the next answer begins one */
    uint32_t waiting;    /* for an answer, now */
    uint32_t taken;      /* since taken_ns: new requests that have not asked yet. Many may come at once */
    uint64_t taken_ns;
    uint32_t room;       /* with so many of both new requests are refused */
    bool refusing;       /* for people: some were refused lately */
};

struct overload {
    struct overload_queue queues[OVERLOAD_KINDS];
};

void overload_init(struct overload *overload);
/* A new request, which may come to write. Returns the queue that has no room for it: refuse it; OVERLOAD_KINDS: it is taken. */
enum overload_kind overload_take(struct overload *overload, bool writes, uint64_t now_ns);
/* The first question, or the first command, of a request goes out; ... */
void overload_asked(struct overload *overload, enum overload_kind kind);
/* ... has its answer (true: `refusing` is over); ... */
bool overload_answered(struct overload *overload, enum overload_kind kind, uint64_t asked_ns, uint64_t now_ns);
/* ... or was turned away at once, which says nothing of those that wait. */
void overload_turned_away(struct overload *overload, enum overload_kind kind);

#endif
