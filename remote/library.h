/*
 * library - a client library that is loaded when the first target needs it, and stays: a server without one does not pay for it.
 *
 *     #define FUNCTIONS(X) X(PQfinish) X(PQstatus)
 *     LIBRARY(FUNCTIONS, "libpq.so.5", "libpq5", NULL);      then library_load(&library, e), and lib.PQfinish(conn)
 *
 * Thread: any.
 */
#ifndef REMOTE_LIBRARY_H
#define REMOTE_LIBRARY_H

#include "common/base/error.h"

#include <stddef.h>

struct library_symbol {
    const char *name; /* NULL: the end */
    void *pointer;    /* to the pointer that gets it */
};

struct library {
    const char *file, *package;
    const struct library_symbol *symbols;
    void (*init)(void); /* once, after it is loaded; may be NULL */
    bool is_loaded;
};

#define LIBRARY_QUOTED(words) #words
#define LIBRARY_TEXT(macro) LIBRARY_QUOTED(macro)
#define LIBRARY_MEMBER(function) __typeof__(function) *function;
#define LIBRARY_SYMBOL(function) { #function, &lib.function },
#define LIBRARY(FUNCTIONS, file, package, init)                                                     \
    static struct { FUNCTIONS(LIBRARY_MEMBER) } lib;                                                \
    static const struct library_symbol symbols[] = { FUNCTIONS(LIBRARY_SYMBOL) { NULL, NULL } };    \
    static struct library library = { file, package, symbols, init, false }

/* UNSUPPORTED: it is not installed. */
MUST_CHECK enum errc library_load(struct library *library, struct error *e);

#endif
