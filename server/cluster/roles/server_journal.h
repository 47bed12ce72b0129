/*
 * server_journal - this process's share of the journals (features/journal/README.md): a voter keeps them, a gateway delivers, `cairn
 * server` both.
 *
 * Thread: they run on the `server` executor; each function says from where it is called.
 */
#ifndef SERVER_CLUSTER_ROLES_SERVER_JOURNAL_H
#define SERVER_CLUSTER_ROLES_SERVER_JOURNAL_H

#include "common/base/codec.h"
#include "common/base/crypto/sealed_box.h"
#include "features/journal/journal_shop.h"

#include <jansson.h>

struct server;
struct server_journal;

struct server_journal *server_journal_start(struct server *server, mirror_check *check); /* from the main thread */
/* These from any thread; NULL is fine. */
void server_journal_metrics_write(struct server_journal *journal, struct enc *text);
json_t *server_journal_json(struct server_journal *journal); /* sums over all buckets, a second old at most. Gives */
/* Gives its duties back, and waits for calls under way; from the main thread. NULL is fine. */
void server_journal_stop(struct server_journal *journal);

void server_transforms_key(const struct server *server, uint8_t ret_key[SEALED_BOX_KEY_BYTES]); /* encrypts their settings */
struct journal_shop;
void server_shop_fill(struct server *server, struct journal_shop *shop); /* all but the cipher; wipe its key */

#endif
