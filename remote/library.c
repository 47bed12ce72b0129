#include "remote/library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

static enum errc symbols_find(struct library *library, struct error *e)
{
    void *handle = dlopen(library->file, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) {
        return error_set(e, ERRC_UNSUPPORTED, "%s cannot be loaded: install the package %s where gateways run", library->file,
                         library->package);
    }
    for (const struct library_symbol *symbol = library->symbols; symbol->name != NULL; symbol++) {
        void *found = dlsym(handle, symbol->name);
        if (found == NULL) {
            return error_set(e, ERRC_UNSUPPORTED, "%s has no %s: it is too old", library->file, symbol->name);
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
