#include "features/remote/http/system_ca.h"

#include <stdlib.h>
#include <unistd.h>

#define DEBIAN_BUNDLE "/etc/ssl/certs/ca-certificates.crt"

static struct system_ca distribution_ca_find(void)
{
    /* Red Hat's comes first, because some of its releases have a link under Debian's name too. */
    static const struct system_ca places[] = {
        { .bundle = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem" }, /* RHEL, Fedora, Amazon Linux */
        { .bundle = "/etc/ssl/ca-bundle.pem" },                            /* SUSE */
        { .bundle = DEBIAN_BUNDLE, .folder = "/etc/ssl/certs" },           /* Debian, Ubuntu, Arch */
        { .bundle = "/etc/pki/tls/certs/ca-bundle.crt" },
        { .bundle = "/etc/ssl/cert.pem" },
    };
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        if (access(places[i].bundle, R_OK) == 0) {
            return places[i];
        }
    }
    return (struct system_ca){ .bundle = DEBIAN_BUNDLE };
}

struct system_ca system_ca_find(void)
{
    struct system_ca found = distribution_ca_find();
    const char *custom = getenv("SSL_CERT_FILE");
    if (custom != NULL && custom[0] != '\0') {
        found.bundle = custom;
        found.is_custom = true;
    }
    return found;
}
