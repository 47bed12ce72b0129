/*
 * voter_links - where the metadata voters are, and clients to them.
 *
 * Known from the identity file at the start, then from the map (voters, gateways) or heartbeats and greetings (all); what
 * has changed is written into the identity file, so that the next start finds any voter that is left. Thread: any.
 */
#ifndef SERVER_CLUSTER_VOTER_LINKS_H
#define SERVER_CLUSTER_VOTER_LINKS_H

#include "common/base/env.h"
#include "common/messages/cluster_messages.h"
#include "gateway/data/metadata_client.h"
#include "server/cluster/leader_rank.h"
#include "server/datadir/process_identity.h"

struct cluster;
struct rpc_client;
struct server;

/* The client to a voter, which follows its address. It lives to the end of the process, because others hold its channel. */
struct voter_link {
    struct voter_link *next;
    struct cluster *cluster;
    struct node_id node;
    char version[IDENTITY_TEXT_BYTES]; /* of its program, as it said when a connection was made */
    uint16_t level;
    char address[CLUSTER_ADDRESS_BYTES_MAX + 1];
    struct metadata_reach reach;
    struct voter_place place;
    bool has_place; /* a map has listed it */
    struct rpc_client *client;
};

/* Under the cluster's guard. Written by voter_links.c. */
struct voter_links {
    struct voter_link *first;
    struct voter_link *ended;      /* without their clients; calls that end late still read `reach` */
    bool is_followed;              /* server->meta exists and is told of changes */
    bool posted;                   /* the identity file is being written anew */
    struct task task;              /* on admin_jobs */
};

/* Links to the voters that the identity file names. */
void voter_links_begin(struct server *server);
/* server->meta follows the leader from here on; it is initialized. On a voter its own service is one of them. */
void voter_links_follow(struct server *server);
void voter_links_learn(struct server *server, const struct cluster_voter *voters, unsigned count, enum voter_source source);
/* A copy of the addresses that are known now. */
void voter_links_book(struct server *server, struct voter_book *ret_book);
/* On a voter: only the map's nodes, by its own state, which may be old but needs no leader. It borrows the arena and `ret_bytes`. */
bool voter_own_map(struct server *server, struct arena *arena, struct enc *ret_bytes, struct meta_cluster_reply *ret_map);
/* The voters of a map; `all`: there are no others. */
void voter_links_map(struct server *server, const struct meta_cluster_reply *map, bool all);
/* On a voter: where the other voters are by its own state, which needs no leader. */
void voter_links_read(struct server *server);
/* What program runs there; level 0: it is not connected now. False: no voter that is known. */
bool voter_links_program(struct server *server, struct node_id node, char ret_version[IDENTITY_TEXT_BYTES], unsigned *ret_level);
/* False: no map has listed that voter yet. */
bool voter_links_place(struct server *server, struct node_id node, struct voter_place *ret_place);
/* The others as last known; at most CLUSTER_VOTERS_MAX. Channels live as long as the process. */
unsigned voter_links_list(struct server *server, struct metadata_voter ret_voters[CLUSTER_VOTERS_MAX]);
/* Of the node with that id in hex; NULL: not known. */
struct rpc_channel *cluster_voter_channel(struct server *server, const char *node);
/* No call is under way: their clients end. */
void voter_links_end(struct server *server);
void voter_links_free(struct cluster *cluster);
/* On a voter whose port has just opened: makes room there for the handshakes of all processes that its own state knows. */
void voter_links_expect_peers(struct server *server);
/* Under the guard: writes the identity soon. */
void voter_links_save(struct server *server);

#endif
