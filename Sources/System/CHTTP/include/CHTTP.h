#ifndef APUS_CHTTP_H
#define APUS_CHTTP_H

#include <stddef.h>
#include <stdint.h>

typedef struct apus_http_server apus_http_server;
typedef struct apus_http_exchange apus_http_exchange;

typedef enum {
    APUS_HTTP_GET = 0,
    APUS_HTTP_HEAD = 1,
    APUS_HTTP_OTHER = 2,
} apus_http_method;

typedef struct {
    // Maximum size of the request line and headers, and of the body.
    size_t header_bytes_max;
    size_t body_bytes_max;
    // Idle connections are closed after this time.
    int idle_seconds_max;
} apus_http_limits;

// Handles an exchange. Must call `apus_http_reply` exactly once for it, in this call or in a later one. `exchange` is
// NULL in a call that `apus_http_wake` has caused.
typedef void (*apus_http_handler)(void *context, apus_http_server *server, apus_http_exchange *exchange);

// Creates a server that listens on `host` (an address; NULL for all interfaces) and `port` (0 for a free port). On
// failure, returns NULL and sets `error` to an errno.
apus_http_server *apus_http_create(
    const char *host, uint16_t port, apus_http_limits limits, apus_http_handler handler, void *context, int *error);

// The port of the server.
uint16_t apus_http_port(const apus_http_server *server);

// Handles requests on the calling thread until the server is stopped.
void apus_http_run(apus_http_server *server);

// Makes the server's thread call the handler without an exchange. Any thread may call it.
void apus_http_wake(apus_http_server *server);

// Makes `apus_http_run` return. Any thread may call it.
void apus_http_stop(apus_http_server *server);

// Closes the listener and all connections. `apus_http_run` must have returned.
void apus_http_free(apus_http_server *server);

apus_http_method apus_http_method_of(apus_http_exchange *exchange);

// The path without its query, not percent-decoded; valid until the reply. NULL if the request has no path.
const char *apus_http_path_of(apus_http_exchange *exchange);

// The value of a request header; valid until the reply. NULL if the header is missing.
const char *apus_http_header_of(apus_http_exchange *exchange, const char *name);

// Adds a header to the response.
void apus_http_add_header(apus_http_exchange *exchange, const char *name, const char *value);

// Sends the response and frees the exchange. Returns false if there was no memory for the body; an error response was
// sent then.
int apus_http_reply(
    apus_http_exchange *exchange, int status, const char *reason, const void *body, size_t body_bytes);

#endif
