#include "server/supervisor/decisions/scheme_choice.h"

#include "server/cluster/machine_scheme.h"

#include <stdio.h>
#include <string.h>

#define MINIO_WIDTH_MAX 16
#define FINAL_FROM      3 /* machines; a wider scheme for more would keep the cluster from shrinking again */

static bool schemes_are_equal(struct scheme a, struct scheme b)
{
    return a.k == b.k && a.m == b.m;
}

static bool has_wish(const struct server_options *options)
{
    return options->has_erasure || options->minio.has_parity;
}

void scheme_choice_wish(const struct server_options *options, char ret_text[MACHINE_WISH_BYTES])
{
    if (options->has_erasure) {
        (void)snprintf(ret_text, MACHINE_WISH_BYTES, "%u+%u", options->erasure_k, options->erasure_m);
    } else if (options->minio.has_parity) {
        (void)snprintf(ret_text, MACHINE_WISH_BYTES, "EC:%u", options->minio.parity);
    } else {
        (void)snprintf(ret_text, MACHINE_WISH_BYTES, "the default");
    }
}

enum errc scheme_choice_make(const struct server_options *options, const json_t *layout, struct scheme *ret, struct error *e)
{
    const unsigned disks = machine_scheme_disk_count(layout), width = disks < MINIO_WIDTH_MAX ? disks : MINIO_WIDTH_MAX;
    if (options->has_erasure) {
        *ret = (struct scheme){ options->erasure_k, options->erasure_m };
    } else if (options->minio.has_parity) {
        *ret = (struct scheme){ (uint8_t)(width > options->minio.parity ? width - options->minio.parity : 1), options->minio.parity };
    } else {
        *ret = machine_scheme_default(layout);
    }
    if ((unsigned)ret->k + ret->m > disks) {
        return error_set(e, ERRC_INVALID, "the erasure scheme %u+%u needs %u disks, and the machines have %u: add disks, or change %s",
                         ret->k, ret->m, ret->k + ret->m, disks, options->has_erasure ? "--erasure" : "MINIO_STORAGE_CLASS_STANDARD");
    }
    return ERRC_OK;
}

struct scheme scheme_choice_narrow(const struct server_options *options, struct scheme scheme, const json_t *layout)
{
    if (has_wish(options) || machine_scheme_survives(layout, scheme)) {
        return scheme;
    }
    const struct scheme half = { scheme.k / 2, scheme.m / 2 };
    const bool can_be_halved = scheme.k % 2 == 0 && scheme.m % 2 == 0 && half.m >= 2;
    return can_be_halved && machine_scheme_survives(layout, half) ? half : scheme;
}

void scheme_choice_note(const struct server_options *options, const json_t *layout, struct machine_record *record)
{
    const bool is_final = has_wish(options) || json_array_size(layout) >= FINAL_FROM;
    record->interim_machines = is_final ? 0 : (unsigned)json_array_size(layout);
    record->interim_scheme = machine_scheme_default(layout);
}

void scheme_choice_note_set(const struct server_options *options, struct scheme scheme, struct machine_record *record)
{
    if (!has_wish(options)) {
        record->interim_scheme = scheme;
    }
}

/* Asks the leader for the scheme, unless the view shows it already. */
static bool scheme_is_applied(struct round *round, const json_t *layout)
{
    struct scheme scheme;
    if (scheme_choice_make(round->facts->options, layout, &scheme, &round->plan->scheme_problem) != ERRC_OK) {
        return false;
    }
    if (!schemes_are_equal(scheme, round->view->scheme)) {
        round_add(round, (struct action){ ACTION_SET_SCHEME, .scheme = scheme });
        return false;
    }
    return true;
}

static void interim_follow(struct round *round, const json_t *layout)
{
    struct machine_record *record = &round->state->record;
    if (!schemes_are_equal(round->view->scheme, record->interim_scheme)) {
        record->interim_machines = 0; /* the operator has chosen one */
    } else if (json_array_size(layout) > record->interim_machines && scheme_is_applied(round, layout)) {
        scheme_choice_note(round->facts->options, layout, record);
    }
}

void scheme_choice_follow(struct round *round)
{
    struct machine_record *record = &round->state->record;
    char wish[MACHINE_WISH_BYTES];
    scheme_choice_wish(round->facts->options, wish);
    const bool is_new_wish = strcmp(record->wish, wish) != 0;
    if (round->view->is_planning || (!is_new_wish && record->interim_machines == 0)) {
        return;
    }
    json_auto_t *layout = view_layout(round->view);
    if (json_array_size(layout) == 0) {
        return; /* disks are still joining */
    }
    if (!is_new_wish) {
        interim_follow(round, layout);
    } else if (!has_wish(round->facts->options) || scheme_is_applied(round, layout)) {
        memcpy(record->wish, wish, sizeof(wish));
    }
}
