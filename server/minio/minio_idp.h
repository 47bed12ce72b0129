/* minio_idp - `mc idp openid` and `mc idp ldap`, said in the verbs of `cairn idp`. MinIO's one configuration without a name is called like
 * its type. */
#ifndef SERVER_MINIO_MINIO_IDP_H
#define SERVER_MINIO_MINIO_IDP_H

#include "server/minio/minio_verbs.h"

#define MINIO_IDP_CONFIG "idp-config/" /* TYPE or TYPE/NAME follows */

unsigned minio_idp_get(struct minio_request *request, json_t **ret_json);
unsigned minio_idp_add(struct minio_request *request, json_t **ret_json);
unsigned minio_idp_update(struct minio_request *request, json_t **ret_json);
unsigned minio_idp_remove(struct minio_request *request, json_t **ret_json);
unsigned minio_ldap_attach(struct minio_request *request, json_t **ret_json);
unsigned minio_ldap_detach(struct minio_request *request, json_t **ret_json);
unsigned minio_ldap_entities(struct minio_request *request, json_t **ret_json);

#endif
