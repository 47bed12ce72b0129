#include "server/config/server_address.h"

#include "common/messages/cluster_messages.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Labels of letters, digits and '-'. The last one does not begin with a digit: 10.0.0.256 is a mistake, not a name. */
static bool is_name(const char *host)
{
    for (const char *label = host;; label++) {
        size_t len = strspn(label, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-");
        if (len == 0 || label[0] == '-' || label[len - 1] == '-') {
            return false;
        }
        if (label[len] != '.') {
            return label[len] == '\0' && (label[0] < '0' || label[0] > '9');
        }
        label += len;
    }
}

static enum errc address_parse(const char *text, bool takes_name, struct server_address *ret_address, struct error *e)
{
    const char *colon = strrchr(text, ':');
    if (colon == NULL || colon[1] == '\0') {
        return error_set(e, ERRC_INVALID, "'%s' is not ADDR:PORT", text);
    }
    char *end = NULL;
    unsigned long port = strtoul(colon + 1, &end, 10);
    size_t host_len = (size_t)(colon - text);
    const char *host = text;
    if (host_len >= 2 && host[0] == '[' && host[host_len - 1] == ']') {
        host++;
        host_len -= 2;
    }
    if (*end != '\0' || port > UINT16_MAX || host_len >= SERVER_HOST_BYTES || colon[1] < '0' || colon[1] > '9') {
        return error_set(e, ERRC_INVALID, "'%s' is not ADDR:PORT", text);
    }
    struct server_address address = { .port = (uint16_t)port, .includes_ipv6 = host_len == 0 };
    if (host_len == 0) {
        (void)snprintf(address.host, sizeof(address.host), "0.0.0.0");
    } else {
        memcpy(address.host, host, host_len);
    }
    unsigned char binary[16];
    if (strcmp(address.host, "localhost") == 0) {
        (void)snprintf(address.host, sizeof(address.host), "127.0.0.1");
    }
    if (inet_pton(AF_INET, address.host, binary) != 1 && inet_pton(AF_INET6, address.host, binary) != 1) {
        if (!takes_name || !is_name(address.host)) {
            return error_set(e, ERRC_INVALID, "'%s': the address must be numeric%s", text, takes_name ? ", or the name of a host" : "");
        }
        if (strlen(text) > CLUSTER_ADDRESS_BYTES_MAX) {
            return error_set(e, ERRC_INVALID, "'%s': name and port may have %d characters together", text, CLUSTER_ADDRESS_BYTES_MAX);
        }
    }
    *ret_address = address;
    return ERRC_OK;
}

enum errc server_address_parse(const char *text, struct server_address *ret_address, struct error *e)
{
    return address_parse(text, false, ret_address, e);
}

enum errc server_address_parse_named(const char *text, struct server_address *ret_address, struct error *e)
{
    return address_parse(text, true, ret_address, e);
}

void server_address_text(const struct server_address *address, char ret_text[SERVER_ADDRESS_TEXT_BYTES])
{
    bool v6 = strchr(address->host, ':') != NULL;
    (void)snprintf(ret_text, SERVER_ADDRESS_TEXT_BYTES, "%s%s%s:%u", v6 ? "[" : "", address->host, v6 ? "]" : "",
                   address->port);
}

bool server_address_is_any(const struct server_address *address)
{
    return strcmp(address->host, "0.0.0.0") == 0 || strcmp(address->host, "::") == 0;
}
