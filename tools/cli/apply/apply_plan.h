/*
 * apply_plan - the difference between a file and a cluster, as steps in the order in which they are done.
 *
 * Making a plan only reads. A step's words are for people and never hold a secret; its data may.
 */
#ifndef TOOLS_CLI_APPLY_APPLY_PLAN_H
#define TOOLS_CLI_APPLY_APPLY_PLAN_H

#include "common/base/id.h"
#include "features/remote/s3_client.h"
#include "tools/cli/admin_http.h"
#include "tools/cli/apply/apply_file.h"

/* One run of the verb. */
struct apply {
    struct connection admin;
    struct apply_file file;
    struct s3_client s3; /* with the root keys; without an endpoint where none is known */
    bool has_endpoint;   /* from the file or the command line */
    bool removes;        /* --remove */
    bool is_new;         /* there is no cluster yet: the admin port is not asked, and has nothing */
    char cluster_id[ID_HEX_BYTES]; /* as the admin port says; empty: it has not answered yet */
};

enum apply_action { APPLY_ADD, APPLY_CHANGE, APPLY_REMOVE };
enum apply_rank { APPLY_EARLY = -1, APPLY_IN_TURN, APPLY_LATE };

typedef enum errc (*apply_step_fn)(struct apply *apply, const json_t *data, struct error *e);

struct apply_step {
    enum apply_action action;
    const char *kind;
    char *name, *what;
    apply_step_fn run;
    json_t *data;
    enum apply_rank rank;
};

struct apply_plan {
    struct apply *apply;
    struct apply_step *steps;
    size_t count;
    json_t *notes;           /* what differs and is left so */
    const char *kind, *name; /* what the steps that are added now are about */
    json_t *users, *classes; /* of the cluster, by name */
    json_t *status, *nodes;  /* as the admin port answers; `nodes` only where the file has some */
    json_t *disks;           /* node_disks_index(), where the file has nodes */
    size_t founding_count;   /* the first steps, which make the cluster */
    bool s3_is_to_come;      /* its first gateway is among the steps */
};

void apply_plan_init(struct apply_plan *plan, struct apply *apply);
void apply_plan_done(struct apply_plan *plan);

void apply_plan_about(struct apply_plan *plan, const char *kind, const char *name);
/* Takes `data`. */
__attribute__((format(printf, 5, 6))) void apply_plan_add(struct apply_plan *plan, enum apply_action action, apply_step_fn run,
                                                          json_t *data,
                                                          const char *format, ...);
__attribute__((format(printf, 2, 3))) void apply_plan_note(struct apply_plan *plan, const char *format, ...);
void apply_plan_rank(struct apply_plan *plan, enum apply_rank rank); /* of the step that was added last */
void apply_plan_sort(struct apply_plan *plan, size_t first);         /* the steps from that one on by rank, else as they are */

void apply_step_print(const struct apply_step *step);
json_t *apply_plan_json(const struct apply_plan *plan, size_t first); /* the words of the steps from that one on; gives */

/* ---- the admin port; paths are those below /admin/v1/ ---- */

/* GET of PATH, with ?name= unless that is NULL. Gives. */
MUST_CHECK enum errc apply_ask(const struct apply *apply, const char *path, const char *name, json_t **ret_json, struct error *e);
/* The list that has its path's name, by the member `key` of each entry. Gives, on an error too. */
MUST_CHECK enum errc apply_ask_table(const struct apply *apply, const char *path, const char *key, json_t **ret_table, struct error *e);
/* Takes `body`; `ret_json` may be NULL. */
MUST_CHECK enum errc apply_post(const struct apply *apply, const char *path, json_t *body, json_t **ret_json, struct error *e);
/* A step that is one POST, and its data, which take `body`. */
enum errc apply_post_step(struct apply *apply, const json_t *data, struct error *e);
json_t *apply_post_data(const char *path, json_t *body);

#endif
