/* machine_json - reads the answer of GET /admin/v1/machines, on the leader that has made it. Pure; all borrow. */
#ifndef SERVER_CLUSTER_MACHINE_JSON_H
#define SERVER_CLUSTER_MACHINE_JSON_H

#include <jansson.h>
#include <stdbool.h>

/* Declares `item`, and visits the array in a member of `json`. */
#define FOR_EACH_IN(item, json, member)                                                                                                    \
    for (size_t item##_index = 0, item##_goes_on = 1; item##_goes_on; item##_index++)                                                      \
        for (json_t * (item) = (item##_goes_on = 0, json_array_get(json_object_get(json, member), item##_index)); (item) != NULL;          \
             (item) = NULL, item##_goes_on = 1)

/* A member that is missing counts as empty, false or 0. */
const char *member_text(const json_t *json, const char *name);
bool member_is(const json_t *json, const char *name, const char *text);
bool member_flag(const json_t *json, const char *name);
long long member_number(const json_t *json, const char *name);

/* Each returns NULL if there is none. */
json_t *machine_named(const json_t *view, const char *name);
/* Of several in one role, the one that is running, or else one that is not being retired. */
json_t *machine_process(const json_t *machine, const char *role);

bool machine_role_runs(const json_t *machine, const char *role);
/* It has a storage node, and is not being removed. */
bool machine_stays(const json_t *machine);
unsigned machine_staying_count(const json_t *view);
/* The disks of the machines that stay, for machine_scheme.h. Gives. */
json_t *machine_layout(const json_t *view);

#endif
