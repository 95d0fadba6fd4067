#ifndef APUS_CURL_OPTIONS_H
#define APUS_CURL_OPTIONS_H

// Swift cannot call functions with variable arguments, so each type of option has a function.

#include <curl/curl.h>
#include <stdint.h>

static inline CURLcode apus_curl_set_number(CURL *transfer, CURLoption option, long value) {
    return curl_easy_setopt(transfer, option, value);
}

/// libcurl copies the text.
static inline CURLcode apus_curl_set_text(CURL *transfer, CURLoption option, const char *value) {
    return curl_easy_setopt(transfer, option, value);
}

static inline CURLcode apus_curl_set_pointer(CURL *transfer, CURLoption option, void *value) {
    return curl_easy_setopt(transfer, option, value);
}

/// For the functions that take a response's headers and body, and that give a request's body.
static inline CURLcode apus_curl_set_stream(CURL *transfer, CURLoption option, curl_write_callback function) {
    return curl_easy_setopt(transfer, option, function);
}

/// Makes the transfer send a body of `size` bytes. `rewind` is called if it must be sent again on another connection.
static inline void apus_curl_set_upload(CURL *transfer, long long size, curl_seek_callback rewind) {
    curl_easy_setopt(transfer, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(transfer, CURLOPT_INFILESIZE_LARGE, (curl_off_t)size);
    curl_easy_setopt(transfer, CURLOPT_SEEKFUNCTION, rewind);
}

static inline long apus_curl_status(CURL *transfer) {
    long status = 0;
    curl_easy_getinfo(transfer, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

/// The status of a proxy's response to CONNECT; 0 without one.
static inline long apus_curl_tunnel_status(CURL *transfer) {
    long status = 0;
    curl_easy_getinfo(transfer, CURLINFO_HTTP_CONNECTCODE, &status);
    return status;
}

/// The seconds that the response's `Retry-After` asks for; 0 without that header.
static inline int64_t apus_curl_retry_after(CURL *transfer) {
    curl_off_t seconds = 0;
    curl_easy_getinfo(transfer, CURLINFO_RETRY_AFTER, &seconds);
    return seconds;
}

/// Sets how many idle connections stay open.
static inline void apus_curl_keep_connections(CURLM *multi, long count) {
    curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, count);
}

#endif
