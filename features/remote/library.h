/*
 * library - a client library that is loaded when the first target needs it, and stays: a server without one does not pay for it.
 *
 *     #define FUNCTIONS(X) X(PQfinish) X(PQstatus)
 *     LIBRARY(FUNCTIONS, LIBRARY_POSTGRESQL, NULL);      then library_load(&library, e), and lib.PQfinish(conn)
 *
 * Thread: any.
 */
#ifndef FEATURES_REMOTE_LIBRARY_H
#define FEATURES_REMOTE_LIBRARY_H

#include "common/base/error.h"

#include <stddef.h>

enum library_kind { LIBRARY_AMQP, LIBRARY_KAFKA, LIBRARY_LDAP, LIBRARY_MQTT, LIBRARY_NATS, LIBRARY_POSTGRESQL, LIBRARY_KIND_COUNT };

struct library_symbol {
    const char *name; /* NULL: the end */
    void *pointer;    /* to the pointer that gets it */
};

struct library {
    enum library_kind kind;
    const struct library_symbol *symbols;
    void (*init)(void); /* once, after it is loaded; may be NULL */
    bool is_loaded;
};

#define LIBRARY_MEMBER(function) __typeof__(function) *function;
#define LIBRARY_SYMBOL(function) { #function, &lib.function },
#define LIBRARY(FUNCTIONS, kind, init)                                                                                                     \
    static struct {                                                                                                                        \
        FUNCTIONS(LIBRARY_MEMBER)                                                                                                          \
    } lib;                                                                                                                                 \
    static const struct library_symbol symbols[] = { FUNCTIONS(LIBRARY_SYMBOL){ NULL, NULL } };                                            \
    static struct library library = { kind, symbols, init, false }

/* The refusal of a feature that the build has left out. */
#define LIBRARY_LEFT_OUT(title, option) "this cairn was built without " title ": use the packages of 'make dist', or -DCAIRN_" option "=ON"

/* UNSUPPORTED: it is not installed. */
MUST_CHECK enum errc library_load(struct library *library, struct error *e);

const char *library_purpose(enum library_kind kind);
/* The name under which this machine has the library, which is loaded to find out. NULL if it is not installed. */
const char *library_installed_file(enum library_kind kind);

#endif
