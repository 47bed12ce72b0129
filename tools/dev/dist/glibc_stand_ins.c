/*
 * The two functions that the static libstdc++ and libgcc call and glibc 2.34 lacks. Only `make dist` links this file.
 * They are hidden, so libraries that are loaded later use those of the system.
 */
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

#define HIDDEN __attribute__((visibility("hidden")))

/* glibc 2.36, for std::random_device. Like the original, it ends the process if the kernel gives no randomness. */
HIDDEN uint32_t arc4random(void)
{
    uint32_t value = 0;
    while (getrandom(&value, sizeof(value), 0) != (ssize_t)sizeof(value)) {
        if (errno != EINTR) {
            abort();
        }
    }
    return value;
}

struct object_search {
    uintptr_t address;
    uintptr_t unwind_table;
};

static int object_visit(struct dl_phdr_info *object, size_t size, void *data)
{
    (void)size;
    struct object_search *search = data;
    bool holds_address = false;
    search->unwind_table = 0;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        const uintptr_t start = object->dlpi_addr + segment->p_vaddr;
        if (segment->p_type == PT_GNU_EH_FRAME) {
            search->unwind_table = start;
        }
        if (segment->p_type == PT_LOAD && search->address >= start && search->address - start < segment->p_memsz) {
            holds_address = true;
        }
    }
    return holds_address;
}

/* glibc 2.35, for unwinding C++ exceptions. On amd64 and arm64 libgcc reads only dlfo_eh_frame of the result. */
HIDDEN int _dl_find_object(void *address, struct dl_find_object *result)
{
    struct object_search search = { .address = (uintptr_t)address };
    if (dl_iterate_phdr(object_visit, &search) == 0) {
        return -1;
    }
    *result = (struct dl_find_object){ .dlfo_eh_frame = (void *)search.unwind_table };
    return 0;
}
