/*
 * timed_socket - socket calls that block the calling thread until a deadline, however often they are interrupted.
 *
 * Use these in place of SO_RCVTIMEO and SO_SNDTIMEO. With those options a call fails with EINTR even in a process without signal handlers:
 * after SIGSTOP and SIGCONT, and when io_uring has work for the thread. Repeating the call would start its time-out again.
 *
 * Deadlines are times of env_now_ns(). A socket that is ready is served even after the deadline. Thread: any that may block.
 */
#ifndef COMMON_IO_TIMED_SOCKET_H
#define COMMON_IO_TIMED_SOCKET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

uint64_t timed_socket_deadline_ns(unsigned from_now_ms);
/* Waits for `events` of poll(). Returns false if the deadline passes first. */
bool timed_socket_wait(int fd, short events, uint64_t deadline_ns);
/* Connects a TCP socket, which may be blocking or not. Returns 0 or an errno value, which is ETIMEDOUT at the deadline. */
int timed_socket_connect(int fd, const struct sockaddr *address, socklen_t address_len, uint64_t deadline_ns);
/* These two report as recv() and send() do, so they may move only some of the bytes. At the deadline they fail with EAGAIN. */
ssize_t timed_socket_receive(int fd, void *target, size_t capacity, uint64_t deadline_ns);
ssize_t timed_socket_send(int fd, const void *bytes, size_t len, uint64_t deadline_ns);

#endif
