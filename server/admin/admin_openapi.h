/* admin_openapi - the OpenAPI description of the admin API, which the build generates with tools/dev/admin_api.py. */
#ifndef SERVER_ADMIN_ADMIN_OPENAPI_H
#define SERVER_ADMIN_ADMIN_OPENAPI_H

#include <stddef.h>

extern const unsigned char admin_openapi_json[];
extern const size_t admin_openapi_json_bytes;

#endif
