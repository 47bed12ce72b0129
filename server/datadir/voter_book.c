#include "server/datadir/voter_book.h"

#include "common/base/assert.h"

#include <stdio.h>
#include <string.h>

/* book->count: the voter is unknown. */
static unsigned index_of(const struct voter_book *book, struct node_id node)
{
    unsigned index = 0;
    while (index < book->count && !node_id_equal(book->voters[index].node, node)) {
        index++;
    }
    return index;
}

static bool address_set(struct voter_book_entry *entry, struct slice address)
{
    if (slice_equal_str(address, entry->address)) {
        return false;
    }
    (void)snprintf(entry->address, sizeof(entry->address), "%.*s", (int)address.len, (const char *)address.data);
    return true;
}

/* A voter that is known to run goes first: clients follow only the first voters, and a full book drops its last. */
static void prepend(struct voter_book *book, struct node_id node)
{
    book->count += book->count < CLUSTER_VOTERS_MAX ? 1 : 0;
    memmove(&book->voters[1], &book->voters[0], (book->count - 1) * sizeof(book->voters[0]));
    book->voters[0] = (struct voter_book_entry){ .node = node };
}

static bool voter_learn(struct voter_book *book, const struct cluster_voter *voter, enum voter_source source, bool is_speaker,
                        uint64_t now_ns)
{
    unsigned index = index_of(book, voter->node);
    bool is_known = index < book->count;
    if (is_known && !is_speaker && (source == VOTER_SOURCE_FOLLOWER || now_ns < book->voters[index].confirmed_until_ns)) {
        return false;
    }
    if (!is_known && source == VOTER_SOURCE_GREETING) {
        prepend(book, voter->node);
        index = 0;
    } else if (!is_known && book->count < CLUSTER_VOTERS_MAX) {
        book->voters[book->count++] = (struct voter_book_entry){ .node = voter->node };
    } else if (!is_known) {
        return false;
    }
    if (is_speaker) {
        book->voters[index].confirmed_until_ns = now_ns + VOTER_BOOK_CONFIRMED_NS;
    }
    return address_set(&book->voters[index], voter->address);
}

static bool others_drop(struct voter_book *book, const struct cluster_voter *voters, unsigned count)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < book->count; i++) {
        bool is_listed = false;
        for (unsigned v = 0; v < count; v++) {
            is_listed = is_listed || node_id_equal(voters[v].node, book->voters[i].node);
        }
        if (is_listed) {
            book->voters[kept++] = book->voters[i];
        }
    }
    bool has_changed = kept < book->count;
    book->count = kept;
    return has_changed;
}

bool voter_book_learn(struct voter_book *book, const struct cluster_voter *voters, unsigned count, enum voter_source source,
                      uint64_t now_ns)
{
    ASSERT(count <= CLUSTER_VOTERS_MAX);
    bool has_changed = source == VOTER_SOURCE_LEADER && count > 0 && others_drop(book, voters, count);
    for (unsigned i = 0; i < count; i++) {
        has_changed = voter_learn(book, &voters[i], source, source == VOTER_SOURCE_GREETING && i == 0, now_ns) || has_changed;
    }
    return has_changed;
}

const char *voter_book_address(const struct voter_book *book, struct node_id node)
{
    unsigned index = index_of(book, node);
    return index < book->count ? book->voters[index].address : NULL;
}

unsigned voter_book_greeting(const struct voter_book *book, struct cluster_voter self, uint64_t now_ns,
                             struct cluster_voter ret_voters[CLUSTER_VOTERS_MAX])
{
    unsigned count = 0;
    ret_voters[count++] = self;
    for (unsigned i = 0; i < book->count && count < CLUSTER_VOTERS_MAX; i++) {
        const struct voter_book_entry *entry = &book->voters[i];
        if (now_ns < entry->confirmed_until_ns && !node_id_equal(entry->node, self.node)) {
            ret_voters[count++] = (struct cluster_voter){ entry->node, slice_str(entry->address) };
        }
    }
    return count;
}
