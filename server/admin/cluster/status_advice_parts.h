/* status_advice_parts - what the files of status_advice share. */
#ifndef SERVER_ADMIN_CLUSTER_STATUS_ADVICE_PARTS_H
#define SERVER_ADMIN_CLUSTER_STATUS_ADVICE_PARTS_H

#include <jansson.h>
#include <stdarg.h>
#include <stdbool.h>

struct advice {
    const json_t *status;
    json_t *problems, *notices;
    bool is_cluster;
};

static inline long long number_of(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

static inline const char *text_of(const json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));
    return text != NULL ? text : "";
}

static inline bool flag_of(const json_t *json, const char *name)
{
    return json_is_true(json_object_get(json, name));
}

__attribute__((format(printf, 4, 5))) static inline void advise(json_t *list, const char *id, const char *command, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *text = json_vsprintf(format, arguments);
    va_end(arguments);
    (void)json_array_append_new(list, json_pack("{s:s,s:o,s:s}", "id", id, "text", text, "command", command));
}

/* status_advice_machines.c. The disks of a machine that is down need no advice of their own. */
void status_advice_machines(const struct advice *advice);
bool status_machine_is_down(const struct advice *advice, const char *name);
/* status_advice_voters.c */
void status_advice_fork(const struct advice *advice);
void status_advice_voters(const struct advice *advice);
/* status_advice_site.c */
void status_advice_site(const struct advice *advice);
/* status_advice_backup.c */
void status_advice_backup(const struct advice *advice);
/* status_advice_restore.c */
void status_advice_restore(const struct advice *advice);
const char *status_salvage_command(const json_t *status); /* status_advice.c */
/* status_advice_space.c */
void status_advice_space(const struct advice *advice);
void status_advice_parity(const struct advice *advice);
/* status_advice_links.c */
void status_advice_links(const struct advice *advice);
/* status_advice_zones.c. Returns whether it has named a scheme that cannot survive a zone. */
bool status_advice_zones(const struct advice *advice);
/* status_advice_tolerance.c. It comes after all problems with disks, voters and links. */
void status_advice_tolerance(const struct advice *advice);
bool status_advice_tiers(const struct advice *advice); /* true: some tiered data is lost or damaged */

#endif
