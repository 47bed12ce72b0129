#include "server/config/option_path.h"

#include "common/base/mem.h"
#include "server/config/dir_pattern.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define BLANKS " \t"
#define PATTERN_PATHS_MAX 1024

/* The mount point of a failed disk exists too, although it answers with an error. */
static bool name_exists(const char *path)
{
    struct stat info;
    return lstat(path, &info) == 0 || errno == EIO || errno == ESTALE || errno == ENOTCONN;
}

/* A pattern such as d{1...4} exists if any of its paths does. */
static bool path_exists(const char *path)
{
    char *paths[PATTERN_PATHS_MAX];
    unsigned count = 0;
    struct error ignored = ERROR_INIT;
    bool exists = name_exists(path);
    if (exists || !dir_pattern_is(path) || dir_pattern_expand(path, PATTERN_PATHS_MAX, paths, &count, &ignored) != ERRC_OK) {
        return exists;
    }
    for (unsigned i = 0; i < count && !exists; i++) {
        exists = name_exists(paths[i]);
    }
    dir_pattern_free(paths, count);
    return exists;
}

/* The part of the path below the deepest folder that exists. It is empty if the whole path exists. */
static const char *missing_part(const char *path)
{
    char *folder = mem_strdup(path);
    while (folder[0] != '\0' && !path_exists(folder)) {
        char *slash = strrchr(folder, '/');
        *(slash != NULL ? slash : folder) = '\0';
    }
    const char *missing = path + strlen(folder);
    mem_free(folder);
    return missing;
}

const char *option_path_text(const struct option_entry *entry)
{
    if (strcmp(entry->literal, entry->value) == 0) {
        return entry->value;
    }
    const size_t existing_bytes = (size_t)(missing_part(entry->literal) - entry->literal);
    return existing_bytes > strlen(entry->value) ? entry->literal : entry->value;
}

/* "a, b", "d1 d2", "d1;d2" and "/mnt/a /mnt/b" look like lists; "/mnt/first disk" does not. */
static bool looks_like_list(const char *path, const char *part)
{
    const char *separator = strpbrk(part, BLANKS ";");
    if (strchr(part, ',') != NULL || strstr(part, "; ") != NULL) {
        return true;
    }
    return separator != NULL && (strchr(path, '/') == NULL || strchr(separator, '/') != NULL);
}

/* In "disk #2" the second word may be a comment or a part of the name. */
static bool has_unclear_comment(const struct option_entry *entry)
{
    return entry->quote == '\0' && entry->comment[0] != '\0' && strchr(BLANKS, entry->comment[1]) == NULL;
}

/* If other disks have such names, a missing one is a lost disk, which must not prevent the start. */
static bool has_disks_with_odd_names(const struct option_file *file)
{
    for (unsigned i = 0; i < file->count; i++) {
        const struct option_entry *entry = &file->entries[i];
        if (entry->key != NULL && strcasecmp(entry->key, "dir") == 0 && path_exists(entry->literal) &&
            (has_unclear_comment(entry) || looks_like_list(entry->value, entry->value))) {
            return true;
        }
    }
    return false;
}

enum errc option_path_read(const struct option_file *file, const struct option_entry *entry, const char **ret_path, struct error *e)
{
    const bool is_disk = strcasecmp(entry->key, "dir") == 0;
    const bool is_one_quoted_text = entry->quote != '\0' && strchr(entry->value, entry->quote) == NULL;
    *ret_path = option_path_text(entry);
    if (*ret_path == entry->literal || is_one_quoted_text) {
        return ERRC_OK;
    }
    const bool is_list = is_disk && looks_like_list(entry->value, missing_part(entry->value));
    if (!is_list && !has_unclear_comment(entry)) {
        return ERRC_OK;
    }
    const bool is_used_token = strcasecmp(entry->key, "token-file") == 0 && !path_exists(entry->value);
    if (is_used_token || strcasecmp(entry->key, "start-without") == 0 || (is_disk && has_disks_with_odd_names(file))) {
        *ret_path = entry->literal;
        return ERRC_OK;
    }
    if (is_list) {
        return error_set(e, ERRC_INVALID,
                         "'%.60s' looks like a list: write one 'dir =' line for each directory, or put a single name in quotes",
                         entry->value);
    }
    return error_set(e, ERRC_INVALID, "'%.60s' may be a comment or a part of the path: put the path in quotes", entry->comment);
}
