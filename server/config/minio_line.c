#include "server/config/minio_line.h"

#include "common/base/mem.h"
#include "common/base/slice.h"

#include <string.h>
#include <unistd.h>

struct flag {
    const char *name, *letter;
    bool has_value;
};

static const struct flag *flag_find(const char *word)
{
    static const struct flag flags[] = {
        { "--address", NULL, true }, { "--console-address", NULL, true }, { "--certs-dir", "-S", true }, { "--config-dir", "-C", true },
        { "--compat", NULL, true },  { "--quiet", NULL, false },          { "--json", NULL, false },     { "--anonymous", NULL, false },
    };
    const struct slice name = slice_of(word, strcspn(word, "="));
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (slice_equal_str(name, flags[i].name) || slice_equal_str(name, flags[i].name + 1) ||
            (flags[i].letter != NULL && slice_equal_str(name, flags[i].letter))) {
            return &flags[i];
        }
    }
    return NULL;
}

const char *minio_line_long_name(const char *word)
{
    const struct flag *flag = flag_find(word);
    return flag != NULL ? flag->name : NULL;
}

/* Any other word is taken as the mode, so that a misspelled one is refused and does not become a new disk. */
bool minio_line_is_bare_compat(const char *word, const char *next)
{
    if (strcmp(word, "--compat") != 0 && strcmp(word, "-compat") != 0) {
        return false;
    }
    if (next == NULL || next[0] == '-' || strpbrk(next, "/{") != NULL || strcmp(next, "server") == 0) {
        return true;
    }
    const bool is_mode = strcmp(next, "aws") == 0 || strcmp(next, "minio") == 0 || strcmp(next, "minio-exact") == 0;
    return !is_mode && access(next, F_OK) == 0;
}

/* 0: the command is another one. */
static int server_word_find(int argc, char **argv)
{
    for (int at = 1; at < argc; at++) {
        const struct flag *flag = flag_find(argv[at]);
        if (flag == NULL) {
            return strcmp(argv[at], "server") == 0 ? at : 0;
        }
        if (flag->has_value && strchr(argv[at], '=') == NULL && !minio_line_is_bare_compat(argv[at], argv[at + 1])) {
            at++;
        }
    }
    return 0;
}

char **minio_line_arrange(int argc, char **argv, int *ret_count)
{
    static char as_minio[] = "--as-minio";
    char **words = mem_zalloc(((size_t)argc + 1) * sizeof(*words));
    const int server_at = server_word_find(argc, argv);
    int count = 0;
    if (server_at > 0) {
        words[count++] = argv[server_at];
    }
    if (server_at > 0 && strcmp(basename(argv[0]), "minio") == 0) {
        words[count++] = as_minio;
    }
    for (int at = 1; at < argc; at++) {
        if (at > server_at || (at < server_at && !minio_line_is_bare_compat(argv[at], argv[at + 1]))) {
            words[count++] = argv[at];
        }
    }
    *ret_count = count;
    return words;
}
