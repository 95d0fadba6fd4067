#ifndef APUS_SOURCE_ADDRESS_H
#define APUS_SOURCE_ADDRESS_H

#include <sys/socket.h>

/// Replaces `connect`: connections to loopback addresses use the source address in APUS_SOURCE_ADDRESS, if it is set.
int connect(int descriptor, const struct sockaddr *to, socklen_t length);

#endif
