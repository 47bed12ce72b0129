#include "gateway/handlers/archive_outcome.h"

#include "common/base/digest.h"
#include "common/base/spin_lock.h"
#include "gateway/access/session_token.h"
#include "gateway/access/text_list.h"

#define SLOTS         512
#define ACCOUNT_SLOTS 32 /* so that one tenant cannot push out the outcomes of the others */

struct slot_name {
    uint8_t digest[SHA256_BYTES]; /* of the sign-in and the id */
    char account[ACCOUNT_NUMBER_BYTES];
};

struct slot {
    struct slot_name name;
    uint64_t written_at; /* a value of `write_count`; 0: the slot is free */
    struct archive_outcome outcome;
};

static struct spin_lock lock = { ATOMIC_FLAG_INIT };
static struct slot slots[SLOTS];
static uint64_t write_count;

static bool name_make(const struct principal *caller, struct slice id, struct slot_name *ret)
{
    if (id.len == 0 || caller->session == NULL || caller->session->use != SESSION_FOR_CONSOLE ||
        caller->account.number.len != sizeof(ret->account)) {
        return false;
    }
    struct enc text = ENC_INIT;
    text_pair_add(&text, caller->session->sign_in, id);
    sha256_once(text.data, text.len, ret->digest);
    enc_free(&text);
    memcpy(ret->account, caller->account.number.data, sizeof(ret->account));
    return true;
}

static struct slot *slot_find(const struct slot_name *name)
{
    for (struct slot *slot = slots; slot < slots + SLOTS; slot++) {
        if (memcmp(&slot->name, name, sizeof(*name)) == 0) {
            return slot;
        }
    }
    return NULL;
}

static struct slot *slot_to_reuse(const struct slot_name *name)
{
    struct slot *oldest = slots, *own_oldest = NULL;
    size_t own_count = 0;
    for (struct slot *slot = slots; slot < slots + SLOTS; slot++) {
        if (slot->written_at < oldest->written_at) {
            oldest = slot;
        }
        if (memcmp(slot->name.account, name->account, sizeof(name->account)) != 0) {
            continue;
        }
        own_count++;
        if (own_oldest == NULL || slot->written_at < own_oldest->written_at) {
            own_oldest = slot;
        }
    }
    return own_count >= ACCOUNT_SLOTS ? own_oldest : oldest;
}

void archive_outcome_put(const struct principal *caller, struct slice id, const struct archive_outcome *outcome)
{
    struct slot_name name;
    if (!name_make(caller, id, &name)) {
        return;
    }
    spin_lock_take(&lock);
    struct slot *slot = slot_find(&name);
    if (slot == NULL) {
        slot = slot_to_reuse(&name);
    }
    *slot = (struct slot){ name, ++write_count, *outcome };
    spin_lock_give(&lock);
}

struct archive_outcome archive_outcome_get(const struct principal *caller, struct slice id)
{
    struct archive_outcome outcome = { .phase = ARCHIVE_UNKNOWN };
    struct slot_name name;
    if (!name_make(caller, id, &name)) {
        return outcome;
    }
    spin_lock_take(&lock);
    const struct slot *slot = slot_find(&name);
    if (slot != NULL) {
        outcome = slot->outcome;
    }
    spin_lock_give(&lock);
    return outcome;
}
