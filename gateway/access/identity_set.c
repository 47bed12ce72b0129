/* One hash table of terms. A record stands under each of its unique terms; all of them come and go together. */
#include "gateway/access/identity_set.h"

#include "common/base/assert.h"
#include "common/base/bytes.h"
#include "common/base/mem.h"
#include "gateway/access/policy/policy.h"

#include <strings.h>

#define FIRST_BITS 6

struct row {
    struct row *next;
    struct identity_term term;
    struct identity_entry *entry; /* a reference; NULL: absent, or wanted */
    struct principal *principal;  /* a reference, or NULL */
    size_t principal_bytes;
    bool is_wanted;
    bool counts;                  /* the entry's memory is counted here: its first row */
};

struct identity_set {
    struct identity_set_config config;
    uint64_t revision;
    bool has_revision, is_whole;
    uint64_t misses;
    struct row **chains;
    unsigned bits;
    uint64_t multiplier;          /* odd and secret: nobody aims his access keys at one chain */
    size_t row_count, count, bytes;
    struct enc wanted;            /* terms */
    struct identity_entry *canned[POLICY_CANNED_COUNT]; /* each when it is first asked for */
};

/* ---- the table ---- */

static struct row **chain_of(const struct identity_set *set, const struct identity_term *term)
{
    return &set->chains[load_le64(term->bytes) * set->multiplier >> (64 - set->bits)];
}

static struct row *row_find(const struct identity_set *set, struct identity_term term)
{
    struct row *row = *chain_of(set, &term);
    while (row != NULL && memcmp(&row->term, &term, sizeof(term)) != 0) {
        row = row->next;
    }
    return row;
}

static void row_link(struct identity_set *set, struct row *row)
{
    struct row **chain = chain_of(set, &row->term);
    row->next = *chain;
    *chain = row;
}

static void table_grow(struct identity_set *set)
{
    struct row **chains = set->chains;
    const size_t count = (size_t)1 << set->bits++;
    set->chains = mem_zalloc(2 * count * sizeof(*chains));
    for (size_t i = 0; i < count; i++) {
        for (struct row *row = chains[i], *next; row != NULL; row = next) {
            next = row->next;
            row_link(set, row);
        }
    }
    mem_free(chains);
}

static struct row *row_get(struct identity_set *set, struct identity_term term)
{
    struct row *row = row_find(set, term);
    if (row != NULL) {
        return row;
    }
    if (set->row_count++ == (size_t)1 << set->bits) {
        table_grow(set);
    }
    row = mem_zalloc(sizeof(*row));
    row->term = term;
    row_link(set, row);
    set->bytes += sizeof(*row);
    return row;
}

static void row_fill(struct identity_set *set, struct row *row, struct identity_entry *entry, bool counts)
{
    row->entry = identity_entry_ref(entry);
    row->is_wanted = false;
    row->counts = counts;
    set->bytes += counts ? entry->bytes : 0;
    set->count += counts ? 1 : 0;
}

static void row_empty(struct identity_set *set, struct row *row)
{
    set->bytes -= row->counts ? row->entry->bytes : 0;
    set->count -= row->counts ? 1 : 0;
    identity_entry_unref(row->entry);
    row->entry = NULL;
    row->counts = false;
}

enum sweep { SWEEP_ABSENT = 1, SWEEP_RECORDS = 2, SWEEP_SESSIONS = 4, SWEEP_WANTED = 8 };

/* Every principal goes: any of them may have been made of what goes. */
static void sweep(struct identity_set *set, unsigned what)
{
    for (size_t i = 0; i < (size_t)1 << set->bits; i++) {
        for (struct row **link = &set->chains[i], *row; (row = *link) != NULL;) {
            const enum sweep is = row->is_wanted ? SWEEP_WANTED : row->entry == NULL ? SWEEP_ABSENT
                                  : row->entry->session != NULL ? SWEEP_SESSIONS : SWEEP_RECORDS;
            principal_unref(row->principal);
            set->bytes -= row->principal_bytes;
            row->principal = NULL;
            row->principal_bytes = 0;
            if ((what & is) == 0) {
                link = &row->next;
                continue;
            }
            *link = row->next;
            row_empty(set, row);
            set->bytes -= sizeof(*row);
            set->row_count--;
            mem_free(row);
        }
    }
}

