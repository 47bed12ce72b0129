/* interrupter - makes the blocking calls of one thread fail with EINTR, by a signal every millisecond whose handler lacks SA_RESTART. */
#ifndef TESTS_LIB_INTERRUPTER_H
#define TESTS_LIB_INTERRUPTER_H

#include <stdbool.h>

/* Interrupts the calling thread. Only one interrupter can run at a time. */
void interrupter_start(void);
/* Returns false if the signals had ended by themselves, which they do after 20 s so that a wait that always starts again can end. */
bool interrupter_stop(void);
/* For a mock on another thread: returns once the interrupted thread has handled several more signals. */
void interrupter_wait(void);

#endif
