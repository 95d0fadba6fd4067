// Answers every request with the first MiB of a file over TLS. It does what a broker must do for a fetch, and nothing else.
//
// usage: server CERTIFICATE-AND-KEY.pem FILE. Prints its port. Serves one connection after the other.

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { ANSWER_BYTES = 1 << 20, REQUEST_BYTES_MAX = 4096 };

static int read_exactly(SSL *tls, unsigned char *bytes, int count) {
    for (int read = 0; read < count;) {
        int result = SSL_read(tls, bytes + read, count - read);
        if (result <= 0) return 0;
        read += result;
    }
    return 1;
}

static void serve(SSL *tls, int file, unsigned char *answer) {
    unsigned char request[REQUEST_BYTES_MAX];
    while (read_exactly(tls, request, 4)) {
        uint32_t size;
        memcpy(&size, request, 4);
        size = ntohl(size);
        if (size > sizeof request || !read_exactly(tls, request, (int)size)) return;
        if (pread(file, answer + 4, ANSWER_BYTES, 0) != ANSWER_BYTES) abort();
        if (SSL_write(tls, answer, ANSWER_BYTES + 4) <= 0) return;
    }
}

int main(int count, char **arguments) {
    if (count != 3) return 2;
    signal(SIGPIPE, SIG_IGN);
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    // The configuration of the system may prefer a slower key exchange than the broker does.
    if (SSL_CTX_set1_groups_list(context, "X25519") != 1 ||
        SSL_CTX_use_certificate_chain_file(context, arguments[1]) != 1 ||
        SSL_CTX_use_PrivateKey_file(context, arguments[1], SSL_FILETYPE_PEM) != 1)
        return 1;
    int file = open(arguments[2], O_RDONLY);
    unsigned char *answer = malloc(ANSWER_BYTES + 4);
    uint32_t size = htonl(ANSWER_BYTES);
    memcpy(answer, &size, 4);

    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    if (bind(listener, (struct sockaddr *)&address, length) != 0 || listen(listener, 128) != 0) return 1;
    getsockname(listener, (struct sockaddr *)&address, &length);
    printf("%d\n", ntohs(address.sin_port));
    fflush(stdout);
    for (;;) {
        int connection = accept(listener, NULL, NULL);
        // The client may have closed the connection already.
        if (connection < 0) continue;
        // Otherwise the last bytes of each response wait 40 ms for an acknowledgement.
        setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        SSL *tls = SSL_new(context);
        SSL_set_fd(tls, connection);
        if (SSL_accept(tls) == 1) serve(tls, file, answer);
        SSL_free(tls);
        close(connection);
    }
}