struct identity_set *identity_set_create(const struct identity_set_config *config)
{
    struct identity_set *set = mem_zalloc(sizeof(*set));
    set->config = *config;
    (void)principal_ref(config->root);
    set->bits = FIRST_BITS;
    set->multiplier = load_le64(identity_term_key(slice_of(config->token_key, sizeof(config->token_key))).bytes) | 1;
    set->chains = mem_zalloc(((size_t)1 << set->bits) * sizeof(*set->chains));
    return set;
}

void identity_set_destroy(struct identity_set *set)
{
    if (set == NULL) {
        return;
    }
    sweep(set, SWEEP_ABSENT | SWEEP_RECORDS | SWEEP_SESSIONS | SWEEP_WANTED);
    for (size_t i = 0; i < POLICY_CANNED_COUNT; i++) {
        identity_entry_unref(set->canned[i]);
    }
    principal_unref(set->config.root);
    enc_free(&set->wanted);
    mem_free(set->chains);
    mem_wipe(set, sizeof(*set));
    mem_free(set);
}

const struct identity_set_config *identity_set_config(const struct identity_set *set)
{
    return &set->config;
}

/* ---- questions ---- */

const struct identity *identity_set_get(struct identity_set *set, struct identity_term term)
{
    struct row *row = row_find(set, term);
    if (row == NULL && set->is_whole) {
        return NULL;
    }
    if (row == NULL) {
        row = row_get(set, term);
        row->is_wanted = true;
        enc_raw(&set->wanted, &term, sizeof(term));
    }
    if (row->is_wanted && set->config.source.fetch != NULL) {
        set->config.source.fetch(set->config.source.data, set); /* such a set frees no row */
    }
    set->misses += row->is_wanted ? 1 : 0;
    return row->entry != NULL ? row->entry->identity : NULL;
}

static size_t canned_index(struct slice name)
{
    size_t i = 0;
    while (i < POLICY_CANNED_COUNT &&
           (strlen(policy_canned_name(i)) != name.len || strncasecmp(policy_canned_name(i), (const char *)name.data, name.len) != 0)) {
        i++;
    }
    return i;
}

static const struct identity *canned_get(struct identity_set *set, size_t index)
{
    set->canned[index] = set->canned[index] != NULL ? set->canned[index] : identity_entry_canned(index);
    return set->canned[index]->identity;
}

const struct identity *identity_set_find(struct identity_set *set, enum identity_kind kind, struct slice name)
{
    const size_t canned = kind == IDENTITY_POLICY ? canned_index(name) : POLICY_CANNED_COUNT;
    if (canned < POLICY_CANNED_COUNT) {
        return canned_get(set, canned);
    }
    return name.len > 0 && name.len <= IDENTITY_FULL_NAME_BYTES_MAX ? identity_set_get(set, identity_term_name(kind, name)) : NULL;
}

