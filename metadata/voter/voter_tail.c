#include "metadata/voter/voter_tail.h"

#include "common/base/list.h"
#include "metadata/voter/voter_state.h"

#define ENTRY_HEADER_BYTES_MAX 6

static uint64_t term_at(const struct voter *voter, uint64_t index)
{
    const uint64_t term = window_term(&voter->window, index);
    return term != 0 ? term : raft_core_term(voter->raft.core, index);
}

static bool entry_get(struct voter_tail *tail, struct raft_core_entry *ret_entry, struct enc *memory)
{
    const struct voter_entry *entry = window_at(&tail->voter->window, tail->index + 1);
    if (entry == NULL) {
        enc_reset(memory);
        return voter_catchup_read(tail->voter, &tail->reader, tail->index + 1, ret_entry, memory);
    }
    log_reader_close(&tail->reader);
    *ret_entry = (struct raft_core_entry){ entry->term, entry->type, enc_slice(&entry->data) };
    return true;
}

static enum errc entries_copy(struct voter_tail *tail, struct enc *memory)
{
    struct voter *voter = tail->voter;
    if (!voter_leads(voter) || voter->life.dead || voter->raft.core == NULL) {
        return ERRC_UNAVAILABLE;
    }
    if (tail->index > voter->applied.index || term_at(voter, tail->index) != tail->term) {
        return ERRC_NOT_FOUND;
    }
    tail->applied_index = voter->applied.index;
    for (tail->command_count = 0; tail->index < voter->applied.index; tail->index++) {
        struct raft_core_entry entry;
        if (!entry_get(tail, &entry, memory)) {
            return ERRC_NOT_FOUND;
        }
        if (tail->entries->len + ENTRY_HEADER_BYTES_MAX + entry.data.len > tail->bytes_max) {
            break;
        }
        enc_u8(tail->entries, entry.type);
        enc_bytes(tail->entries, entry.data);
        tail->term = entry.term;
        tail->command_count += entry.type == RAFT_CORE_COMMAND ? load_le32(entry.data.data) : 0;
    }
    return ERRC_OK;
}

static void on_read(struct task *task)
{
    struct voter_tail *tail = container_of(task, struct voter_tail, task);
    struct enc memory = ENC_INIT;
    const enum errc rc = entries_copy(tail, &memory);
    enc_free(&memory);
    tail->done(tail->data, rc);
}

void voter_tail_read(struct voter *voter, struct voter_tail *tail)
{
    tail->voter = voter;
    tail->task.run = on_read;
    executor_post(voter->executor, &tail->task);
}

uint64_t voter_tail_applied(struct voter *voter)
{
    spin_lock_take(&voter->reads.lock);
    const uint64_t index = voter->reads.index;
    spin_lock_give(&voter->reads.lock);
    return index;
}

enum errc voter_tail_apply(struct machine *machine, struct slice entries, uint64_t after_index, uint64_t until_index, struct error *e)
{
    struct voter_store store = { .machine = machine };
    struct dec dec = dec_of(entries);
    struct enc results = ENC_INIT;
    enum errc rc = ERRC_OK;
    for (uint64_t index = after_index + 1; rc == ERRC_OK && dec_left(&dec) > 0 && index <= until_index; index++) {
        const uint8_t type = dec_u8(&dec);
        rc = voter_entry_apply(&store, index, type, dec_bytes(&dec), &results, NULL, 0, e);
    }
    enc_free(&results);
    return rc;
}

uint64_t voter_new_history_term(struct env *env, uint64_t last_term)
{
    uint32_t random = 0;
    env_random(env, &random, sizeof(random));
    return last_term + (UINT64_C(1) << 32) + random;
}
