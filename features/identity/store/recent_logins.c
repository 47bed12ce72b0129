#include "features/identity/store/recent_logins.h"

#include "common/base/mem.h"
#include "common/base/sharded_lock.h"

#include <string.h>
#include <sys/param.h>

#define SHARD_ENTRIES 64

struct entry {
    struct identity_term key;    /* a hash, so the time of a comparison does not tell how much of a key is right */
    struct principal *principal; /* NULL: unused */
    struct slice secret;
    uint64_t until_ms;
};

struct recent_logins {
    struct sharded_lock lock;
    struct entry shards[][SHARD_ENTRIES];
};

struct recent_logins *recent_logins_create(void)
{
    struct recent_logins *logins = mem_zalloc(sizeof(*logins) + thread_shard_count() * sizeof(logins->shards[0]));
    sharded_lock_init(&logins->lock);
    return logins;
}

void recent_logins_destroy(struct recent_logins *logins)
{
    recent_logins_clear(logins);
    mem_free(logins);
}

static void entry_drop(const struct entry *entry)
{
    if (entry->principal != NULL) {
        principal_unref(entry->principal);
    }
}

void recent_logins_clear(struct recent_logins *logins)
{
    for (unsigned shard = 0; shard < thread_shard_count(); shard++) {
        struct entry old[SHARD_ENTRIES];
        sharded_lock_take(&logins->lock, shard);
        memcpy(old, logins->shards[shard], sizeof(old));
        memset(logins->shards[shard], 0, sizeof(old));
        sharded_lock_give(&logins->lock, shard);
        for (size_t i = 0; i < SHARD_ENTRIES; i++) {
            entry_drop(&old[i]);
        }
    }
}

void recent_logins_add(struct recent_logins *logins, struct identity_term key, const struct identity_login *login)
{
    const uint64_t until_ms = login->expires_ms != 0 ? MIN(login->expires_ms, *login->note_ms) : *login->note_ms;
    const struct entry added = { key, principal_ref(login->principal), login->secret_key, until_ms };
    const unsigned shard = sharded_lock_take_own(&logins->lock);
    struct entry *entry = &logins->shards[shard][key.bytes[IDENTITY_TERM_BYTES - 1] % SHARD_ENTRIES];
    const struct entry old = *entry;
    *entry = added;
    sharded_lock_give(&logins->lock, shard);
    entry_drop(&old);
}

bool recent_logins_find(struct recent_logins *logins, struct identity_term key, uint64_t wall_ms, struct principal **ret_principal,
                        struct slice *ret_secret)
{
    const unsigned shard = sharded_lock_take_own(&logins->lock);
    const struct entry *entry = &logins->shards[shard][key.bytes[IDENTITY_TERM_BYTES - 1] % SHARD_ENTRIES];
    const bool is_found = wall_ms < entry->until_ms && memcmp(entry->key.bytes, key.bytes, sizeof(key.bytes)) == 0;
    if (is_found) {
        *ret_principal = principal_ref(entry->principal);
        *ret_secret = entry->secret;
    }
    sharded_lock_give(&logins->lock, shard);
    return is_found;
}