/* Which one it can be; the caller compares. */
static const struct identity *arn_candidate(struct identity_set *set, struct slice arn)
{
    static const char prefix[] = "arn:aws:iam::", of_aws[] = "aws:policy/", of_provider[] = ":oidc-provider/";
    const struct slice rest = slice_starts(arn, slice_str(prefix)) ? slice_skip(arn, sizeof(prefix) - 1) : SLICE_EMPTY;
    const uint8_t *slash = rest.len > 0 ? memrchr(rest.data, '/', rest.len) : NULL;
    if (slash == NULL || rest.len <= ACCOUNT_NUMBER_BYTES) {
        return NULL;
    }
    const struct slice name = slice_skip(rest, (size_t)(slash - rest.data) + 1);
    const struct slice account = slice_of(rest.data, ACCOUNT_NUMBER_BYTES), kinded = slice_skip(rest, ACCOUNT_NUMBER_BYTES);
    for (size_t i = 0; i < POLICY_CANNED_COUNT && slice_starts(rest, slice_str(of_aws)); i++) {
        if (slice_equal(identity_short_name(slice_str(policy_canned_name(i))), name)) {
            return canned_get(set, i);
        }
    }
    if (slice_starts(kinded, slice_str(of_provider))) {
        return identity_set_get(set, identity_term_subject(account, IDENTITY_PROVIDER, slice_skip(kinded, sizeof(of_provider) - 1)));
    }
    for (enum identity_kind kind = IDENTITY_USER; kind <= IDENTITY_ROLE; kind++) {
        if (slice_starts(slice_skip(kinded, 1), slice_str(identity_kind_text(kind)))) {
            return identity_set_get(set, identity_term_in_account(account, kind, name));
        }
    }
    return NULL;
}

const struct identity *identity_set_by_arn(struct identity_set *set, struct slice arn)
{
    const struct identity *found = arn_candidate(set, arn);
    struct enc text = ENC_INIT;
    if (found != NULL) {
        identity_arn(found, &text);
        found = slice_equal(enc_slice(&text), arn) ? found : NULL;
    }
    enc_free(&text);
    return found;
}

const struct identity *identity_set_key_owner(struct identity_set *set, struct slice access_key)
{
    return identity_set_get(set, identity_term_key(access_key));
}

uint64_t identity_set_misses(const struct identity_set *set)
{
    return set->misses;
}

size_t identity_set_walk(struct identity_set *set, struct identity_term term, struct slice after, identity_visit *visit, void *data)
{
    ASSERT(set->config.source.walk != NULL);
    return set->config.source.walk(set->config.source.data, term, after, visit, data);
}

/* ---- for who reads the metadata ---- */

uint64_t identity_set_revision(const struct identity_set *set)
{
    return set->revision;
}

bool identity_set_is_whole(const struct identity_set *set)
{
    return set->is_whole;
}

bool identity_set_wants(const struct identity_set *set)
{
    return set->wanted.len > 0;
}

void identity_set_wanted_take(struct identity_set *set, struct enc *terms)
{
    enc_raw(terms, set->wanted.data, set->wanted.len);
    enc_reset(&set->wanted);
}

void identity_set_unwant(struct identity_set *set)
{
    if (set->config.source.fetch == NULL) {
        sweep(set, SWEEP_WANTED);
        enc_reset(&set->wanted);
    }
}

static struct identity_term term_at(struct slice terms, size_t at)
{
    struct identity_term term;
    memcpy(&term, terms.data + at, sizeof(term));
    return term;
}

/* Its rows are absent ones then, which the sweep takes. */
static void record_forget(struct identity_set *set, const struct row *first)
{
    struct identity_terms terms;
    const struct identity_entry *entry = first->entry;
    identity_terms_of(entry->identity, &terms);
    for (uint32_t i = terms.unique_count; i-- > 0;) {
        struct row *row = row_find(set, terms.all[i]);
        if (row != NULL && row->entry == entry) {
            row_empty(set, row);
        }
    }
}

void identity_set_advance(struct identity_set *set, uint64_t revision, const struct slice *changed)
{
    const bool keeps = set->config.source.fetch != NULL;
    if (set->has_revision && (keeps || revision == set->revision)) {
        return; /* a verb writes only if the revision is still the first that it saw */
    }
    for (size_t at = 0; changed != NULL && at < changed->len; at += IDENTITY_TERM_BYTES) {
        const struct row *row = row_find(set, term_at(*changed, at));
        if (row != NULL && row->entry != NULL) {
            record_forget(set, row);
        }
    }
    sweep(set, SWEEP_ABSENT | (changed == NULL ? SWEEP_RECORDS : 0));
    set->revision = revision;
    set->has_revision = true;
    set->is_whole = false;
}

