/* Advice about the voters of a cluster that do not count. */
#include "common/base/codec.h"
#include "common/base/wording.h"
#include "server/admin/cluster/status_advice_parts.h"
#include "server/cluster/machine_json.h"

static void absent_advise(const struct advice *advice)
{
    struct enc names = ENC_INIT;
    unsigned count = 0;
    FOR_EACH_IN (voter, advice->status, "voters_troubled") {
        if (member_is(voter, "condition", "offline") || member_is(voter, "condition", "behind")) {
            enc_format(&names, "%s%s", count++ > 0 ? ", " : "", text_of(voter, "name"));
        }
    }
    if (count > 0) {
        advise(advice->problems, "metadata_behind", "cairn metadata list",
               "%s offline or behind: %.*s. Start %s. If a voter is running and stays behind, check its disk.",
               COUNT_WITH(count, "voter is", "voters are"), (int)names.len, (const char *)names.data, count == 1 ? "it" : "them");
    }
    enc_free(&names);
}

void status_advice_fork(const struct advice *advice)
{
    const json_t *fork = json_object_get(advice->status, "fork");
    if (json_is_object(fork)) {
        advise(advice->problems, "history_forked", "cairn metadata salvage",
               "Voters were rolled back, for example to a snapshot: %s has acknowledged changes that the cluster has lost. Nothing is "
               "freed or repaired until they are salvaged. Start all machines, and erase nothing (docs/guides/restore.md).",
               text_of(fork, "witness"));
        return;
    }
    FOR_EACH_IN (voter, advice->status, "voters_troubled") {
        if (member_is(voter, "condition", "forked")) {
            advise(advice->problems, "voter_forked", "cairn metadata list",
                   "The voter %s has changes that the others have lost, so it does not count. Keep its data, and see "
                   "docs/guides/restore.md.",
                   text_of(voter, "name"));
        }
    }
}

void status_advice_voters(const struct advice *advice)
{
    FOR_EACH_IN (voter, advice->status, "voters_troubled") {
        if (member_is(voter, "condition", "stalled")) {
            advise(advice->problems, "voter_stalled", "cairn metadata list",
                   "The voter %s answers, but stores no changes, so it does not count. Unless it is copying the metadata after a long "
                   "absence, its disk hangs: see the kernel log there.",
                   text_of(voter, "name"));
        }
    }
    FOR_EACH_IN (voter, advice->status, "voters_troubled") {
        if (member_is(voter, "condition", "full")) {
            advise(advice->problems, "voter_full", "cairn metadata list",
                   "The disk of the voter %s is full, so it does not count. Free or add space there.", text_of(voter, "name"));
        }
    }
    absent_advise(advice);
    FOR_EACH_IN (name, advice->status, "voters_unmirrored") {
        advise(advice->problems, "voter_unmirrored", "cairn machine list",
               "The voter %s lacks a mirror of its metadata. If this lasts, a disk or --metadata-dir is full, missing or not writable: see "
               "the log there.",
               json_string_value(name));
    }
}
