/*
 * identity_entry - one opened record, or one opened token, with its policies parsed.
 *
 * Immutable and shared between threads by reference; its secrets are wiped with the last one. Pure.
 */
#ifndef GATEWAY_ACCESS_IDENTITY_ENTRY_H
#define GATEWAY_ACCESS_IDENTITY_ENTRY_H

#include "gateway/access/identity_record.h"
#include "gateway/access/session_token.h"

struct identity_entry {
    _Atomic uint32_t references;
    struct enc text;                      /* what was sealed */
    size_t bytes;                         /* of memory, all told */
    bool is_unreadable;                   /* the record, or one of its policies but those of keys: what it forbids is not known */
    struct policy *policy;                /* of `text`: a policy's, a role's trust, a session's. NULL: none, like the next ones */
    struct policy *inlines[IDENTITY_INLINE_MAX];
    struct policy *of_keys[IDENTITY_KEYS_MAX];
    struct session_token *session;        /* NULL: a record. Else there is no `identity` */
    struct session_token *federated;      /* whose keys this user holds; NULL: its own */
    struct identity identity[];
};

/* Gives a reference. A record that does not open is there as damaged; NULL: of a kind that a newer program made. */
struct identity_entry *identity_entry_open(struct slice record_name, struct slice record, const uint8_t key[SEALED_BOX_KEY_BYTES]);
struct identity_entry *identity_entry_canned(size_t index);
/* NULL: not sealed under this key for this access key. */
struct identity_entry *identity_entry_session(struct slice access_key, struct slice token, const uint8_t key[SEALED_BOX_KEY_BYTES]);

struct identity_entry *identity_entry_ref(struct identity_entry *entry);
void identity_entry_unref(struct identity_entry *entry); /* NULL is fine */

/* Of an identity that a set or a walk has given. */
static inline struct identity_entry *identity_entry_of(const struct identity *identity)
{
    return (struct identity_entry *)((uintptr_t)identity - offsetof(struct identity_entry, identity));
}

#endif
