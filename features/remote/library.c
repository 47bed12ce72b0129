#include "features/remote/library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

#define FILES_MAX 10
#ifndef CAIRN_NATS_FILE /* the version whose headers this build used, which may be newer than those below */
#define CAIRN_NATS_FILE NULL
#endif

/* Distributions name a library by its version. What Cairn calls is the same in all versions that are listed. */
static const struct {
    const char *purpose;
    const char *packages;
    const char *files[FILES_MAX];
} kinds[LIBRARY_KIND_COUNT] = {
    [LIBRARY_AMQP] = { "AMQP", "librabbitmq4 (RPM: librabbitmq)", { "librabbitmq.so.4" } },
    [LIBRARY_KAFKA] = { "Kafka", "librdkafka1 (RPM: librdkafka)", { "librdkafka.so.1" } },
    [LIBRARY_LDAP] = { "LDAP", "libldap2 or libldap-2.5-0 (RPM: openldap)", { "libldap.so.2", "libldap-2.5.so.0", "libldap_r-2.4.so.2" } },
    [LIBRARY_MQTT] = { "MQTT", "libmosquitto1 (RPM: mosquitto)", { "libmosquitto.so.1" } },
    [LIBRARY_NATS] = { "NATS",
                       "of libnats 3.4 to 3.11, such as libnats3.10,",
                       { "libnats.so.3.11", "libnats.so.3.10", "libnats.so.3.9", "libnats.so.3.8", "libnats.so.3.7", "libnats.so.3.6",
                         "libnats.so.3.5", "libnats.so.3.4", CAIRN_NATS_FILE } },
    [LIBRARY_POSTGRESQL] = { "PostgreSQL", "libpq5 (RPM: libpq)", { "libpq.so.5" } },
};

static void *file_open(enum library_kind kind, const char **ret_file)
{
    for (size_t i = 0; i < FILES_MAX && kinds[kind].files[i] != NULL; i++) {
        void *handle = dlopen(kinds[kind].files[i], RTLD_NOW | RTLD_LOCAL);
        if (handle != NULL) {
            *ret_file = kinds[kind].files[i];
            return handle;
        }
    }
    return NULL;
}

const char *library_purpose(enum library_kind kind)
{
    return kinds[kind].purpose;
}

const char *library_installed_file(enum library_kind kind)
{
    const char *file = NULL;
    (void)file_open(kind, &file);
    return file;
}

static enum errc symbols_find(struct library *library, struct error *e)
{
    const char *file = NULL;
    void *handle = file_open(library->kind, &file);
    if (handle == NULL) {
        return error_set(e, ERRC_UNSUPPORTED, "the library for %s cannot be loaded: install the package %s where gateways run",
                         kinds[library->kind].purpose, kinds[library->kind].packages);
    }
    for (const struct library_symbol *symbol = library->symbols; symbol->name != NULL; symbol++) {
        void *found = dlsym(handle, symbol->name);
        if (found == NULL) {
            return error_set(e, ERRC_UNSUPPORTED, "%s has no %s: it is too old", file, symbol->name);
        }
        memcpy(symbol->pointer, &found, sizeof(found));
    }
    if (library->init != NULL) {
        library->init();
    }
    library->is_loaded = true;
    return ERRC_OK;
}

enum errc library_load(struct library *library, struct error *e)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    (void)pthread_mutex_lock(&lock); /* of the default kind: never fails */
    enum errc rc = library->is_loaded ? ERRC_OK : symbols_find(library, e);
    (void)pthread_mutex_unlock(&lock);
    return rc;
}
