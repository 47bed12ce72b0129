/*
 * minio_verbs - the calls of MinIO's admin API, each said in verbs of Cairn's (docs/reference/admin-api.md).
 *
 * MinIO's users share one account: here they are users of root's account, who may do what their policies say. Their name is their
 * access key.
 * Thread: one beside the admin thread (server/admin/admin_turn.h); they may wait.
 */
#ifndef SERVER_MINIO_MINIO_VERBS_H
#define SERVER_MINIO_MINIO_VERBS_H

#include "common/base/arena.h"
#include "common/base/error.h"
#include "gateway/s3/s3_request.h"
#include "server/admin/admin_gate.h"

#include <jansson.h>
#include <stdbool.h>

/* Codes of a 404, whose messages minio_wording.h provides. */
#define MINIO_NO_USER   "XMinioAdminNoSuchUser"
#define MINIO_NO_GROUP  "XMinioAdminNoSuchGroup"
#define MINIO_NO_POLICY "XMinioAdminNoSuchPolicy"
#define MINIO_NO_KEY    "XMinioInvalidIAMCredentials"

struct server;

struct minio_request {
    struct server *server;
    struct admin_turn *run;
    const struct http_request *http; /* not to be answered */
    const struct admin_caller *caller;
    struct slice name;       /* its path below /minio/admin/v3/ */
    struct s3_param *params; /* of the query */
    size_t param_count;
    struct slice body;       /* opened */
    const char *code;        /* of an error, as MinIO calls it */
    struct error e;
    bool is_recorded; /* as the calls of our own admin API that it was translated to */
    struct arena arena;
    struct enc bytes; /* the answer, where that is not JSON */
};

struct minio_verb {
    const char *method;
    const char *name;   /* path below /minio/admin/v3/ */
    unsigned (*run)(struct minio_request *request, json_t **ret_json); /* status; *ret_json may stay NULL: an empty answer */
    bool seals_body, seals_answer;
    bool says_nothing; /* 204: the client takes a 200 for an error */
    enum operator_action action;
};

const struct minio_verb *minio_verb_find(struct slice method, struct slice name); /* NULL: not offered */
bool minio_verb_is_of_keys(const struct minio_verb *verb);                        /* a user may ask it for his own */

/* ---- for the verbs ---- */

/* A parameter of the query as text; "": it is not there. */
const char *minio_param(struct minio_request *request, const char *name);
/* Does one of the parameters of that name have this value, or is there none of them? */
bool minio_is_asked(struct minio_request *request, const char *name, const char *value);
/* The body as a JSON object, or NULL with status 400 told. Gives. */
json_t *minio_body(struct minio_request *request);
/* Is it a list of texts, of which there may be none? */
bool minio_are_texts(json_t *list);
/* Runs one of Cairn's verbs: `name` goes into the query, `body` (NULL: none) is taken over. Its answer in *ret_json, which gives and may
 * be NULL; of a list every page. */
unsigned minio_ask(struct minio_request *request, const char *method, const char *path, const char *name, json_t *body,
                   json_t **ret_json);
/* The same for a change of which only the status counts. */
unsigned minio_change(struct minio_request *request, const char *path, json_t *body);
/* Deletes only what is spelled exactly so, since MinIO's names are case-sensitive. */
unsigned minio_delete(struct minio_request *request, const char *path, const char *name);
/* The error that was told is none: a 404 of what may be missing. */
void minio_forget(struct minio_request *request);
/* A member that is a text; "": there is none. */
const char *minio_text(const json_t *object, const char *name);
/* KEY=VALUE KEY=VALUE, as `mc` sends settings. Gives. */
json_t *minio_pairs_read(struct slice text);
/* "a,b,c" from an array of texts. Gives. */
json_t *minio_joined(json_t *texts);
/* The one with that "name" in an array of objects, borrowed from it; NULL: none. */
json_t *minio_named(json_t *list, const char *name);

