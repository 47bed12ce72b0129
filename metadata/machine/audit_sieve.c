#include "metadata/machine/audit_sieve.h"

#include "common/base/bytes.h"
#include "common/base/mem.h"

#define CELLS_MAX        (1U << 20)
#define CELLS_PER_WINDOW 1024U

struct sieve_cell {
    uint64_t sums[SIEVE_SUM_COUNT];
    uint32_t id_count;
    bool is_chosen;
};

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 33) * UINT64_C(0xff51afd7ed558ccd);
    x = (x ^ x >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
    return x ^ x >> 33;
}

uint64_t audit_sieve_weight(const struct audit *a, struct slice bytes, uint64_t statement)
{
    uint64_t hash = mix(mix(~a->config->hash_key ^ statement) + bytes.len);
    size_t at = 0;
    for (; at + sizeof(hash) <= bytes.len; at += sizeof(hash)) {
        hash = mix(hash ^ load_le64(bytes.data + at));
    }
    for (; at < bytes.len; at++) {
        hash = mix(hash ^ bytes.data[at]);
    }
    return hash | 1;
}

static struct sieve_cell *cell_of(const struct audit_sieve *sieve, const uint8_t id[ID_BYTES])
{
    const uint64_t hash = mix(mix(sieve->audit->config->hash_key ^ load_le64(id)) ^ load_le64(id + 8));
    return &sieve->cells[hash & (sieve->cell_count - 1)];
}

void audit_sieve_init(struct audit_sieve *sieve, struct audit *a, uint64_t expected_ids)
{
    const uint64_t window = a->config->window != 0 ? a->config->window : AUDIT_WINDOW;
    *sieve = (struct audit_sieve){ .audit = a, .cell_count = 1, .window = window, .findings_before = a->finding_count };
    while (sieve->cell_count < CELLS_MAX && expected_ids / sieve->cell_count > window / CELLS_PER_WINDOW) {
        sieve->cell_count *= 2;
    }
    sieve->cells = mem_zalloc(sieve->cell_count * sizeof(*sieve->cells));
}

void audit_sieve_done(struct audit_sieve *sieve)
{
    mem_free(sieve->cells);
}

void audit_sieve_count(struct audit_sieve *sieve, const uint8_t id[ID_BYTES])
{
    cell_of(sieve, id)->id_count++;
}

void audit_sieve_add(struct audit_sieve *sieve, const uint8_t id[ID_BYTES], enum audit_sieve_sum sum, uint64_t statement, int64_t times)
{
    cell_of(sieve, id)->sums[sum] += audit_sieve_weight(sieve->audit, slice_of(id, ID_BYTES), statement) * (uint64_t)times;
}

bool audit_sieve_next_round(struct audit_sieve *sieve)
{
    uint64_t id_count = 0;
    bool has_chosen = false;
    if (sieve->audit->finding_count - sieve->findings_before >= AUDIT_NAMED_ENOUGH) {
        return false;
    }
    for (size_t i = 0; i < sieve->cell_count; i++) {
        sieve->cells[i].is_chosen = false;
    }
    for (unsigned sum = 0; sum < SIEVE_SUM_COUNT; sum++) {
        for (struct sieve_cell *cell = sieve->cells; cell < sieve->cells + sieve->cell_count; cell++) {
            if (cell->sums[sum] != 0 && (!has_chosen || id_count + cell->id_count <= sieve->window)) {
                id_count += cell->id_count;
                *cell = (struct sieve_cell){ .is_chosen = true };
                has_chosen = true;
            }
        }
    }
    return has_chosen;
}

bool audit_sieve_is_chosen(const struct audit_sieve *sieve, const uint8_t id[ID_BYTES])
{
    return cell_of(sieve, id)->is_chosen;
}

void audit_sieve_report_rest(const struct audit_sieve *sieve, enum audit_sieve_sum sum, const char *kind, const char *what)
{
    size_t count = 0;
    for (size_t i = 0; i < sieve->cell_count; i++) {
        count += sieve->cells[i].sums[sum] != 0 ? 1 : 0;
    }
    if (count > 0) {
        audit_found(sieve->audit, kind, "at least %zu more %s", count, what);
    }
}
