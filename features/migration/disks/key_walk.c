/*
 * A folder `a` can be the key `a`, and hold keys below `a/`. Other names, such as `a-1`, lie between the two. So the folder is entered
 * only when the walk has passed them.
 */
#include "features/migration/disks/key_walk.h"

#include "features/migration/disks/disk_key.h"
#include "features/migration/disks/folder_names.h"

#include <limits.h>

struct walk_state {
    struct key_walk *walk;
    struct error *e;
    uint8_t path[DISK_KEY_BYTES_MAX + NAME_MAX + 2];
};

/* One folder on the way, whose path with its slash is the first `path_len` bytes of the state's. */
struct walk_level {
    struct folder_names *names;
    size_t path_len;
    struct enc deferred; /* struct folder_name: a stack of those whose slash is still to come, with the next one on top */
};

static enum errc folder_walk(struct walk_state *state, size_t path_len);

static struct slice path_with(struct walk_state *state, const struct walk_level *level, struct slice name, bool has_slash)
{
    memcpy(state->path + level->path_len, name.data, name.len);
    state->path[level->path_len + name.len] = '/';
    return slice_of(state->path, level->path_len + name.len + has_slash);
}

static bool is_skipped(const struct key_walk *walk, struct slice path)
{
    return walk->has_enough || path.len > DISK_KEY_BYTES_MAX || (walk->skipped.len > 0 && slice_starts(path, walk->skipped));
}

static enum errc key_visit(struct walk_state *state, struct slice key)
{
    struct key_walk *walk = state->walk;
    const bool is_wanted = !is_skipped(walk, key) && slice_starts(key, walk->prefix) && slice_compare(key, walk->first) >= 0;
    return is_wanted ? walk->visit(walk, key, state->e) : ERRC_OK;
}

static enum errc slash_visit(struct walk_state *state, const struct walk_level *level, struct folder_name name)
{
    const struct key_walk *walk = state->walk;
    const struct slice path = path_with(state, level, name.text, true);
    if (name.is_folder_object) {
        return key_visit(state, path);
    }
    const bool is_before_first = slice_compare(path, walk->first) < 0 && !slice_starts(walk->first, path);
    if (is_skipped(walk, path) || is_before_first || !slice_starts(path, walk->prefix)) {
        return ERRC_OK;
    }
    return folder_walk(state, path.len);
}

static bool slash_precedes(struct slice name, struct slice next)
{
    return !slice_starts(next, name) || (next.len > name.len && next.data[name.len] > '/');
}

/* `next` is empty at the end of the folder. */
static enum errc deferred_visit(struct walk_state *state, struct walk_level *level, struct slice next)
{
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && level->deferred.len > 0) {
        struct folder_name name;
        memcpy(&name, level->deferred.data + level->deferred.len - sizeof(name), sizeof(name));
        if (!slash_precedes(name.text, next)) {
            break;
        }
        level->deferred.len -= sizeof(name);
        rc = slash_visit(state, level, name);
    }
    return rc;
}

/* What lies in this folder of a bound such as the prefix: the bound's next segment. Empty if the bound is elsewhere. */
static struct slice segment_of(struct slice bound, struct slice folder)
{
    const struct slice rest = slice_starts(bound, folder) ? slice_skip(bound, folder.len) : SLICE_EMPTY;
    const uint8_t *slash = rest.len > 0 ? memchr(rest.data, '/', rest.len) : NULL;
    return slash != NULL ? slice_of(rest.data, (size_t)(slash - rest.data)) : rest;
}

/* A walk that begins at `a-1` has not yet passed `a/`. */
static void earlier_defer(struct walk_level *level, struct slice start)
{
    for (size_t len = 1; len < start.len; len++) {
        const struct slice earlier = slice_of(start.data, len);
        for (size_t i = folder_names_seek(level->names, earlier); start.data[len] < '/' && i < folder_names_count(level->names); i++) {
            const struct folder_name name = folder_names_at(level->names, i);
            if (!slice_equal(name.text, earlier)) {
                break;
            }
            enc_raw(&level->deferred, &name, sizeof(name));
        }
    }
}

static enum errc names_visit(struct walk_state *state, struct walk_level *level)
{
    const struct key_walk *walk = state->walk;
    const struct slice folder = slice_of(state->path, level->path_len);
    const struct slice stem = segment_of(walk->prefix, folder), first = segment_of(walk->first, folder);
    const struct slice start = slice_compare(first, stem) > 0 ? first : stem;
    earlier_defer(level, start);
    enum errc rc = ERRC_OK;
    for (size_t i = folder_names_seek(level->names, start); rc == ERRC_OK && i < folder_names_count(level->names); i++) {
        const struct folder_name name = folder_names_at(level->names, i);
        if (is_skipped(walk, folder) || !slice_starts(name.text, stem)) {
            break;
        }
        rc = deferred_visit(state, level, name.text);
        if (rc == ERRC_OK && !name.is_folder_object) {
            rc = key_visit(state, path_with(state, level, name.text, false));
        }
        enc_raw(&level->deferred, &name, sizeof(name));
    }
    return rc == ERRC_OK ? deferred_visit(state, level, SLICE_EMPTY) : rc;
}

/* Each level adds at least two bytes to a key, which bounds the recursion. */
static enum errc folder_walk(struct walk_state *state, size_t path_len)
{
    struct walk_level level = { .path_len = path_len };
    const struct slice path = slice_of(state->path, path_len > 0 ? path_len - 1 : 0);
    const enum errc found = folder_names_read(state->walk->view, state->walk->bucket, path, &level.names, state->e);
    if (found == ERRC_DENIED && state->walk->passes_closed_folders && slice_starts(slice_of(state->path, path_len), state->walk->prefix)) {
        error_clear(state->e);
        return key_visit(state, path_with(state, &level, slice_str("?"), false));
    }
    if (found != ERRC_OK) {
        return found;
    }
    const enum errc rc = names_visit(state, &level);
    folder_names_release(level.names);
    enc_free(&level.deferred);
    return rc;
}

enum errc key_walk_run(struct key_walk *walk, struct error *e)
{
    struct walk_state state = { .walk = walk, .e = e };
    const struct slice prefix = walk->prefix;
    const uint8_t *slash = prefix.len > 0 ? memrchr(prefix.data, '/', prefix.len) : NULL;
    const size_t folder_len = slash != NULL ? (size_t)(slash - prefix.data) + 1 : 0;
    if (prefix.len > DISK_KEY_BYTES_MAX || folder_len == 1) {
        return ERRC_OK; /* no key of MinIO begins with a slash */
    }
    if (folder_len > 0) {
        memcpy(state.path, prefix.data, folder_len);
    }
    const enum errc rc = folder_len > 0 && folder_len == prefix.len ? key_visit(&state, prefix) : ERRC_OK;
    return rc == ERRC_OK ? folder_walk(&state, folder_len) : rc;
}
