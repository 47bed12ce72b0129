#include "common/io/peer_memory.h"

#include "common/base/assert.h"
#include "common/base/buffer_arena.h"
#include "common/base/buffer_shared.h"
#include "common/base/list.h"
#include "common/base/mem.h"

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

struct peer_memory {
    struct list node;
    int descriptor; /* kept open, so that no other file gets its inode's number */
    dev_t device;
    ino_t inode;
    uint8_t *bytes;
    unsigned references;
};

static pthread_mutex_t mappings_lock = PTHREAD_MUTEX_INITIALIZER; /* guards the list and the references */
static struct list mappings = { &mappings, &mappings };

static struct peer_memory *mapping_find(const struct stat *file)
{
    list_for_each(node, &mappings)
    {
        struct peer_memory *memory = container_of(node, struct peer_memory, node);
        if (memory->device == file->st_dev && memory->inode == file->st_ino) {
            return memory;
        }
    }
    return NULL;
}

static struct peer_memory *mapping_add(int descriptor, const struct stat *file)
{
    uint8_t *bytes = buffer_arena_map(descriptor);
    if (bytes == NULL) {
        return NULL;
    }
    struct peer_memory *memory = mem_alloc(sizeof(*memory));
    *memory = (struct peer_memory){ .descriptor = descriptor, .device = file->st_dev, .inode = file->st_ino, .bytes = bytes };
    list_append(&mappings, &memory->node);
    return memory;
}

struct peer_memory *peer_memory_open(int descriptor)
{
    if (descriptor < 0) {
        return NULL;
    }
    struct stat file;
    struct peer_memory *memory = NULL;
    (void)pthread_mutex_lock(&mappings_lock);
    if (fstat(descriptor, &file) == 0) {
        memory = mapping_find(&file);
        if (memory == NULL) {
            memory = mapping_add(descriptor, &file);
        }
    }
    if (memory != NULL) {
        memory->references++;
    }
    (void)pthread_mutex_unlock(&mappings_lock);
    if (memory == NULL || memory->descriptor != descriptor) {
        (void)close(descriptor);
    }
    return memory;
}

void peer_memory_release(struct peer_memory *memory)
{
    if (memory == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&mappings_lock);
    const bool was_last = --memory->references == 0;
    if (was_last) {
        list_remove(&memory->node);
    }
    (void)pthread_mutex_unlock(&mappings_lock);
    if (was_last) {
        buffer_arena_unmap(memory->bytes);
        (void)close(memory->descriptor);
        mem_free(memory);
    }
}

bool peer_memory_has(const struct peer_memory *memory, uint64_t offset, size_t bytes)
{
    return memory != NULL && offset <= BUFFER_ARENA_BYTES && bytes <= BUFFER_ARENA_BYTES - offset;
}

struct buffer *peer_memory_view(const struct peer_memory *memory, uint64_t offset, size_t bytes)
{
    ASSERT(peer_memory_has(memory, offset, bytes));
    return buffer_new_view(memory->bytes + offset, bytes);
}
