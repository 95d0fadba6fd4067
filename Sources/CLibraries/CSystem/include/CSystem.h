#ifndef APUS_CSYSTEM_H
#define APUS_CSYSTEM_H

#include <stddef.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>

// MARK: Errors

/// The error message for `number`; returns `text` or a constant.
const char *apus_error_text(int number, char *text, size_t capacity);

// MARK: Processor

/// Starts to load memory into the processor's cache. The address need not be valid.
static inline void apus_prefetch(uintptr_t address) { __builtin_prefetch((const void *)address); }

// MARK: Time

int64_t apus_monotonic_nanoseconds(void);

// MARK: Descriptors

int apus_close(int descriptor);

int apus_eventfd(void);

int apus_eventfd_signal(int descriptor);

// MARK: epoll

extern const uint32_t apus_epoll_in;
extern const uint32_t apus_epoll_out;
extern const uint32_t apus_epoll_peer_closed;
extern const uint32_t apus_epoll_error;
extern const uint32_t apus_epoll_hang_up;
extern const uint32_t apus_epoll_edge;

int apus_epoll_create(void);

int apus_epoll_control(int epoll, int operation, int descriptor, uint32_t events, uint64_t token);

/// Waits at most `nanoseconds`, or forever if it is -1. Returns 0 events after EINTR.
int apus_epoll_wait(int epoll, struct epoll_event *events, int count, int64_t nanoseconds);

uint64_t apus_epoll_token(const struct epoll_event *event);

uint32_t apus_epoll_events(const struct epoll_event *event);

// MARK: Threads and signals

uintptr_t apus_thread_current(void);

/// Between these calls, the calling thread must not sleep. They can be nested.
void apus_no_sleep_begin(void);
void apus_no_sleep_end(void);

/// Whether the calling thread has no mark.
int apus_may_sleep(void);

/// Precedes each file call. Counts the call and returns 0 if the calling thread must not sleep; otherwise returns 1.
int apus_check_file_call(void);

uint64_t apus_forbidden_file_call_count(void);

/// The number of processors that the calling thread may use.
int apus_processor_count(void);

/// Gives the calling thread a tenth of the share of other threads, and keeps it from interrupting them.
void apus_thread_background(void);

void apus_thread_name(const char *name);

/// Blocks the signals in the calling thread and in threads that it starts later.
int apus_signal_block(const int *signals, int count);

void apus_signal_ignore(int number);

int apus_signalfd(const int *signals, int count);

/// The number of the next pending signal.
int apus_signalfd_read(int descriptor);

// MARK: Processes

/// Starts a program in its own session and appends its output to `log`. The program gets SIGKILL when the calling
/// thread ends, and therefore also when this process ends. Returns the pid or -errno.
int apus_spawn_bound(
    const char *program, char *const *arguments, char *const *environment, const char *log);

/// Raises the soft limit of open descriptors to the hard limit and returns the new limit.
long apus_raise_descriptor_limit(void);

/// From now on blocks of 1 MiB and more go back to the system when they are freed, and each thread's part of the heap
/// keeps 2 MiB at most at its end.
void apus_return_freed_memory(void);

/// Returns all free pages of the heap to the system, also those between blocks in use. Threads that allocate meanwhile may
/// wait for some milliseconds.
void apus_trim_heap(void);

// MARK: Sockets

int apus_socket_stream(int family);

int apus_bind(int descriptor, const void *address, socklen_t length);

int apus_listen(int descriptor, int backlog);

/// The accepted socket is non-blocking and is closed on exec.
int apus_accept(int descriptor, struct sockaddr_storage *address, socklen_t *length);

int apus_connect(int descriptor, const void *address, socklen_t length);

int apus_local_address(int descriptor, struct sockaddr_storage *address, socklen_t *length);

int apus_option(int descriptor, int level, int name, int value);

int apus_reuse_address(int descriptor);

int apus_keep_alive(int descriptor);

int apus_no_delay(int descriptor);

int apus_quick_ack(int descriptor);

int apus_ipv6_only(int descriptor, int value);

int apus_send_buffer(int descriptor, int bytes);

int apus_receive_buffer(int descriptor, int bytes);

/// Reports a socket as readable only after this many bytes have arrived (SO_RCVLOWAT), and always at the end and for
/// errors.
int apus_receive_low_water(int descriptor, int bytes);

/// Makes close send a reset and discard unsent data.
int apus_linger_none(int descriptor);

/// The value of SO_ERROR as -errno; 0 if there is no error.
int apus_socket_error(int descriptor);

/// The number of bytes that can be read now.
int apus_bytes_readable(int descriptor);

long apus_receive(int descriptor, void *bytes, size_t count);

long apus_send(int descriptor, const void *bytes, size_t count);

/// Sends all pieces with one call. `more` says that more data follows immediately.
long apus_send_pieces(int descriptor, struct iovec *pieces, size_t count, int more);

// MARK: Files

long apus_sendfile(int socket, int file, int64_t offset, size_t count);

// MARK: Addresses

/// Parses `text` as an IPv4 or IPv6 address. Returns the length of the address, or 0 if it is invalid.
socklen_t apus_address_parse(const char *text, uint16_t port, struct sockaddr_storage *address);

uint16_t apus_address_port(const struct sockaddr_storage *address);

/// Writes the numeric host. IPv4 addresses that are mapped to IPv6 are written as IPv4. `text` has INET6_ADDRSTRLEN
/// bytes.
int apus_address_host(const struct sockaddr_storage *address, char *text);

/// Resolves `host` to at most `capacity` stream addresses, which may block. Returns their number or a negative EAI
/// code.
int apus_address_resolve(
    const char *host, uint16_t port, struct sockaddr_storage *addresses, socklen_t *lengths, int capacity);

#endif
