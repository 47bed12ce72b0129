#include "tests/sim/lib/seed_settings.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

const struct simulation_row simulation_rows[SIMULATION_COUNT] = {
#define SIMULATION(name, share, program, test) { #name, #program, #test, #name "_SEED", #name "_SEEDS" },
#include "tests/sim/simulations.def"
#undef SIMULATION
};

enum simulation simulation_find(const char *name)
{
    for (unsigned i = 0; i < SIMULATION_COUNT; i++) {
        if (strcmp(simulation_rows[i].name, name) == 0) {
            return (enum simulation)i;
        }
    }
    return SIMULATION_COUNT;
}

static enum errc number_parse(const char *text, uint64_t least, uint64_t most, uint64_t *ret, struct error *e)
{
    /* By itself, strtoull() would accept spaces, a sign, trailing text and an empty string. */
    const bool is_decimal = text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
    errno = 0;
    *ret = strtoull(text, NULL, 10);
    if (!is_decimal || errno != 0 || *ret < least || *ret > most) {
        return error_set(e, ERRC_INVALID, "'%.40s' is not a decimal number from %" PRIu64 " to %" PRIu64, text, least, most);
    }
    return ERRC_OK;
}

static enum errc seed_variable_read(const char *name, uint64_t least, uint64_t most, struct seed_variable *ret, struct error *e)
{
    const char *text = getenv(name);
    *ret = (struct seed_variable){ .is_set = text != NULL };
    if (text != NULL && number_parse(text, least, most, &ret->value, e) != ERRC_OK) {
        return error_wrap(e, "%s", name);
    }
    return ERRC_OK;
}

uint64_t seed_variable_or_exit(const char *name, uint64_t least, uint64_t most, uint64_t unset_value)
{
    struct seed_variable given;
    struct error e = ERROR_INIT;
    if (seed_variable_read(name, least, most, &given, &e) != ERRC_OK) {
        (void)fprintf(stderr, "%s\n", e.text);
        exit(STATUS_BAD_SETTINGS);
    }
    return given.is_set ? given.value : unset_value;
}

static enum errc line_add(struct seed_settings *settings, enum simulation simulation, char *line, struct error *e)
{
    line[strcspn(line, "\n")] = '\0';
    if (line[0] == '\0' || line[0] == '#') {
        return ERRC_OK;
    }
    const char *name = strsep(&line, " ");
    const char *number = strsep(&line, " ");
    if (line == NULL || line[strspn(line, " ")] == '\0') {
        return error_set(e, ERRC_INVALID, "expected a simulation, a seed, and what the seed found");
    }
    const enum simulation named = simulation_find(name);
    if (named == SIMULATION_COUNT) {
        return error_set(e, ERRC_INVALID, "'%.40s' is not in tests/sim/simulations.def", name);
    }
    uint64_t seed = 0;
    const enum errc rc = number_parse(number, 0, SEED_MAX, &seed, e);
    if (rc != ERRC_OK || named != simulation) {
        return rc;
    }
    if (settings->recorded_count == RECORDED_SEEDS_MAX) {
        return error_set(e, ERRC_LIMIT, "%s has more than %d recorded seeds", name, RECORDED_SEEDS_MAX);
    }
    settings->recorded[settings->recorded_count++] = seed;
    return ERRC_OK;
}

enum errc seed_settings_add_recorded(struct seed_settings *settings, enum simulation simulation, FILE *file, struct error *e)
{
    char *line = NULL;
    size_t capacity = 0;
    unsigned line_number = 0;
    enum errc rc = ERRC_OK;
    while (rc == ERRC_OK && getline(&line, &capacity, file) >= 0) {
        line_number++;
        rc = line_add(settings, simulation, line, e);
    }
    free(line);
    if (rc != ERRC_OK) {
        return error_wrap(e, RECORDED_SEEDS_FILE ":%u", line_number);
    }
    return ferror(file) ? error_set(e, ERRC_IO, "cannot read " RECORDED_SEEDS_FILE) : ERRC_OK;
}

enum errc seed_settings_read(enum simulation simulation, struct seed_settings *ret, struct error *e)
{
    const struct simulation_row *row = &simulation_rows[simulation];
    *ret = (struct seed_settings){ .recorded_count = 0 };
    if (seed_variable_read("CAIRN_FIRST_SEED", 0, SEED_MAX, &ret->first, e) != ERRC_OK ||
        seed_variable_read(row->count_variable, 1, SEED_COUNT_MAX, &ret->count, e) != ERRC_OK ||
        seed_variable_read(row->replay_variable, 0, SEED_MAX, &ret->replay, e) != ERRC_OK) {
        return ERRC_INVALID;
    }
    FILE *file = fopen(CAIRN_SOURCE_DIR "/" RECORDED_SEEDS_FILE, "re");
    if (file == NULL) {
        return error_set_sys(e, errno, "cannot open " RECORDED_SEEDS_FILE);
    }
    const enum errc rc = seed_settings_add_recorded(ret, simulation, file, e);
    (void)fclose(file);
    return rc;
}
