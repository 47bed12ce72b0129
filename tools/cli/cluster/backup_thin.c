#include "tools/cli/cluster/backup_thin.h"

#include "common/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct names {
    char **names; /* oldest first */
    size_t count;
};

/* SHA-256s of files, as hex. */
struct sums {
    char (*texts)[BACKUP_HEX_BYTES];
    size_t count;
};

void backup_stamp(time_t time, char ret_stamp[BACKUP_MADE_BYTES])
{
    struct tm utc;
    (void)gmtime_r(&time, &utc);
    (void)strftime(ret_stamp, BACKUP_MADE_BYTES, "%Y%m%dT%H%M%SZ", &utc);
}

static void on_name(void *data, const char *name)
{
    struct names *names = data;
    names->names = mem_realloc(names->names, (names->count + 1) * sizeof(names->names[0]));
    names->names[names->count++] = mem_strdup(name);
}

static int sum_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Of the files that backups `from` to `until` name, sorted. */
static enum errc sums_read(const struct s3_client *client, const char *cluster, const struct names *names, size_t from, size_t until,
                           struct sums *sums, struct error *e)
{
    for (size_t i = from; i < until; i++) {
        struct backup backup;
        enum errc rc = backup_read(client, cluster, names->names[i], &backup, e);
        if (rc != ERRC_OK) {
            return rc;
        }
        sums->texts = mem_realloc(sums->texts, (sums->count + backup.count) * sizeof(sums->texts[0]));
        for (size_t j = 0; j < backup.count; j++) {
            memcpy(sums->texts[sums->count++], backup.files[j].sha256, BACKUP_HEX_BYTES);
        }
        backup_free(&backup);
    }
    if (sums->count > 0) {
        qsort(sums->texts, sums->count, sizeof(sums->texts[0]), sum_compare);
    }
    return ERRC_OK;
}

static bool sums_have(const struct sums *sums, const char *sum)
{
    return sums->count > 0 && bsearch(sum, sums->texts, sums->count, sizeof(sums->texts[0]), sum_compare) != NULL;
}

static enum errc lists_delete(const struct s3_client *client, const char *cluster, const struct names *names, size_t count,
                              struct backup_thinned *thinned, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < count && rc == ERRC_OK; i++) {
        char *key = backup_list_key(cluster, names->names[i]);
        rc = s3_client_delete(client, key, e);
        thinned->backups += rc == ERRC_OK;
        mem_free(key);
    }
    return rc;
}

static enum errc files_delete(const struct s3_client *client, const char *cluster, const struct sums *old, const struct sums *kept,
                              struct backup_thinned *thinned, struct error *e)
{
    enum errc rc = ERRC_OK;
    for (size_t i = 0; i < old->count && rc == ERRC_OK; i++) {
        bool again = i > 0 && strcmp(old->texts[i], old->texts[i - 1]) == 0;
        if (!again && !sums_have(kept, old->texts[i])) {
            char *key = backup_file_key(cluster, old->texts[i]);
            rc = s3_client_delete(client, key, e);
            thinned->files += rc == ERRC_OK;
            mem_free(key);
        }
    }
    return rc;
}

enum errc backup_thin(const struct s3_client *client, const char *cluster, time_t until, struct backup_thinned *ret, struct error *e)
{
    struct names names = { .count = 0 };
    struct sums old = { .count = 0 }, kept = { .count = 0 };
    char stamp[BACKUP_MADE_BYTES];
    size_t count = 0;
    *ret = (struct backup_thinned){ .backups = 0 };
    backup_stamp(until, stamp);
    enum errc rc = backup_names(client, cluster, on_name, &names, e);
    while (rc == ERRC_OK && count + 1 < names.count && strncmp(names.names[count], stamp, strlen(stamp)) < 0) {
        count++;
    }
    if (count > 0) {
        rc = sums_read(client, cluster, &names, 0, count, &old, e);
        rc = rc == ERRC_OK ? sums_read(client, cluster, &names, count, names.count, &kept, e) : rc;
        rc = rc == ERRC_OK ? lists_delete(client, cluster, &names, count, ret, e) : rc;
        rc = rc == ERRC_OK ? files_delete(client, cluster, &old, &kept, ret, e) : rc;
    }
    for (size_t i = 0; i < names.count; i++) {
        mem_free(names.names[i]);
    }
    mem_free(names.names);
    mem_free(old.texts);
    mem_free(kept.texts);
    return rc;
}
