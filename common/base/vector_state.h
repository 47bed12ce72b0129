/*
 * vector_state - cleans up after ISA-L, which returns without clearing the upper halves of the vector registers.
 *
 * Until they are cleared, Intel's processors make every SSE instruction of the thread wait for the previous value of its target register.
 */
#ifndef COMMON_BASE_VECTOR_STATE_H
#define COMMON_BASE_VECTOR_STATE_H

/* Does nothing in a build for AVX, whose code may keep values in those halves and has no SSE instructions. */
static inline void vector_state_clear(void)
{
#if defined(__x86_64__) && !defined(__AVX__)
    if (__builtin_cpu_supports("avx")) {
        __asm__ volatile("vzeroupper");
    }
#endif
}

#endif
