/*
 * upkeep_setting - what operators have said of the work that nobody waits for: repair paused, rebalancing stopped.
 *
 * It stands in the metadata (setting "upkeep"), so it holds for whichever voter leads and after every restart, until it is said
 * otherwise. Voters ask for it every few seconds (server_poll.h); nothing is repaired before the first answer.
 */
#ifndef SERVER_CLUSTER_UPKEEP_SETTING_H
#define SERVER_CLUSTER_UPKEEP_SETTING_H

#include "common/base/error.h"
#include "common/messages/metadata_messages.h"

struct server;

struct upkeep_setting {
    bool repair_paused;     /* nothing is rebuilt or moved */
    bool rebalance_stopped; /* shards stay where they are as long as that is no risk */
    bool awaits_salvage;    /* repair is paused too, because the records may be older than the disks */
};

#define UPKEEP_SETTING       "upkeep"
#define UPKEEP_SETTING_BYTES 2

void upkeep_setting_encode(struct upkeep_setting upkeep, uint8_t ret_value[UPKEEP_SETTING_BYTES]);

struct meta_query upkeep_setting_query(void);
/* What the answer to that query says; where nothing was ever set all is at work. */
struct upkeep_setting upkeep_setting_of(const struct meta_setting_reply *reply);
/* Both wait: on admin_jobs. */
MUST_CHECK enum errc upkeep_setting_get(struct server *server, struct upkeep_setting *ret, struct error *e);
MUST_CHECK enum errc upkeep_setting_put(struct server *server, struct upkeep_setting upkeep, struct error *e);

#endif
