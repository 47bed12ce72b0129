#include "common/io/address_race.h"

#include "common/base/assert.h"
#include "common/base/env.h"
#include "common/base/mem.h"
#include "common/io/local_socket.h"
#include "common/io/timed_socket.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define TURN_MS      100u /* the least that RFC 8305 recommends; each connection pays it while a preferred address is silent */
#define ALL_TURNS_MS 1000u

struct attempt {
    struct sockaddr_storage address;
    socklen_t address_len;
    int fd; /* -1: it is not running */
};

struct address_race {
    bool allows_local;
    int epoll_fd; /* watches the running attempts */
    int problem;  /* the errno value to report; 0: nothing has failed */
    uint64_t due_ns;
    unsigned count, begun_count, running_count;
    struct attempt attempts[];
};

static void family_add(struct address_race *race, const struct addrinfo *found, bool wants_ipv4)
{
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        if ((at->ai_family == AF_INET) == wants_ipv4) {
            struct attempt *attempt = &race->attempts[race->count++];
            memcpy(&attempt->address, at->ai_addr, at->ai_addrlen);
            attempt->address_len = at->ai_addrlen;
            attempt->fd = -1;
        }
    }
}

struct address_race *address_race_create(const struct addrinfo *found, bool allows_local)
{
    size_t count = 0;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        count++;
    }
    ASSERT(count > 0);
    struct address_race *race = mem_zalloc(sizeof(*race) + count * sizeof(race->attempts[0]));
    race->allows_local = allows_local;
    race->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (race->epoll_fd < 0) {
        race->problem = errno; /* it has no attempts, and so is lost */
        return race;
    }
    family_add(race, found, true);
    family_add(race, found, false);
    return race;
}

void address_race_destroy(struct address_race *race)
{
    for (unsigned i = 0; i < race->begun_count; i++) {
        if (race->attempts[i].fd >= 0) {
            (void)close(race->attempts[i].fd);
        }
    }
    if (race->epoll_fd >= 0) {
        (void)close(race->epoll_fd);
    }
    mem_free(race);
}

/* A refusal shows that the machine was reached, which says more than any other failure. */
static void failure_note(struct address_race *race, int problem)
{
    if (race->problem == 0 || problem == ECONNREFUSED) {
        race->problem = problem;
    }
    race->due_ns = 0;
}

static void attempt_begin(struct address_race *race, struct attempt *attempt)
{
    const unsigned share_ms = ALL_TURNS_MS / race->count;
    struct epoll_event event = { .events = EPOLLOUT, .data.ptr = attempt };
    const int fd = socket(attempt->address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        failure_note(race, errno);
        return;
    }
    if ((connect(fd, (const struct sockaddr *)&attempt->address, attempt->address_len) != 0 && errno != EINPROGRESS) ||
        epoll_ctl(race->epoll_fd, EPOLL_CTL_ADD, fd, &event) != 0) {
        failure_note(race, errno);
        (void)close(fd);
        return;
    }
    attempt->fd = fd;
    race->running_count++;
    race->due_ns = timed_socket_deadline_ns(share_ms < TURN_MS ? share_ms : TURN_MS);
}

/* Takes the results of the attempts that have ended, up to the first success. */
static bool winner_find(struct address_race *race, struct race_winner *ret_winner)
{
    struct epoll_event event;
    while (race->running_count > 0 && TEMP_FAILURE_RETRY(epoll_wait(race->epoll_fd, &event, 1, 0)) == 1) {
        struct attempt *attempt = event.data.ptr;
        const int fd = attempt->fd;
        int problem = 0;
        attempt->fd = -1;
        race->running_count--;
        (void)epoll_ctl(race->epoll_fd, EPOLL_CTL_DEL, fd, NULL); /* closing is not enough while a forked child has a copy */
        if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &problem, &(socklen_t){ sizeof(problem) }) != 0) {
            problem = errno;
        }
        if (problem == 0) {
            *ret_winner = (struct race_winner){ .fd = fd, .address = attempt->address };
            return true;
        }
        failure_note(race, problem);
        (void)close(fd);
    }
    return false;
}

int address_race_step(struct address_race *race, struct race_winner *ret_winner)
{
    while (!winner_find(race, ret_winner)) {
        if (address_race_due_ns(race) > env_now_ns(env_real())) {
            return race->running_count > 0 ? EINPROGRESS : race->problem;
        }
        struct attempt *attempt = &race->attempts[race->begun_count++];
        const int local_fd = race->allows_local ? local_socket_connect((const struct sockaddr *)&attempt->address) : -1;
        if (local_fd >= 0) {
            *ret_winner = (struct race_winner){ .fd = local_fd, .address = attempt->address, .is_local = true };
            return 0;
        }
        attempt_begin(race, attempt);
    }
    return 0;
}

int address_race_fd(const struct address_race *race)
{
    return race->epoll_fd;
}

uint64_t address_race_due_ns(const struct address_race *race)
{
    return race->begun_count < race->count ? race->due_ns : UINT64_MAX;
}

int address_race_run(const struct addrinfo *found, uint64_t deadline_ns, int *ret_fd)
{
    struct address_race *race = address_race_create(found, false);
    struct race_winner winner = { .fd = -1 };
    int problem = address_race_step(race, &winner);
    while (problem == EINPROGRESS && env_now_ns(env_real()) < deadline_ns) {
        const uint64_t due_ns = address_race_due_ns(race);
        (void)timed_socket_wait(race->epoll_fd, POLLIN, due_ns < deadline_ns ? due_ns : deadline_ns);
        problem = address_race_step(race, &winner);
    }
    if (problem == EINPROGRESS) {
        problem = race->problem == ECONNREFUSED ? ECONNREFUSED : ETIMEDOUT;
    }
    address_race_destroy(race);
    *ret_fd = winner.fd;
    return problem;
}
