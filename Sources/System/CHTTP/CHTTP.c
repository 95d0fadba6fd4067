#include "CHTTP.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/listener.h>

// An exchange is a libevent request. The struct is never defined.
#define REQUEST(exchange) ((struct evhttp_request *)(exchange))

struct apus_http_server {
    struct event_base *base;
    struct evhttp *http;
    struct event *wake_event;
    int wake_descriptor;
    atomic_bool is_stopping;
    uint16_t port;
    apus_http_handler handler;
    void *context;
};

static void handle(struct evhttp_request *request, void *argument) {
    apus_http_server *server = argument;
    server->handler(server->context, server, (apus_http_exchange *)request);
}

static void woken(evutil_socket_t descriptor, short what, void *argument) {
    (void)what;
    apus_http_server *server = argument;
    eventfd_t count;
    eventfd_read(descriptor, &count);
    server->handler(server->context, server, NULL);
    if (atomic_load(&server->is_stopping)) event_base_loopbreak(server->base);
}

static uint16_t port_of(int descriptor) {
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof address;
    if (getsockname(descriptor, (struct sockaddr *)&address, &size) != 0) return 0;
    return ntohs(
        address.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&address)->sin6_port
                                      : ((struct sockaddr_in *)&address)->sin_port);
}

static struct evhttp_bound_socket *bind_to(struct evhttp *http, const char *host, uint16_t port) {
    if (host) return evhttp_bind_socket_with_handle(http, host, port);
    // "::" accepts IPv6 and IPv4; fall back to "0.0.0.0" on machines without IPv6.
    struct evhttp_bound_socket *bound = evhttp_bind_socket_with_handle(http, "::", port);
    return bound ? bound : evhttp_bind_socket_with_handle(http, "0.0.0.0", port);
}

// The log files and the clients of the node need the other descriptors.
static long connections_max(void) {
    long share = sysconf(_SC_OPEN_MAX) / 32;
    return share < 16 ? 16 : share > 2048 ? 2048 : share;
}

static int count_descriptor(const struct event_base *base, const struct event *event, void *count) {
    (void)base;
    *(int *)count += event_get_fd(event) >= 0;
    return 0;
}

// libevent does not count connections, but it watches each of them.
static int is_full(struct event_base *base) {
    int count = 0;
    event_base_foreach_event(base, count_descriptor, &count);
    return count > connections_max();
}

static void resume_accepting(evutil_socket_t descriptor, short what, void *listener);

// Clients wait in the backlog meanwhile.
static void pause_accepting(struct evconnlistener *listener) {
    const struct timeval pause = {.tv_usec = 100000};
    if (event_base_once(evconnlistener_get_base(listener), -1, EV_TIMEOUT, resume_accepting, listener, &pause) == 0)
        evconnlistener_disable(listener);
}

static void resume_accepting(evutil_socket_t descriptor, short what, void *listener) {
    (void)descriptor;
    (void)what;
    evconnlistener_enable(listener);
    if (is_full(evconnlistener_get_base(listener))) pause_accepting(listener);
}

// Returns NULL, so that libevent creates the buffers of the connection.
static struct bufferevent *accepted(struct event_base *base, void *listener) {
    if (is_full(base)) pause_accepting(listener);
    return NULL;
}

// Without free file descriptors, the listener remains readable, and the thread would use a whole processor.
static void accept_failed(struct evconnlistener *listener, void *http) {
    (void)http;
    pause_accepting(listener);
}

