// Answers every request with a constant. See README.md.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { EVENTS_MAX = 512 };

static void watch(int epoll, int descriptor) {
    epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &(struct epoll_event){.events = EPOLLIN, .data.fd = descriptor});
}

// The clients send one small request at a time, so each read returns exactly one.
static void answer(int connection) {
    // A response to Heartbeat version 1 without an error.
    static const char response[14] = {0, 0, 0, 10};
    char request[4096];
    if (recv(connection, request, sizeof request, 0) <= 0 || send(connection, response, sizeof response, MSG_NOSIGNAL) < 0) {
        close(connection);
    }
}

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), epoll = epoll_create1(0);
    if (setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) ||
        bind(listener, (struct sockaddr *)&address, length) || listen(listener, SOMAXCONN) ||
        getsockname(listener, (struct sockaddr *)&address, &length)) {
        perror("cannot listen");
        return 1;
    }
    printf("%d\n", ntohs(address.sin_port));
    fflush(stdout);
    watch(epoll, listener);
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait(epoll, events, EVENTS_MAX, -1);
        for (int index = 0; index < count; index++) {
            if (events[index].data.fd == listener) {
                watch(epoll, accept(listener, NULL, NULL));
            } else {
                answer(events[index].data.fd);
            }
        }
    }
}
