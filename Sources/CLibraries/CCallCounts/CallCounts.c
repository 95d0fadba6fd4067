// Counts the allocations of a process, and the system calls that it makes through functions of the C library.
#define _GNU_SOURCE
#include "CCallCounts.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define SYSTEM_CALLS(X)                                                                                                \
    X(epoll_wait) X(epoll_pwait) X(epoll_pwait2) X(epoll_ctl) X(poll) X(ppoll) X(timerfd_settime)                      \
    X(recv) X(recvfrom) X(recvmsg) X(recvmmsg) X(send) X(sendto) X(sendmsg) X(sendmmsg) X(sendfile) X(splice)          \
    X(accept4) X(connect) X(socket) X(shutdown) X(getsockopt) X(setsockopt) X(ioctl) X(fcntl)                          \
    X(read) X(readv) X(pread) X(preadv) X(preadv2) X(write) X(writev) X(pwrite) X(pwritev) X(pwritev2) X(lseek)        \
    X(fsync) X(fdatasync) X(sync_file_range) X(posix_fadvise) X(readahead) X(fallocate) X(posix_fallocate)             \
    X(open) X(openat) X(close) X(ftruncate) X(futimens) X(rename) X(unlink) X(mkdir)                                   \
    X(stat) X(lstat) X(fstat) X(fstatat) X(statx) X(statvfs) X(fstatfs)                                                \
    X(mmap) X(munmap) X(mremap) X(mprotect) X(madvise) X(mincore) X(msync)                                             \
    X(getpid) X(getrandom) X(sched_yield) X(nanosleep) X(syscall)

#define INDEX(name) index_##name,
enum { index_allocations, index_allocated_bytes, SYSTEM_CALLS(INDEX) };

#define ENTRY(name) {#name, 0},
static struct call_count first_counts[] = {ENTRY(allocations) ENTRY(allocated_bytes) SYSTEM_CALLS(ENTRY)};

/// The mapped file, once `start` has created it.
static struct call_count *counts = first_counts;

static void add(int index, uint64_t amount) { __atomic_fetch_add(&counts[index].count, amount, __ATOMIC_RELAXED); }

// All arguments of these functions are integers or pointers, which Linux passes alike on x86-64 and Arm, also to a
// function with variable arguments. So one signature serves them all, with the seven arguments of `syscall`.
typedef long any_function(long, long, long, long, long, long, long);

// Defines the symbol `name` under another name in C, where the headers have declared its real type.
#define INTERCEPT(name, counting)                                                                                      \
    any_function counted_##name __asm__(#name);                                                                        \
    long counted_##name(long a, long b, long c, long d, long e, long f, long g) {                                      \
        static any_function *_Atomic next;                                                                             \
        if (next == NULL) next = (any_function *)dlsym(RTLD_NEXT, #name);                                              \
        counting;                                                                                                      \
        return next(a, b, c, d, e, f, g);                                                                              \
    }

#define SYSTEM_CALL(name) INTERCEPT(name, add(index_##name, 1))
SYSTEM_CALLS(SYSTEM_CALL)

// Since glibc 2.34, `dlsym` allocates nothing when it succeeds, so it does not call these in turn.
#define ALLOCATION(name, size) INTERCEPT(name, add(index_allocations, 1); add(index_allocated_bytes, size))
ALLOCATION(malloc, a)
ALLOCATION(calloc, a * b)
ALLOCATION(realloc, b)
ALLOCATION(aligned_alloc, b)
ALLOCATION(memalign, b)
ALLOCATION(posix_memalign, c)

__attribute__((constructor)) static void start(void) {
    const char *directory = getenv(APUS_CALL_COUNTS);
    if (directory == NULL) return;
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%d", directory, getpid());
    int file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    void *mapped = MAP_FAILED;
    if (file >= 0 && write(file, first_counts, sizeof first_counts) == sizeof first_counts) {
        mapped = mmap(NULL, sizeof first_counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    }
    if (mapped == MAP_FAILED) {
        fprintf(stderr, "cannot create %s: %m; " APUS_CALL_COUNTS " must name a writable directory\n", path);
        exit(1);
    }
    close(file);
    counts = mapped;
}
