#ifndef APUS_CCURL_H
#define APUS_CCURL_H

#include <curl/curl.h>

/// Call once per process, before any other thread uses the library. Returns 0 for success.
static inline int apus_http_begin(void) { return (int)curl_global_init(CURL_GLOBAL_DEFAULT); }

#endif
