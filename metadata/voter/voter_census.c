/*
 * Which generation of a voter's DIRs counts, and whether there are enough of them to say so (metadata/README.md "Generations").
 */
#include "metadata/voter/voter_start.h"

#include <stdio.h>
#include <string.h>

int start_dir(const struct voter *voter, struct disk_id disk)
{
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (disk_id_equal(voter->dirs.mirrors[i].mirror.disk, disk)) {
            return (int)i;
        }
    }
    return -1;
}

/* One DIR's state. A DIR that can't be read, or is of another cluster, is left alone in this run. */
static enum errc state_read(struct start *start, unsigned i, struct error *e)
{
    struct voter_mirror *mirror = &start->voter->dirs.mirrors[i];
    struct error why = ERROR_INIT;
    enum errc rc = mirror_state_read(&mirror->mirror, &start->states[i], &why);
    if (rc == ERRC_FORMAT) {
        return error_set(e, ERRC_FORMAT, "%s", why.text);
    }
    if (rc == ERRC_OK && !cluster_id_equal(start->states[i].cluster, start->cluster)) {
        rc = error_set(&why, ERRC_CONFLICT, "metadata of another cluster");
    } else if (rc == ERRC_OK && !disk_id_equal(start->states[i].self, mirror->mirror.disk)) {
        rc = error_set(&why, ERRC_CONFLICT, "metadata of another disk");
    }
    start->state_rc[i] = rc;
    if (rc != ERRC_OK && rc != ERRC_NOT_FOUND) {
        voter_event(start->voter, "metadata_state_unusable", mirror->path, why.text);
        voter_mirror_become(start->voter, i, rc == ERRC_CORRUPT ? mirror->state : MIRROR_FAILED);
    }
    return ERRC_OK;
}

static bool same_generation(const struct mirror_state *a, const struct mirror_state *b)
{
    return a->generation == b->generation && a->nonce == b->nonce;
}

/* Do more than half of the DIRs that this generation counts have it? */
static bool generation_held(const struct start *start, const struct mirror_state *state)
{
    unsigned counted = 0;
    unsigned holders = 0;
    for (uint32_t d = 0; d < state->dir_count; d++) {
        int dir = start_dir(start->voter, state->dirs[d].disk);
        counted += state->dirs[d].is_counted ? 1 : 0;
        holders += state->dirs[d].is_counted && dir >= 0 && start->state_rc[dir] == ERRC_OK &&
                   same_generation(&start->states[dir], state) ? 1 : 0;
    }
    return 2 * holders > counted;
}

/* The highest generation. Where two attempts at one number are found, neither of which can be told to be the one that
 * answered, nothing is decided here. */
enum errc start_states_read(struct start *start, struct error *e)
{
    struct voter *voter = start->voter;
    start->best = -1;
    enum errc left = voter_compare_check(voter, e);
    if (left != ERRC_OK) {
        return left;
    }
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        enum errc rc = voter->dirs.mirrors[i].state == MIRROR_OUT ? state_read(start, i, e) : ERRC_OK;
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    for (unsigned i = 0; i < voter->dirs.count; i++) {
        if (start->state_rc[i] != ERRC_OK) {
            continue;
        }
        const struct mirror_state *best = start->best >= 0 ? &start->states[start->best] : NULL;
        const struct mirror_state *own = &start->states[i];
        if (best == NULL || own->generation > best->generation ||
            (own->generation == best->generation && !generation_held(start, best) && generation_held(start, own))) {
            start->best = (int)i;
        } else if (own->generation == best->generation && own->nonce != best->nonce && generation_held(start, own)) {
            return error_set(e, ERRC_UNAVAILABLE, "'%s' and '%s' disagree about generation %llu: start without one of them",
                             voter->dirs.mirrors[i].path, voter->dirs.mirrors[start->best].path, (unsigned long long)own->generation);
        }
    }
    return start->best >= 0 ? ERRC_OK : error_set(e, ERRC_NOT_FOUND, "none of the directories holds metadata");
}

bool voter_dir_meant(const char *word, struct disk_id disk, const char *path)
{
    char id[ID_HEX_BYTES];
    size_t len = strlen(word);
    size_t path_len = strlen(path);
    id_hex(disk.bytes, id);
    bool tail = len <= path_len && strcmp(path + path_len - len, word) == 0 &&
                (len == path_len || word[0] == '/' || path[path_len - len - 1] == '/');
    return strcmp(word, id) == 0 || (len > 0 && tail);
}

bool start_given_up(const struct start *start, const struct mirror_dir *dir)
{
    for (unsigned i = 0; i < start->start_without_count; i++) {
        if (voter_dir_meant(start->start_without[i], dir->disk, dir->path)) {
            return true;
        }
    }
    return false;
}

struct census {
    unsigned known, present;           /* DIRs of the newest state; present: here, with a readable state */
    unsigned counted, counted_present; /* those that the newest generation counts */
    unsigned unexcused;                /* counted ones that are neither here nor given up */
    char missing[160];                 /* their paths */
};

static void census_take(const struct start *start, struct census *census)
{
    const struct mirror_state *state = &start->states[start->best];
    *census = (struct census){ .known = state->dir_count };
    for (uint32_t i = 0; i < state->dir_count; i++) {
        int dir = start_dir(start->voter, state->dirs[i].disk);
        bool here = dir >= 0 && start->state_rc[dir] == ERRC_OK;
        census->present += here ? 1 : 0;
        if (!state->dirs[i].is_counted) {
            continue;
        }
        census->counted++;
        census->counted_present += here ? 1 : 0;
        if (!here && !start_given_up(start, &state->dirs[i])) {
            size_t used = strlen(census->missing);
            census->unexcused++;
            (void)snprintf(census->missing + used, sizeof(census->missing) - used, "%s%s", used > 0 ? ", " : "",
                           state->dirs[i].path);
        }
    }
}

/* Can a newer generation be elsewhere? Not with more than half of the known DIRs, or of the counted ones, and at least
 * half of the others, here (metadata/README.md "Generations"). */
enum errc start_majority_check(struct start *start, struct error *e)
{
    struct census census;
    census_take(start, &census);
    bool known = 2 * census.present > census.known && 2 * census.counted_present >= census.counted;
    bool counted = 2 * census.counted_present > census.counted && 2 * census.present >= census.known;
    start->forced = !known && !counted;
    if (!start->forced || census.unexcused == 0) {
        return ERRC_OK;
    }
    return error_set(e, ERRC_UNAVAILABLE,
                     "only %u of %u known directories are present; missing: %s. Bring them back, or give each up with --start-without",
                     census.present, census.known, census.missing);
}

/* A mirror of the newest generation has all that was acknowledged, even if it did not get that generation's state
 * itself: nothing was acknowledged after that was begun and before all had it. */
bool start_is_current(const struct start *start, unsigned i)
{
    const struct mirror_state *best = &start->states[start->best];
    const struct mirror_state *own = &start->states[i];
    if (start->state_rc[i] != ERRC_OK || (own->generation == best->generation && own->nonce != best->nonce)) {
        return false;
    }
    for (uint32_t d = 0; d < best->dir_count; d++) {
        if (disk_id_equal(best->dirs[d].disk, start->voter->dirs.mirrors[i].mirror.disk)) {
            return best->dirs[d].is_mirror;
        }
    }
    return false;
}