static void further_add(const struct identity_set *set, struct identity_term term, struct enc *further)
{
    const struct row *row = row_find(set, term);
    const bool is_listed = further->len > 0 && memmem(further->data, further->len, &term, sizeof(term)) != NULL;
    if ((row == NULL || row->is_wanted) && !is_listed) { /* many users name one policy: it is read and parsed once */
        enc_raw(further, &term, sizeof(term));
    }
}

static void named_add(const struct identity_set *set, const struct identity *identity, struct enc *further)
{
    for (uint32_t i = 0; i <= identity->attached_count; i++) {
        const struct slice name = i < identity->attached_count ? identity->attached[i] : identity->boundary;
        if (name.len > 0 && canned_index(name) == POLICY_CANNED_COUNT) {
            further_add(set, identity_term_name(IDENTITY_POLICY, name), further);
        }
    }
    for (uint32_t i = 0; i < identity->group_count; i++) {
        further_add(set, identity_term_name(IDENTITY_GROUP, identity->groups[i]), further);
    }
    const bool signs = identity->kind == IDENTITY_USER || identity->kind == IDENTITY_ROLE;
    if (signs && identity->account.len > 0 && !slice_equal(identity->account, set->config.root->account.number)) {
        char canonical_id[CANONICAL_ID_BYTES + 1];
        account_canonical_id(identity->account, canonical_id);
        further_add(set, identity_term_owner(slice_str(canonical_id)), further);
    }
}

void identity_set_add(struct identity_set *set, struct identity_entry *entry, struct enc *further)
{
    struct identity_terms terms;
    identity_terms_of(entry->identity, &terms);
    if (row_get(set, terms.all[0])->entry != NULL) {
        return; /* two of the terms that were asked for were its */
    }
    for (uint32_t i = 0; i < terms.unique_count; i++) {
        struct row *row = row_get(set, terms.all[i]);
        if (row->entry == NULL) {
            row_fill(set, row, entry, i == 0);
        }
    }
    if (further != NULL) {
        named_add(set, entry->identity, further);
    }
}

void identity_set_answered(struct identity_set *set, struct slice terms)
{
    for (size_t at = 0; at < terms.len; at += IDENTITY_TERM_BYTES) {
        row_get(set, term_at(terms, at))->is_wanted = false;
    }
}

void identity_set_make_whole(struct identity_set *set)
{
    for (size_t i = 0; i < (size_t)1 << set->bits; i++) {
        for (struct row *row = set->chains[i]; row != NULL; row = row->next) {
            row->is_wanted = false;
        }
    }
    enc_reset(&set->wanted);
    set->is_whole = true;
}

size_t identity_set_bytes(const struct identity_set *set)
{
    return set->bytes;
}

size_t identity_set_count(const struct identity_set *set)
{
    return set->count;
}

void identity_set_shrink(struct identity_set *set)
{
    sweep(set, SWEEP_ABSENT | SWEEP_SESSIONS | (set->is_whole ? 0 : SWEEP_RECORDS));
}

/* ---- for identity_login ---- */

struct principal *identity_set_principal_kept(struct identity_set *set, struct identity_term term)
{
    const struct row *row = row_find(set, term);
    return row != NULL ? row->principal : NULL;
}

void identity_set_principal_keep(struct identity_set *set, struct identity_term term, struct principal *principal, size_t bytes)
{
    struct row *row = row_get(set, term);
    ASSERT(row->principal == NULL);
    row->principal = principal;
    row->principal_bytes = bytes;
    set->bytes += bytes;
}

struct identity_entry *identity_set_session(struct identity_set *set, struct identity_term term, struct slice access_key,
                                            struct slice token)
{
    const struct row *row = row_find(set, term);
    if (row != NULL) {
        return row->entry;
    }
    struct identity_entry *entry = identity_entry_session(access_key, token, set->config.token_key);
    if (entry != NULL) {
        row_fill(set, row_get(set, term), entry, true);
        identity_entry_unref(entry);
    }
    return entry;
}
