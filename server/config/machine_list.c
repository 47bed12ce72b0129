#include "server/config/machine_list.h"

#include "common/base/mem.h"
#include "server/config/dir_pattern.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PORT_DISTANCE  10000 /* the ports next to that of S3 are often chosen for the console */
#define USUAL_S3_PORT  9000
#define HOST_BYTES_MAX (CLUSTER_ADDRESS_BYTES_MAX - (int)sizeof(":65535") + 1)

struct server_address machine_address(struct server_address s3, enum machine_port port)
{
    const bool fits_above = s3.port + PORT_DISTANCE + MACHINE_PORT_VOTER_ADMIN <= UINT16_MAX;
    s3.port = (uint16_t)(s3.port + (fits_above ? PORT_DISTANCE : -PORT_DISTANCE) + (int)port);
    return s3;
}

bool machine_host_is_loopback(const char *host)
{
    return strcmp(host, "::1") == 0 || (strncmp(host, "127.", 4) == 0 && host[strspn(host, "0123456789.")] == '\0');
}

static enum errc address_parse(const struct machine_list *list, const char *text, struct server_address *ret, struct error *e)
{
    const char *colon = strrchr(text, ':');
    const bool has_port = colon != NULL && strchr(colon, ']') == NULL;
    const bool lacks_brackets = text[0] != '[' && colon != strchr(text, ':');
    char *whole = has_port ? mem_strdup(text) : mem_format("%s:%u", text, list->default_port);
    for (char *at = whole; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    const bool is_valid = !lacks_brackets && server_address_parse_named(whole, ret, NULL) == ERRC_OK && !server_address_is_any(ret) &&
                          strlen(ret->host) <= HOST_BYTES_MAX;
    mem_free(whole);
    if (!is_valid) {
        return error_set(
            e, ERRC_INVALID,
            "'%.90s' is not HOST or HOST:PORT, with a host name of at most %d characters, an IPv4 address, or an IPv6 address in brackets",
            text, HOST_BYTES_MAX);
    }
    if (ret->port == 0 || ret->port == UINT16_MAX) {
        return error_set(e, ERRC_INVALID, "'%s' needs a fixed S3 port from 1 to 65534, because its other ports follow from it", text);
    }
    return ERRC_OK;
}

/* Finds or adds the machine. NULL: *e is set. */
static struct listed_machine *machine_get(struct machine_list *list, const char *text, struct error *e)
{
    struct server_address address = { .port = 0 };
    if (address_parse(list, text, &address, e) != ERRC_OK) {
        return NULL;
    }
    for (unsigned i = 0; i < list->count; i++) {
        if (list->machines[i].s3.port == address.port && strcmp(list->machines[i].s3.host, address.host) == 0) {
            return &list->machines[i];
        }
    }
    if (list->count == MACHINES_MAX) {
        (void)error_set(e, ERRC_INVALID, "there are more than %d machines: see docs/reference/separate-roles.md", MACHINES_MAX);
        return NULL;
    }
    list->machines[list->count].s3 = address;
    return &list->machines[list->count++];
}

static enum errc name_add(struct machine_list *list, const char *name, struct error *e)
{
    const unsigned count_before = list->count;
    if (machine_get(list, name, e) == NULL) {
        return ERRC_INVALID;
    }
    return list->count > count_before ? ERRC_OK : error_set(e, ERRC_INVALID, "'%s' is given twice: list each machine once", name);
}

static enum errc dir_add(struct listed_machine *machine, const char *dir, struct error *e)
{
    for (unsigned i = 0; i < machine->dir_count; i++) {
        if (strcmp(machine->dirs[i], dir) == 0) {
            return error_set(e, ERRC_INVALID, "'%s' of %s is given twice: list each directory once", dir, machine->s3.host);
        }
    }
    if (machine->dir_count == SERVER_ALL_DIRS_MAX) {
        return error_set(e, ERRC_INVALID, "%s has more than %d directories", machine->s3.host, SERVER_ALL_DIRS_MAX);
    }
    machine->dirs[machine->dir_count++] = mem_strdup(dir);
    return ERRC_OK;
}

static enum errc dirs_add(struct machine_list *list, const char *name, const char *pattern, struct error *e)
{
    struct listed_machine *machine = machine_get(list, name, e);
    if (machine == NULL) {
        return ERRC_INVALID;
    }
    char *dirs[SERVER_ALL_DIRS_MAX];
    unsigned count = 0;
    enum errc rc = dir_pattern_expand(pattern, SERVER_ALL_DIRS_MAX, dirs, &count, e);
    for (unsigned i = 0; i < count && rc == ERRC_OK; i++) {
        rc = dir_add(machine, dirs[i], e);
    }
    dir_pattern_free(dirs, count);
    return rc;
}

/* dirs NULL: the hosts come from --cluster. */
static enum errc hosts_add(struct machine_list *list, const char *hosts, size_t len, const char *dirs, struct error *e)
{
    char *pattern = mem_strndup(hosts, len);
    char *names[MACHINES_MAX + 1];
    unsigned count = 0;
    enum errc rc = dir_pattern_expand(pattern, MACHINES_MAX + 1, names, &count, e);
    for (unsigned i = 0; i < count && rc == ERRC_OK; i++) {
        rc = dirs != NULL ? dirs_add(list, names[i], dirs, e) : name_add(list, names[i], e);
    }
    dir_pattern_free(names, count);
    mem_free(pattern);
    return rc;
}

enum errc machine_list_add_names(struct machine_list *list, const char *names, struct error *e)
{
    for (const char *at = names;; at++) {
        at += strspn(at, " ");
        const size_t len = strcspn(at, ",");
        const enum errc rc = hosts_add(list, at, len, NULL, e);
        at += len;
        if (rc != ERRC_OK || *at == '\0') {
            return rc;
        }
    }
}

enum errc machine_list_add_url(struct machine_list *list, const char *url, struct error *e)
{
    const bool is_https = strncmp(url, "https://", strlen("https://")) == 0;
    const char *host = is_https || strncmp(url, "http://", strlen("http://")) == 0 ? strstr(url, "//") + 2 : "";
    const char *path = strchr(host, '/');
    if (path == NULL || path[1] == '\0') {
        return error_set(e, ERRC_INVALID, "'%s' is not http(s)://HOST[:PORT]/PATH: if one directory is a URL, all must be", url);
    }
    list->has_https = list->has_https || is_https;
    return hosts_add(list, host, (size_t)(path - host), path, e);
}

static int by_address(const void *left, const void *right)
{
    const struct listed_machine *a = left, *b = right;
    const int order = strcmp(a->s3.host, b->s3.host);
    return order != 0 ? order : a->s3.port - b->s3.port;
}

/* The port is part of the name only where it may be needed to tell machines apart. */
static void machine_name(const struct machine_list *list, struct listed_machine *machine)
{
    bool shares_host = machine_host_is_loopback(machine->s3.host);
    for (const struct listed_machine *other = list->machines; other < list->machines + list->count; other++) {
        shares_host = shares_host || (other != machine && strcmp(other->s3.host, machine->s3.host) == 0);
    }
    char suffix[sizeof("-65535")] = "";
    if (shares_host && machine->s3.port != USUAL_S3_PORT) {
        (void)snprintf(suffix, sizeof(suffix), "-%u", machine->s3.port);
    }
    const struct server_address address = machine->s3;
    (void)snprintf(machine->name, sizeof(machine->name), "%.*s%s", HOST_BYTES_MAX, address.host, suffix);
    for (char *colon = strchr(machine->name, ':'); colon != NULL; colon = strchr(colon, ':')) {
        *colon = '_'; /* NODE:PATH names a disk */
    }
}

enum errc machine_list_finish(struct machine_list *list, struct error *e)
{
    qsort(list->machines, list->count, sizeof(list->machines[0]), by_address);
    for (unsigned i = 0; i < list->count; i++) {
        machine_name(list, &list->machines[i]);
        for (unsigned other = 0; other < i; other++) {
            if (strcmp(list->machines[other].name, list->machines[i].name) == 0) {
                return error_set(e, ERRC_INVALID, "two machines would have the same name, %s: choose another port", list->machines[i].name);
            }
        }
    }
    for (unsigned i = 1; i < list->count; i++) {
        const struct server_address *lower = &list->machines[i - 1].s3, *upper = &list->machines[i].s3;
        if (strcmp(lower->host, upper->host) == 0 && upper->port - lower->port <= MACHINE_PORT_VOTER_ADMIN) {
            return error_set(e, ERRC_INVALID, "the ports %u and %u of %s are too close: choose ports that are at least %d apart",
                             lower->port, upper->port, lower->host, MACHINE_PORT_VOTER_ADMIN + 1);
        }
    }
    return ERRC_OK;
}

char *machine_list_text(const struct machine_list *list)
{
    struct enc text = ENC_INIT;
    for (unsigned i = 0; i < list->count; i++) {
        char address[SERVER_ADDRESS_TEXT_BYTES];
        server_address_text(&list->machines[i].s3, address);
        enc_format(&text, "%s%s", i > 0 ? "," : "", address);
    }
    enc_u8(&text, 0);
    return (char *)text.data;
}

void machine_list_destroy(struct machine_list *list)
{
    for (unsigned i = 0; list != NULL && i < list->count; i++) {
        dir_pattern_free(list->machines[i].dirs, list->machines[i].dir_count);
    }
    mem_free(list);
}
