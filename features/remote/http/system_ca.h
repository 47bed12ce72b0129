/*
 * system_ca - where this machine keeps the CA certificates that it trusts. Distributions differ, and one program runs on all of them.
 *
 * Thread: any.
 */
#ifndef FEATURES_REMOTE_HTTP_SYSTEM_CA_H
#define FEATURES_REMOTE_HTTP_SYSTEM_CA_H

#include <stdbool.h>

struct system_ca {
    const char *bundle; /* one PEM file. Never NULL: without any it is Debian's path, so that an error names a file */
    const char *folder; /* the system's certificates under their hashes; NULL if there is no such folder */
    bool is_custom;     /* the bundle is that of SSL_CERT_FILE, so the folder may lack its certificates */
};

/* Looks each time, so certificates that are installed later are found without a restart. */
struct system_ca system_ca_find(void);

#endif
