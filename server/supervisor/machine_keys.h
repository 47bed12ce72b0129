/*
 * machine_keys - how a machine stores the cluster's credentials, and gets them back at a start (docs/reference/secure.md).
 *
 * Any two of its directories open them. A machine with fewer asks the others, or combines its share of share_dealer.h with theirs.
 * Thread: main.
 */
#ifndef SERVER_SUPERVISOR_MACHINE_KEYS_H
#define SERVER_SUPERVISOR_MACHINE_KEYS_H

#include "server/supervisor/supervisor.h"

#define MACHINE_KEYS_THRESHOLD 2

/* Reads the root keys of the environment. */
MUST_CHECK enum errc machine_keys_prepare(struct supervisor *supervisor, struct error *e);
/* Reads --master-key-file, if it is given. After the directories are known. */
MUST_CHECK enum errc machine_keys_file_read(struct supervisor *supervisor, struct error *e);
/* Takes the credentials from this machine's directories. UNAVAILABLE: they do not suffice. */
MUST_CHECK enum errc machine_keys_open(struct supervisor *supervisor, struct error *e);
/* The same, but it waits for the other machines if necessary. */
MUST_CHECK enum errc machine_keys_unlock(struct supervisor *supervisor, struct error *e);
/* Takes these credentials, with the root keys of the environment. */
void machine_keys_take(struct supervisor *supervisor, const struct credentials *credentials);
/* Takes those in another machine's answer. False: it has none, or those of another cluster. */
bool machine_keys_receive(struct supervisor *supervisor, const json_t *answer);
/* Fills in the bytes of the key with this name, from the cluster secret. Any thread. */
void machine_keys_derive(const struct supervisor *supervisor, struct peer_key *key);

/* Writes the credentials to the directories, in the form that their number calls for. */
MUST_CHECK enum errc machine_keys_settle(struct supervisor *supervisor, struct error *e);
/* A text that is equal on machines that protect their credentials alike, or NULL during a change. */
json_t *machine_keys_method(const struct supervisor *supervisor);
/* In each round: settles if that is due, and tells the voter how the credentials are protected. */
void machine_keys_follow(struct supervisor *supervisor);

#endif