/* minio_users.c */
unsigned minio_users(struct minio_request *request, json_t **ret_json);
unsigned minio_user(struct minio_request *request, json_t **ret_json);
unsigned minio_user_add(struct minio_request *request, json_t **ret_json);
unsigned minio_user_state(struct minio_request *request, json_t **ret_json);
unsigned minio_user_remove(struct minio_request *request, json_t **ret_json);
unsigned minio_groups(struct minio_request *request, json_t **ret_json);
unsigned minio_group(struct minio_request *request, json_t **ret_json);
unsigned minio_group_update(struct minio_request *request, json_t **ret_json);
unsigned minio_group_state(struct minio_request *request, json_t **ret_json);
/* minio_policies.c */
unsigned minio_policies(struct minio_request *request, json_t **ret_json);
unsigned minio_policy(struct minio_request *request, json_t **ret_json);
/* The document in the answer of policies/show or keys/show, as it was written for MinIO. Borrowed. */
json_t *minio_policy_shown(const json_t *answer);
/* Gives the text, after logging under `name` how it will be adapted. NULL: it cannot be, and request->e is set. */
json_t *minio_policy_text(struct minio_request *request, const char *name, struct slice given);
unsigned minio_policy_add(struct minio_request *request, json_t **ret_json);
unsigned minio_policy_remove(struct minio_request *request, json_t **ret_json);
unsigned minio_policy_attach(struct minio_request *request, json_t **ret_json);
unsigned minio_policy_detach(struct minio_request *request, json_t **ret_json);
unsigned minio_policy_set(struct minio_request *request, json_t **ret_json);
/* minio_entities.c */
unsigned minio_policy_entities(struct minio_request *request, json_t **ret_json);
/* minio_keys.c */
unsigned minio_keys(struct minio_request *request, json_t **ret_json);
unsigned minio_keys_of_all(struct minio_request *request, json_t **ret_json);
unsigned minio_key(struct minio_request *request, json_t **ret_json);
unsigned minio_key_add(struct minio_request *request, json_t **ret_json);
unsigned minio_key_change(struct minio_request *request, json_t **ret_json);
unsigned minio_key_remove(struct minio_request *request, json_t **ret_json);
/* minio_config.c */
unsigned minio_config_get(struct minio_request *request, json_t **ret_json);
unsigned minio_config_set(struct minio_request *request, json_t **ret_json);
unsigned minio_config_reset(struct minio_request *request, json_t **ret_json);
/* minio_settings.c: the subsystems other than notify_webhook. `text` is SUBSYSTEM KEY=VALUE... */
unsigned minio_settings_get(struct minio_request *request, struct slice text);
unsigned minio_settings_set(struct minio_request *request, struct slice text);
unsigned minio_settings_reset(struct minio_request *request, struct slice text);
/* minio_usage.c */
unsigned minio_data_usage(struct minio_request *request, json_t **ret_json);
unsigned minio_account_info(struct minio_request *request, json_t **ret_json);
/* minio_export.c */
unsigned minio_iam_export(struct minio_request *request, json_t **ret_json);
/* minio_status.c */
unsigned minio_kms_key_status(struct minio_request *request, json_t **ret_json);
unsigned minio_kms_key_create(struct minio_request *request, json_t **ret_json);
unsigned minio_kms_keys(struct minio_request *request, json_t **ret_json);
unsigned minio_site_status(struct minio_request *request, json_t **ret_json);
/* minio_quota.c */
unsigned minio_quota(struct minio_request *request, json_t **ret_json);
unsigned minio_quota_set(struct minio_request *request, json_t **ret_json);
/* minio_info.c */
unsigned minio_info(struct minio_request *request, json_t **ret_json);
unsigned minio_storage_info(struct minio_request *request, json_t **ret_json);
unsigned minio_service(struct minio_request *request, json_t **ret_json);

#endif
