/* admin_kms - the verbs of `cairn kms`, as admin_api.h has the others. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_KMS_H
#define SERVER_ADMIN_SECURITY_ADMIN_KMS_H

#include "kms/kms_fault.h"
#include "service/admin_query.h"

/* admin_kms_key.c */
unsigned admin_kms_keys(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_key_show(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_key_locked(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_key_create(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_key_change(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_alias_set(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_alias_remove(const struct admin_query *query, json_t **ret_json, struct error *e);

/* admin_kms.c */
unsigned admin_kms_status(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_cluster_key_rotate(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_service_add(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_service_remove(const struct admin_query *query, json_t **ret_json, struct error *e);
unsigned admin_kms_service_test(const struct admin_query *query, json_t **ret_json, struct error *e);
json_t *admin_kms_services_failing(struct server *server); /* for the status */

/* ---- between them ---- */

struct kms;
struct kms_record;

unsigned admin_kms_fail(const struct kms_fault *fault, struct error *e); /* 200 where there is none */
void admin_kms_rest(uint64_t ms);
bool admin_kms_service_get(struct kms *kms, const char *name, struct kms_record **ret_service, struct kms_fault *fault);

#endif
