#ifndef APUS_CCURL_H
#define APUS_CCURL_H

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/// The received document, up to `capacity` bytes of memory that the caller owns.
typedef struct {
    unsigned char *bytes;
    size_t capacity;
    size_t count;
    /// The status code of the response.
    long status;
    /// The absolute URL to which the response redirects, which the caller frees; NULL if it does not redirect.
    char *location;
} apus_http_document;

static inline size_t apus_http_receive(char *bytes, size_t size, size_t count, void *context) {
    apus_http_document *document = (apus_http_document *)context;
    size_t total = size * count;
    // Any return value other than `total` ends the transfer with an error.
    if (total > document->capacity - document->count) return 0;
    memcpy(document->bytes + document->count, bytes, total);
    document->count += total;
    return total;
}

/// Call once per process, before any other thread uses the library. Returns 0 for success.
static inline int apus_http_begin(void) { return (int)curl_global_init(CURL_GLOBAL_DEFAULT); }

/// The scheme, the host and the port of a URL as `scheme host port`, which the caller frees; NULL if it is invalid.
static inline char *apus_http_origin(const char *url) {
    CURLU *parts = curl_url();
    char *scheme = NULL, *host = NULL, *port = NULL, *origin = NULL;
    if (parts != NULL && curl_url_set(parts, CURLUPART_URL, url, CURLU_GUESS_SCHEME) == CURLUE_OK
        && curl_url_get(parts, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK
        && curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK
        && curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK) {
        size_t size = strlen(scheme) + strlen(host) + strlen(port) + 3;
        origin = (char *)malloc(size);
        if (origin != NULL) snprintf(origin, size, "%s %s %s", scheme, host, port);
    }
    curl_free(scheme);
    curl_free(host);
    curl_free(port);
    curl_url_cleanup(parts);
    return origin;
}

/// Sends one request by HTTP or HTTPS. Returns NULL if there is a response, otherwise an error message.
///
/// - `authorities`: if not empty, only the certificates in this PEM text are trusted.
/// - `proxy`: the URL of the proxy; empty for none, NULL for the one that the environment names.
/// - `form`: if not empty, it is sent with POST.
/// - `user`, `password`: for basic authentication; NULL for none.
static inline const char *apus_http_fetch(
    const char *url, const char *authorities, const char *proxy, const char *form, const char *user,
    const char *password, long timeout_milliseconds, apus_http_document *document) {
    CURL *request = curl_easy_init();
    if (request == NULL) return "out of memory";
    curl_easy_setopt(request, CURLOPT_URL, url);
    curl_easy_setopt(request, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(request, CURLOPT_FOLLOWLOCATION, 0L);
    if (proxy != NULL) {
        curl_easy_setopt(request, CURLOPT_PROXY, proxy);
        curl_easy_setopt(request, CURLOPT_NOPROXY, "");
    }
    curl_easy_setopt(request, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(request, CURLOPT_TIMEOUT_MS, timeout_milliseconds);
    curl_easy_setopt(request, CURLOPT_WRITEFUNCTION, apus_http_receive);
    curl_easy_setopt(request, CURLOPT_WRITEDATA, document);
    struct curl_blob trusted = {(void *)authorities, strlen(authorities), CURL_BLOB_COPY};
    if (trusted.len > 0) {
        curl_easy_setopt(request, CURLOPT_CAPATH, NULL);
        if (curl_easy_setopt(request, CURLOPT_CAINFO_BLOB, &trusted) != CURLE_OK) {
            curl_easy_cleanup(request);
            return "this build of libcurl cannot use a trust store";
        }
    }
    struct curl_slist *headers = NULL;
    if (form[0] != 0) {
        headers = curl_slist_append(NULL, "Accept: application/json");
        curl_easy_setopt(request, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(request, CURLOPT_POSTFIELDS, form);
    }
    if (user != NULL && password != NULL) {
        curl_easy_setopt(request, CURLOPT_USERNAME, user);
        curl_easy_setopt(request, CURLOPT_PASSWORD, password);
    }
    CURLcode result = curl_easy_perform(request);
    if (result == CURLE_OK) {
        char *location = NULL;
        curl_easy_getinfo(request, CURLINFO_RESPONSE_CODE, &document->status);
        curl_easy_getinfo(request, CURLINFO_REDIRECT_URL, &location);
        document->location = location == NULL ? NULL : strdup(location);
    }
    curl_easy_cleanup(request);
    curl_slist_free_all(headers);
    return result == CURLE_OK ? NULL : curl_easy_strerror(result);
}

#endif
