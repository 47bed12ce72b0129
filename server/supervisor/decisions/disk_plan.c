#include "server/supervisor/decisions/disk_plan.h"

#include <stdio.h>
#include <string.h>

#define EMPTY_LOOKS_MIN  2 /* someone may still be deleting or copying */
#define REPLACE_RETRY_NS (10 * NS_PER_SECOND)

/* ---- the record ---- */

static unsigned copy_count(const struct machine_record *const *copies, unsigned count, const struct machine_record *record)
{
    unsigned same = 0;
    FOR_EACH_OF (copy, copies, count) {
        same += machine_id_equal((*copy)->machine, record->machine);
    }
    return same;
}

/* Disks may have been moved here from another machine. The record with this machine's name wins, then the one on most disks. */
const struct machine_record *disk_record_choose(const struct machine_record *const *copies, unsigned count, const char *own_name)
{
    const struct machine_record *best = count > 0 ? copies[0] : NULL;
    for (unsigned i = 1; i < count; i++) {
        const struct machine_record *record = copies[i];
        const bool has_name = strcmp(record->name, own_name) == 0;
        bool is_better = copy_count(copies, count, record) > copy_count(copies, count, best);
        if (machine_id_equal(record->machine, best->machine)) {
            is_better = record->serial > best->serial;
        } else if (has_name != (strcmp(best->name, own_name) == 0)) {
            is_better = has_name;
        }
        if (is_better) {
            best = record;
        }
    }
    return best;
}

void disk_places_note(const struct machine_facts *facts, struct machine_record *record)
{
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        if (dir->kind == DATA_DIR_KNOWN && dir->mount.is_known) {
            machine_record_place_set(record, dir->path, dir->mount.checksum);
        }
    }
}

/* ---- formatting ---- */

bool disk_looks_unmounted(const struct machine_record *record, const struct dir_facts *dir)
{
    const struct machine_place *place = machine_record_place(record, dir->path);
    return place != NULL && dir->mount.is_known && !dir->mount.is_whole_disk && place->place != dir->mount.checksum;
}

/* A mount point whose disk is missing at the moment counts too. */
static bool has_mounted_disk(const struct machine_facts *facts, const struct machine_record *record)
{
    FOR_EACH_OF (dir, facts->dirs, facts->disk_count) {
        if (!dir->mount.is_on_system_disk || dir->has_hint || disk_looks_unmounted(record, dir)) {
            return true;
        }
    }
    return false;
}

struct format_evidence disk_evidence(const struct machine_facts *facts, const struct machine_record *record, const struct dir_facts *dir)
{
    const struct machine_place *place = machine_record_place(record, dir->path);
    const bool allows_system_disk = facts->options->allows_system_disk;
    return (struct format_evidence){ .kind = dir->is_stale ? DATA_DIR_UNKNOWN : dir->kind,
                                     .mount = dir->mount,
                                     .is_writable = dir->is_writable,
                                     .was_used = place != NULL || (dir->has_hint && !allows_system_disk),
                                     .former_place = place != NULL ? place->place : dir->hinted_place,
                                     .may_create = place == NULL,
                                     .needs_mount = !allows_system_disk && has_mounted_disk(facts, record) };
}

bool disk_problem_explain(const struct machine_facts *facts, const struct machine_record *record, const struct dir_facts *dir,
                          char ret_text[MACHINE_TEXT_BYTES])
{
    const struct format_evidence evidence = disk_evidence(facts, record, dir);
    const enum format_verdict verdict = format_proof_judge(&evidence);
    if (verdict == FORMAT_ALLOWED || (verdict == FORMAT_NOT_EMPTY && dir->kind != DATA_DIR_UNREADABLE)) {
        return false;
    }
    const char *text = verdict == FORMAT_NOT_EMPTY ? dir->problem.text : format_verdict_text(verdict);
    if (verdict == FORMAT_NOT_MOUNTED) {
        (void)snprintf(ret_text, MACHINE_TEXT_BYTES, "%s. To use the directory as it is, run 'cairn disk replace --for %s:%s'", text,
                       facts->self->name, dir->path);
    } else {
        (void)snprintf(ret_text, MACHINE_TEXT_BYTES, "%s", text);
    }
    return true;
}

/* The leader would wait for --repair-wait, because it cannot know that the new directory is a mounted disk. */
static void predecessor_replace(struct round *round, unsigned index)
{
    const struct machine_facts *facts = round->facts;
    const struct dir_facts *dir = &facts->dirs[index];
    const struct view_machine *machine = view_machine_named(round->view, facts->self->name);
    const struct view_process *storage = view_process_with_id(round->view, facts->storage_id);
    if (machine == NULL || storage == NULL || !storage->is_running || view_disk_with_id(round->view, dir->disk) != NULL ||
        facts->now_ns < round->state->replace_due_ns[index]) {
        return;
    }
    FOR_EACH_OF (disk, machine->disks, machine->disk_count) {
        if (!disk->is_online && node_id_equal(disk->node, storage->id) && strcmp(disk->path, dir->path) == 0) {
            round->state->replace_due_ns[index] = facts->now_ns + REPLACE_RETRY_NS;
            round_add(round, (struct action){ ACTION_REPLACE_DISK, .disk = disk });
            return;
        }
    }
}

void disk_plan_add(struct round *round)
{
    for (unsigned i = 0; i < round->facts->disk_count; i++) {
        const struct dir_facts *dir = &round->facts->dirs[i];
        if (dir->kind == DATA_DIR_KNOWN) {
            predecessor_replace(round, i);
            continue;
        }
        const struct format_evidence evidence = disk_evidence(round->facts, &round->state->record, dir);
        if (dir->empty_looks >= EMPTY_LOOKS_MIN && format_proof_judge(&evidence) == FORMAT_ALLOWED) {
            round->state->replace_due_ns[i] = 0;
            round_add(round, (struct action){ ACTION_FORMAT_DIR, .dir = i });
        }
    }
}
