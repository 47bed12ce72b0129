/* admin_kms - the verbs of `cairn kms`, as admin_api.h has the others. */
#ifndef SERVER_ADMIN_SECURITY_ADMIN_KMS_H
#define SERVER_ADMIN_SECURITY_ADMIN_KMS_H

#include "features/kms/kms_fault.h"
#include "server/admin/admin_routes.h"

/* admin_kms.c */
json_t *admin_kms_services_failing(struct server *server); /* for the status */

/* ---- between them ---- */

struct kms;
struct kms_record;

unsigned admin_kms_fail(const struct kms_fault *fault, struct error *e); /* 200 where there is none */
bool admin_kms_service_get(struct kms *kms, const char *name, struct kms_record **ret_service, struct kms_fault *fault);

#endif
