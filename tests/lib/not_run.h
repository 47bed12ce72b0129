/* not_run - ends a cmocka test that this user or kernel does not allow, and reports the reason. */
#ifndef TESTS_LIB_NOT_RUN_H
#define TESTS_LIB_NOT_RUN_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Does not return. tests/runner/ctest_cases.py reads the line; without it, a skipped test counts as a failure. */
static inline void not_run(const char *reason)
{
    print_message("[ NOT RUN  ] %s\n", reason);
    skip();
}

#endif
