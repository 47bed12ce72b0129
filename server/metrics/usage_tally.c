#include "server/metrics/usage_tally.h"

#include "common/base/digest.h"
#include "gateway/s3/metric_text.h"
#include "server/metrics/quota_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NAME_BYTES 65 /* a bucket's name or a canonical id, and the terminator */

enum figure { FIGURE_BYTES, FIGURE_OBJECTS, FIGURE_BUCKETS, FIGURES };

struct row {
    char owner[NAME_BYTES];
    char bucket[NAME_BYTES]; /* empty in the row of an account */
    uint64_t figures[FIGURES];
};

static struct row *rows_of(const struct enc *rows, size_t *ret_count)
{
    *ret_count = rows->len / sizeof(struct row);
    return (void *)rows->data;
}

/* Equals by name, so that the same ones are shown from look to look. */
static int larger_first(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    if (x->figures[FIGURE_BYTES] != y->figures[FIGURE_BYTES]) {
        return x->figures[FIGURE_BYTES] > y->figures[FIGURE_BYTES] ? -1 : 1;
    }
    int order = strcmp(x->bucket, y->bucket);
    return order != 0 ? order : strcmp(x->owner, y->owner);
}

static void largest_keep(struct enc *rows)
{
    size_t count;
    struct row *all = rows_of(rows, &count);
    if (count > USAGE_TALLY_SHOWN_MAX) {
        qsort(all, count, sizeof(*all), larger_first);
        rows->len = USAGE_TALLY_SHOWN_MAX * sizeof(*all);
    }
}

struct place {
    uint8_t digest[ID_BYTES];
    size_t end; /* of the account's row in tally->accounts */
};

/* Adds the account if it is not there. */
static struct row *account_of(struct usage_tally *tally, const char owner[NAME_BYTES])
{
    uint8_t digest[SHA256_BYTES];
    sha256_once(owner, NAME_BYTES, digest);
    struct place *place = id_table_put(&tally->places, digest, sizeof(*place));
    if (place->end == 0) {
        struct row fresh = { .figures = { 0 } };
        memcpy(fresh.owner, owner, NAME_BYTES);
        enc_raw(&tally->accounts, &fresh, sizeof(fresh));
        place->end = tally->accounts.len;
    }
    return (void *)(tally->accounts.data + place->end - sizeof(struct row));
}

void usage_tally_add(struct usage_tally *tally, const struct meta_bucket *bucket)
{
    struct row row = { .figures = { bucket->bytes, bucket->objects, 1 } };
    (void)snprintf(row.owner, NAME_BYTES, "%.*s", (int)bucket->owner.len, (const char *)bucket->owner.data);
    (void)snprintf(row.bucket, NAME_BYTES, "%.*s", (int)bucket->name.len, (const char *)bucket->name.data);
    struct row *account = account_of(tally, row.owner);
    for (unsigned i = 0; i < FIGURES; i++) {
        account->figures[i] += row.figures[i];
    }
    enc_raw(&tally->buckets, &row, sizeof(row));
    if (tally->buckets.len >= 2 * USAGE_TALLY_SHOWN_MAX * sizeof(row)) {
        largest_keep(&tally->buckets);
    }
}

static void labels_write(const struct row *row, struct identity_set *set, struct enc *out)
{
    struct principal *owner = set != NULL ? identity_account(set, ACCOUNT_BY_CANONICAL_ID, slice_str(row->owner)) : NULL;
    enc_format(out, "account=\"");
    metric_text_label(out, owner != NULL ? limit_account_name(owner) : slice_str(row->owner));
    if (row->bucket[0] != '\0') {
        enc_format(out, "\",bucket=\"");
        metric_text_label(out, slice_str(row->bucket));
    }
    enc_u8(out, '"');
}

static const struct family {
    const char *name, *help;
    bool of_accounts;
    enum figure figure;
} families[] = {
    { "cairn_account_bytes", "Size of all versions in an account's buckets.", true, FIGURE_BYTES },
    { "cairn_account_objects", "Current objects in an account's buckets.", true, FIGURE_OBJECTS },
    { "cairn_account_buckets", "Buckets owned by an account.", true, FIGURE_BUCKETS },
    { "cairn_bucket_bytes", "Size of all versions in a bucket.", false, FIGURE_BYTES },
    { "cairn_bucket_objects", "Current objects in a bucket.", false, FIGURE_OBJECTS },
};

void usage_tally_write(struct usage_tally *tally, struct identity_set *set, struct enc *out)
{
    largest_keep(&tally->buckets);
    largest_keep(&tally->accounts);
    for (size_t f = 0; f < sizeof(families) / sizeof(families[0]); f++) {
        size_t count;
        const struct row *rows = rows_of(families[f].of_accounts ? &tally->accounts : &tally->buckets, &count);
        metric_text_family(out, families[f].name, "gauge", families[f].help);
        for (size_t i = 0; i < count; i++) {
            enc_format(out, "%s{", families[f].name);
            labels_write(&rows[i], set, out);
            enc_format(out, "} %" PRIu64 "\n", rows[i].figures[families[f].figure]);
        }
    }
}

void usage_tally_done(struct usage_tally *tally)
{
    enc_free(&tally->buckets);
    enc_free(&tally->accounts);
    id_table_free(&tally->places);
}
