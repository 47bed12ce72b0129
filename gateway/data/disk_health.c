#include "gateway/data/disk_health.h"

#include "common/base/mem.h"

#define MS_NS       UINT64_C(1000000)
#define FAILED_NS   (1000 * MS_NS)  /* how long a failed call keeps a disk out, unless the node tells otherwise */
#define FULL_NS     (10000 * MS_NS) /* the same of a full one, whether a call or its node said so: space comes back slowly */
#define SILENT_NS   (4000 * MS_NS)  /* how long a node that gave no answer counts as silent; more than the next question takes */
#define SLOW_TRY_NS (1000 * MS_NS)  /* between two reads of a slow disk that nobody waits for */
#define CLAIM_NS       (4000 * MS_NS)  /* a claim lasts for one or two such periods; the space is reported every 3 s */
#define CLAIM_KIB_BITS 40

struct disk_health *disk_health_create(void)
{
    struct disk_health *health = mem_zalloc(sizeof(*health));
    atomic_init(&health->references, 1);
    return health;
}

struct disk_health *disk_health_ref(struct disk_health *health)
{
    (void)atomic_fetch_add_explicit(&health->references, 1, memory_order_relaxed); /* the old value is not needed */
    return health;
}

void disk_health_unref(struct disk_health *health)
{
    if (atomic_fetch_sub_explicit(&health->references, 1, memory_order_acq_rel) == 1) {
        mem_free(health);
    }
}

uint8_t disk_health_tell(struct disk_health *health, uint8_t state, uint64_t total_bytes, uint64_t free_bytes)
{
    uint8_t last = atomic_exchange(&health->told, state);
    if (state == DISK_ONLINE && last != DISK_ONLINE && last != 0) {
        atomic_store(&health->failed_until_ns, 0);
        atomic_store(&health->full_until_ns, 0);
    }
    if (total_bytes > 0) {
        atomic_store(&health->total_bytes, total_bytes);
        atomic_store(&health->free_bytes, free_bytes);
    }
    return last != 0 ? last : DISK_ONLINE;
}

void disk_health_space(struct disk_health *health, bool full, uint64_t total_bytes, uint64_t free_bytes, uint64_t now_ns)
{
    atomic_store(&health->total_bytes, total_bytes);
    atomic_store(&health->free_bytes, free_bytes);
    if (full) {
        atomic_store(&health->full_until_ns, now_ns + FULL_NS);
    }
}

static uint64_t claim_kib(uint64_t claim, uint64_t period)
{
    const uint64_t kib = claim & ((UINT64_C(1) << CLAIM_KIB_BITS) - 1);
    return claim - kib == period << CLAIM_KIB_BITS ? kib : 0;
}

void disk_health_claim(struct disk_health *health, uint64_t bytes, uint64_t now_ns)
{
    const uint64_t period = now_ns / CLAIM_NS;
    _Atomic uint64_t *slot = &health->claims[period % 2];
    uint64_t claim = atomic_load(slot);
    while (!atomic_compare_exchange_weak(slot, &claim, (period << CLAIM_KIB_BITS) + claim_kib(claim, period) + (bytes + 1023) / 1024)) {
    }
}

uint64_t disk_health_claimed_bytes(const struct disk_health *health, uint64_t now_ns)
{
    const uint64_t period = now_ns / CLAIM_NS;
    return 1024 * (claim_kib(atomic_load(&health->claims[period % 2]), period) +
                   claim_kib(atomic_load(&health->claims[(period + 1) % 2]), period - 1));
}

void disk_health_silent(struct disk_health *health, bool silent, uint64_t now_ns)
{
    atomic_store(&health->silent_until_ns, silent ? now_ns + SILENT_NS : 0);
}

void disk_health_failed(struct disk_health *health, enum errc status, uint64_t now_ns)
{
    if (status == ERRC_NO_SPACE) {
        atomic_store(&health->full_until_ns, now_ns + FULL_NS);
    } else if (status == ERRC_IO || status == ERRC_UNAVAILABLE || status == ERRC_TIMEOUT) {
        atomic_store(&health->failed_until_ns, now_ns + FAILED_NS);
    }
}

/* Several at once may count on past the limit: it is slow all the same. */
void disk_health_late(struct disk_health *health, uint64_t now_ns)
{
    if (!disk_health_is_slow(health)) {
        atomic_store(&health->slow_try_ns, now_ns + SLOW_TRY_NS);
        (void)atomic_fetch_add(&health->late_reads, 1); /* the old value is not needed */
    }
}

void disk_health_prompt(struct disk_health *health)
{
    atomic_store(&health->late_reads, 0);
}

bool disk_health_try(struct disk_health *health, uint64_t now_ns)
{
    uint64_t due_ns = atomic_load(&health->slow_try_ns);
    return disk_health_is_slow(health) && now_ns >= due_ns &&
           atomic_compare_exchange_strong(&health->slow_try_ns, &due_ns, now_ns + SLOW_TRY_NS);
}
