#include "server/config/supervision.h"

#include "common/io/own_ports.h"
#include "common/messages/metadata_messages.h"
#include "server/config/machine_list.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_ATTEMPTS 100
#define READ_PAUSE_US 1000

static enum errc memory_map(int fd, struct supervision **ret_supervision, struct error *e)
{
    void *memory = mmap(NULL, sizeof(**ret_supervision), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (memory == MAP_FAILED) {
        return error_set_sys(e, errno, "cannot map shared memory");
    }
    *ret_supervision = memory;
    return ERRC_OK;
}

enum errc supervision_create(struct supervision **ret_supervision, int *ret_fd, struct error *e)
{
    const int fd = memfd_create("cairn-role", MFD_CLOEXEC);
    if (fd < 0) {
        return error_set_sys(e, errno, "cannot create shared memory");
    }
    const enum errc rc = ftruncate(fd, sizeof(**ret_supervision)) == 0 ? memory_map(fd, ret_supervision, e)
                                                                       : error_set_sys(e, errno, "cannot size shared memory");
    if (rc != ERRC_OK) {
        (void)close(fd);
        return rc;
    }
    *ret_fd = fd;
    return ERRC_OK;
}

void supervision_destroy(struct supervision *supervision)
{
    if (supervision != NULL) {
        (void)munmap(supervision, sizeof(*supervision));
    }
}

enum errc supervision_inherit(struct supervision **ret_supervision, struct error *e)
{
    const char *number = getenv(SUPERVISION_VARIABLE);
    *ret_supervision = NULL;
    if (number == NULL) {
        return ERRC_OK;
    }
    const int fd = (int)strtol(number, NULL, 10);
    struct stat info;
    if (fstat(fd, &info) != 0 || (size_t)info.st_size != sizeof(**ret_supervision)) {
        return error_set(e, ERRC_INVALID, "unset " SUPERVISION_VARIABLE ", which is for Cairn's own use");
    }
    (void)prctl(PR_SET_NAME, "cairn"); /* it was started as /proc/self/exe */
    const enum errc rc = memory_map(fd, ret_supervision, e);
    (void)close(fd);
    return rc;
}

static void dirs_apply(const struct supervision *supervision, struct server_options *options)
{
    options->dir_count = 0;
    if (options->is_witness || (supervision->command != SERVER_STORAGE_NODE && !supervision->converts_server)) {
        return;
    }
    options->from = supervision->converts_server ? supervision->dirs[0] : NULL;
    for (unsigned i = supervision->converts_server ? 1 : 0; i < supervision->dir_count; i++) {
        options->dirs[options->dir_count++] = supervision->dirs[i];
    }
}

static void own_port_add(const struct supervision *supervision, enum machine_port port)
{
    const struct server_address advertised = machine_address(supervision->machine_listed, port);
    struct server_address local = machine_address(supervision->machine_listen, port);
    if (server_address_is_any(&local)) {
        (void)snprintf(local.host, sizeof(local.host), "127.0.0.1"); /* "::" includes it */
    }
    char advertised_text[SERVER_ADDRESS_TEXT_BYTES], local_text[SERVER_ADDRESS_TEXT_BYTES];
    server_address_text(&advertised, advertised_text);
    server_address_text(&local, local_text);
    own_ports_add(advertised_text, local_text);
}

void supervision_apply(struct supervision *supervision, struct server_options *options)
{
    own_port_add(supervision, MACHINE_PORT_VOTER);
    own_port_add(supervision, MACHINE_PORT_STORAGE);
    options->supervision = supervision;
    options->command = supervision->command;
    options->name = supervision->name;
    options->zone = supervision->zone;
    options->rack = options->is_witness ? META_WITNESS_RACK : "";
    options->data = supervision->data[0] != '\0' ? supervision->data : NULL;
    options->token = supervision->token[0] != '\0' ? supervision->token : NULL;
    options->listen = supervision->listen;
    options->advertise = supervision->advertise;
    options->s3_listen = supervision->s3_listen;
    options->admin_listen = supervision->admin_listen;
    options->join_count = supervision->join_count;
    memcpy(options->join, supervision->join, sizeof(options->join));
    options->has_erasure = supervision->erasure_k > 0;
    options->erasure_k = supervision->erasure_k;
    options->erasure_m = supervision->erasure_m;
    options->master_key_file = options->old_master_key_file = options->recovery_file = NULL;
    dirs_apply(supervision, options);
    if (options->command != SERVER_GATEWAY) {
        options->admin_listen = supervision->voter_admin;
        options->minio.refuses_root = false; /* the supervisor signs with the root keys, on this loopback port */
        options->tls_cert = options->tls_key = NULL;
        options->traces_endpoint = options->trusted_proxies = options->client_address_header = NULL;
    }
}

void supervision_text_write(struct supervision_text *shared, const char *text)
{
    const size_t len = strnlen(text, SUPERVISION_TEXT_BYTES - 1);
    (void)atomic_fetch_add(&shared->version, 1);
    for (size_t i = 0; i < len; i++) {
        atomic_store(&shared->bytes[i], text[i]);
    }
    atomic_store(&shared->bytes[len], '\0');
    (void)atomic_fetch_add(&shared->version, 1);
}

void supervision_text_read(struct supervision_text *shared, char ret_text[SUPERVISION_TEXT_BYTES])
{
    for (unsigned attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
        const unsigned version = atomic_load(&shared->version);
        for (size_t i = 0; i < SUPERVISION_TEXT_BYTES; i++) {
            ret_text[i] = atomic_load(&shared->bytes[i]);
        }
        if (version % 2 == 0 && version == atomic_load(&shared->version)) {
            return;
        }
        (void)usleep(READ_PAUSE_US);
    }
    ret_text[0] = '\0';
}
