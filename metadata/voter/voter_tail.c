#include "metadata/voter/voter_tail.h"

#include "common/base/list.h"
#include "metadata/log/snapshot_message.h"
#include "metadata/voter/voter_state.h"

#define ENTRY_HEADER_BYTES_MAX 6
#define LOG_READ_BYTES_MAX     (4u << 20) /* as much as a piece of the backup, so any entry fits */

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

static enum errc entries_copy_until(struct voter_tail *tail, uint64_t last_index, struct enc *memory)
{
    if (tail->index > last_index || term_at(tail->voter, tail->index) != tail->term) {
        return ERRC_NOT_FOUND;
    }
    for (tail->command_count = 0; tail->index < last_index; tail->index++) {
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

static enum errc entries_copy(struct voter_tail *tail, struct enc *memory)
{
    struct voter *voter = tail->voter;
    if (!voter_leads(voter) || voter->life.dead || voter->raft.core == NULL) {
        return ERRC_UNAVAILABLE;
    }
    tail->applied_index = voter->applied.index;
    return entries_copy_until(tail, voter->applied.index, memory);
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

static enum errc log_reply_make(struct voter *voter, struct slice head, struct enc *ret_reply, struct error *e)
{
    struct dec dec = dec_of(head);
    struct enc entries = ENC_INIT, memory = ENC_INIT;
    struct voter_tail tail = { .entries = &entries, .bytes_max = LOG_READ_BYTES_MAX, .voter = voter };
    tail.index = dec_u64(&dec);
    tail.term = dec_u64(&dec);
    if (!dec_done(&dec)) {
        return error_set(e, ERRC_CORRUPT, "the request is malformed");
    }
    if (voter->life.dead || voter->closing.begun || voter->raft.core == NULL) {
        return error_set(e, ERRC_IO, "this voter cannot use its metadata");
    }
    const uint64_t last_index = voter->log.durable_index;
    if (tail.index == VOTER_TAIL_NONE) {
        tail.index = last_index;
        tail.term = term_at(voter, last_index);
    }
    const uint64_t after_index = tail.index;
    if (entries_copy_until(&tail, last_index, &memory) != ERRC_OK || (tail.index == after_index && after_index < last_index)) {
        (void)error_set(e, ERRC_NOT_FOUND, "its log cannot be read after entry %llu", (unsigned long long)tail.index);
    } else {
        enc_u64(ret_reply, tail.index);
        enc_u64(ret_reply, tail.term);
        enc_u8(ret_reply, voter_leads(voter));
        enc_u8(ret_reply, voter_history_is_contested(voter));
        members_encode(ret_reply, &voter->raft.members);
        enc_raw(ret_reply, entries.data, entries.len);
    }
    log_reader_close(&tail.reader);
    enc_free(&entries);
    enc_free(&memory);
    return e->code;
}

void voter_on_log_read(struct rpc_call *call)
{
    rpc_call_finish(call, log_reply_make(call->service_data, call->head, &call->reply, &call->error));
}

enum errc voter_log_reply_decode(struct slice bytes, struct voter_log_reply *ret)
{
    struct dec dec = dec_of(bytes);
    ret->index = dec_u64(&dec);
    ret->term = dec_u64(&dec);
    ret->leads = dec_u8(&dec) != 0;
    ret->is_forked = dec_u8(&dec) != 0;
    members_decode(&dec, &ret->members);
    ret->entries = dec_raw(&dec, dec_left(&dec));
    return dec_done(&dec) ? ERRC_OK : ERRC_CORRUPT;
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
