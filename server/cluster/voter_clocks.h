/*
 * voter_clocks - do the other voters say that it is as late as this one's clock does? Asked when that has jumped
 * (features/jobs/lifecycle/rule_clock.h).
 * Thread: `completions`.
 */
#ifndef SERVER_CLUSTER_VOTER_CLOCKS_H
#define SERVER_CLUSTER_VOTER_CLOCKS_H

#include <stdbool.h>
#include <stdint.h>

struct server;

/* done() once, at once or within seconds. agreed: most of all voters, and more than one, are within ten minutes of wall_ms. */
void voter_clocks_ask(struct server *server, uint64_t wall_ms, void (*done)(void *data, bool agreed), void *data);

#endif