apus_http_server *apus_http_create(
    const char *host, uint16_t port, apus_http_limits limits, apus_http_handler handler, void *context, int *error) {
    apus_http_server *server = calloc(1, sizeof *server);
    if (!server) {
        *error = ENOMEM;
        return NULL;
    }
    server->handler = handler;
    server->context = context;
    server->wake_descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (server->wake_descriptor < 0) goto failed;
    errno = ENOMEM;
    if (!(server->base = event_base_new())) goto failed;
    if (!(server->http = evhttp_new(server->base))) goto failed;
    server->wake_event = event_new(server->base, server->wake_descriptor, EV_READ | EV_PERSIST, woken, server);
    if (!server->wake_event || event_add(server->wake_event, NULL) != 0) goto failed;
    evhttp_set_max_headers_size(server->http, (ev_ssize_t)limits.header_bytes_max);
    evhttp_set_max_body_size(server->http, (ev_ssize_t)limits.body_bytes_max);
    evhttp_set_timeout(server->http, limits.idle_seconds_max);
    // libevent responds to all other methods with 501.
    evhttp_set_allowed_methods(
        server->http, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_POST | EVHTTP_REQ_PUT | EVHTTP_REQ_DELETE);
    evhttp_set_gencb(server->http, handle, server);
    struct evhttp_bound_socket *bound = bind_to(server->http, host, port);
    if (!bound) goto failed;
    evconnlistener_set_error_cb(evhttp_bound_socket_get_listener(bound), accept_failed);
    evhttp_set_bevcb(server->http, accepted, evhttp_bound_socket_get_listener(bound));
    server->port = port_of(evhttp_bound_socket_get_fd(bound));
    return server;
failed:
    *error = errno;
    apus_http_free(server);
    return NULL;
}

uint16_t apus_http_port(const apus_http_server *server) { return server->port; }

void apus_http_run(apus_http_server *server) {
    // A closed connection must not end the process, and the main thread handles signals.
    sigset_t signals;
    sigfillset(&signals);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    event_base_dispatch(server->base);
}

void apus_http_stop(apus_http_server *server) {
    atomic_store(&server->is_stopping, 1);
    apus_http_wake(server);
}

void apus_http_wake(apus_http_server *server) {
    uint64_t one = 1;
    // This fails only if the counter is at its maximum, and then the loop is already awake.
    ssize_t written = write(server->wake_descriptor, &one, sizeof one);
    (void)written;
}

void apus_http_free(apus_http_server *server) {
    if (server->wake_event) event_free(server->wake_event);
    if (server->http) evhttp_free(server->http);
    if (server->base) event_base_free(server->base);
    if (server->wake_descriptor >= 0) close(server->wake_descriptor);
    free(server);
}

apus_http_method apus_http_method_of(apus_http_exchange *exchange) {
    switch (evhttp_request_get_command(REQUEST(exchange))) {
    case EVHTTP_REQ_GET: return APUS_HTTP_GET;
    case EVHTTP_REQ_HEAD: return APUS_HTTP_HEAD;
    default: return APUS_HTTP_OTHER;
    }
}

const char *apus_http_path_of(apus_http_exchange *exchange) {
    const struct evhttp_uri *uri = evhttp_request_get_evhttp_uri(REQUEST(exchange));
    return uri ? evhttp_uri_get_path(uri) : NULL;
}

const char *apus_http_header_of(apus_http_exchange *exchange, const char *name) {
    return evhttp_find_header(evhttp_request_get_input_headers(REQUEST(exchange)), name);
}

void apus_http_add_header(apus_http_exchange *exchange, const char *name, const char *value) {
    evhttp_add_header(evhttp_request_get_output_headers(REQUEST(exchange)), name, value);
}

int apus_http_reply(
    apus_http_exchange *exchange, int status, const char *reason, const void *body, size_t body_bytes) {
    // libevent would also send the body in response to HEAD. Only its length is allowed.
    int is_head = evhttp_request_get_command(REQUEST(exchange)) == EVHTTP_REQ_HEAD;
    if (is_head) {
        char length[24];
        snprintf(length, sizeof length, "%zu", body_bytes);
        apus_http_add_header(exchange, "Content-Length", length);
    }
    struct evbuffer *buffer = evbuffer_new();
    if (!buffer || (!is_head && evbuffer_add(buffer, body, body_bytes) != 0)) {
        if (buffer) evbuffer_free(buffer);
        evhttp_send_error(REQUEST(exchange), HTTP_INTERNAL, NULL);
        return 0;
    }
    evhttp_send_reply(REQUEST(exchange), status, reason, buffer);
    evbuffer_free(buffer);
    return 1;
}
