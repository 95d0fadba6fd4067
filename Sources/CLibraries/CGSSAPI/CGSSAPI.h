#ifndef APUS_CGSSAPI_H
#define APUS_CGSSAPI_H

#include <ctype.h>
#include <fcntl.h>
#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5.h>
#include <linux/memfd.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

/// Writes the reason of a failed call to `text`.
static inline void apus_gss_reason(OM_uint32 major, OM_uint32 minor, char *text, size_t capacity) {
    const OM_uint32 codes[] = {major, minor};
    const int kinds[] = {GSS_C_GSS_CODE, GSS_C_MECH_CODE};
    size_t count = 0;
    text[0] = 0;
    for (int index = 0; index < 2; index++) {
        if (codes[index] == 0) continue;
        OM_uint32 ignored, rest = 0;
        gss_buffer_desc message = GSS_C_EMPTY_BUFFER;
        const OM_uint32 result = gss_display_status(
            &ignored, codes[index], kinds[index], (gss_OID)gss_mech_krb5, &rest, &message);
        if (result != GSS_S_COMPLETE || message.length == 0) continue;
        const int written = snprintf(
            text + count, capacity - count, "%s%.*s", count > 0 ? ": " : "", (int)message.length,
            (const char *)message.value);
        gss_release_buffer(&ignored, &message);
        if (written < 0 || (size_t)written >= capacity - count) return;
        count += (size_t)written;
    }
}

/// Whether the library can write its replay cache, or KRB5RCACHENAME selects one. Blocks on the disk.
static inline int apus_krb5_has_replay_cache(void) {
    if (getenv("KRB5RCACHENAME") != NULL) return 1;
    const char *directory = getenv("KRB5RCACHEDIR");
    if (directory == NULL) directory = getenv("TMPDIR");
    if (directory == NULL) directory = "/var/tmp";
    char path[4096];
    const int length = snprintf(path, sizeof path, "%s/krb5_%lu.rcache2", directory, (unsigned long)geteuid());
    if (length < 0 || (size_t)length >= sizeof path) return 0;
    const int file = open(path, O_CREAT | O_RDWR | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (file < 0) return 0;
    struct stat status;
    struct statvfs disk;
    const int result = fstat(file, &status) == 0 && S_ISREG(status.st_mode) && status.st_uid == geteuid()
        && fstatvfs(file, &disk) == 0 && (disk.f_blocks == 0 || disk.f_bavail > 0);
    close(file);
    return result;
}

/// Creates a file that exists only in memory. Returns its descriptor, or -1.
static inline int apus_krb5_memory_file(void) { return (int)syscall(SYS_memfd_create, "replay-cache", MFD_CLOEXEC); }

/// Opens the keys of a service, or the tickets of a client. Blocks on the disk, and for a client also on the KDC.
///
/// - `principal`: NULL for any key of the keytab, or for the principal of the ticket cache.
/// - `keytab`: NULL for that of the system.
/// - `cache`: the replay cache of a service, or the ticket cache of a client; NULL for that of the system.
static inline OM_uint32 apus_gss_credential(
    int is_service, const char *principal, const char *keytab, const char *cache, gss_cred_id_t *credential,
    OM_uint32 *minor) {
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 result = GSS_S_COMPLETE, ignored;
    if (principal != NULL) {
        gss_buffer_desc text = {strlen(principal), (void *)principal};
        result = gss_import_name(minor, &text, (gss_OID)GSS_KRB5_NT_PRINCIPAL_NAME, &name);
        if (result != GSS_S_COMPLETE) return result;
    }
    gss_key_value_element_desc places[2];
    gss_key_value_set_desc store = {0, places};
    if (keytab != NULL) {
        places[store.count].key = is_service ? "keytab" : "client_keytab";
        places[store.count++].value = keytab;
    }
    if (cache != NULL) {
        places[store.count].key = is_service ? "rcache" : "ccache";
        places[store.count++].value = cache;
    }
    gss_OID_set_desc mechanisms = {1, (gss_OID)gss_mech_krb5};
    result = gss_acquire_cred_from(
        minor, name, GSS_C_INDEFINITE, &mechanisms, is_service ? GSS_C_ACCEPT : GSS_C_INITIATE,
        store.count > 0 ? &store : NULL, credential, NULL, NULL);
    gss_release_name(&ignored, &name);
    return result;
}

/// Writes the name of a host as Java puts it into a principal: in lower case, and with its domain if the resolver adds
/// one. It never uses another name of the host, because the responses of name servers are not authenticated.
static inline void apus_krb5_host(const char *host, char *name, size_t capacity) {
    const struct addrinfo hints = {.ai_flags = AI_CANONNAME, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    size_t length = strlen(host);
    const int is_found = getaddrinfo(host, NULL, &hints, &found) == 0;
    const char *full = is_found ? found->ai_canonname : NULL;
    const int adds_domain = full != NULL && strncasecmp(full, host, length) == 0 && full[length] == '.';
    snprintf(name, capacity, "%s", adds_domain ? full : host);
    if (is_found) freeaddrinfo(found);
    for (length = 0; name[length] != 0; length++) name[length] = (char)tolower((unsigned char)name[length]);
    if (length > 1 && name[length - 1] == '.') name[length - 1] = 0;
}

/// Creates the name of a service on a host with a numeric address, for which krb5.conf decides about a reverse lookup.
static inline OM_uint32 apus_gss_service_at_address(
    const char *service, const char *address, gss_name_t *name, OM_uint32 *minor) {
    char both[1024];
    snprintf(both, sizeof both, "%s@%s", service, address);
    gss_buffer_desc text = {strlen(both), both};
    return gss_import_name(minor, &text, GSS_C_NT_HOSTBASED_SERVICE, name);
}

/// Creates the name of a service on a host. Blocks on the name server.
static inline OM_uint32 apus_gss_service(const char *service, const char *host, gss_name_t *name, OM_uint32 *minor) {
    const struct addrinfo numeric = {.ai_flags = AI_NUMERICHOST};
    struct addrinfo *found = NULL;
    if (getaddrinfo(host, NULL, &numeric, &found) == 0) {
        freeaddrinfo(found);
        return apus_gss_service_at_address(service, host, name, minor);
    }
    char full[1025];
    apus_krb5_host(host, full, sizeof full);
    krb5_context context;
    *minor = (OM_uint32)krb5_init_context(&context);
    if (*minor != 0) return GSS_S_FAILURE;
    // The realm is empty unless krb5.conf maps the host to one. The KDC then refers the client to the right realm.
    char **realms = NULL;
    krb5_principal principal = NULL;
    OM_uint32 result = GSS_S_FAILURE, ignored;
    *minor = (OM_uint32)krb5_get_host_realm(context, full, &realms);
    if (*minor == 0) {
        *minor = (OM_uint32)krb5_build_principal(
            context, &principal, (unsigned int)strlen(realms[0]), realms[0], service, full, (char *)NULL);
        krb5_free_host_realm(context, realms);
    }
    if (*minor == 0) {
        principal->type = KRB5_NT_SRV_HST;
        gss_buffer_desc pointer = {sizeof principal, &principal};
        gss_name_t borrowing = GSS_C_NO_NAME;
        result = gss_import_name(minor, &pointer, (gss_OID)gss_nt_krb5_principal, &borrowing);
        // The imported name only points to the principal. This call copies it.
        if (result == GSS_S_COMPLETE) result = gss_canonicalize_name(minor, borrowing, (gss_OID)gss_mech_krb5, name);
        gss_release_name(&ignored, &borrowing);
    }
    krb5_free_principal(context, principal);
    krb5_free_context(context);
    return result;
}

/// Begins or continues the authentication to a service, which must authenticate itself too.
static inline OM_uint32 apus_gss_initiate(
    gss_cred_id_t credential, gss_ctx_id_t *context, gss_name_t service, gss_buffer_t input, gss_buffer_t output,
    OM_uint32 *minor) {
    return gss_init_sec_context(
        minor, credential, context, service, (gss_OID)gss_mech_krb5, GSS_C_MUTUAL_FLAG | GSS_C_INTEG_FLAG, 0,
        GSS_C_NO_CHANNEL_BINDINGS, input, NULL, output, NULL, NULL);
}

/// Writes the default realm of krb5.conf to `realm`. Returns 0 if there is none.
static inline int apus_krb5_default_realm(char *realm, size_t capacity) {
    krb5_context context;
    char *found = NULL;
    if (krb5_init_context(&context) != 0) return 0;
    const int result = krb5_get_default_realm(context, &found) == 0 && strlen(found) < capacity;
    if (result) strcpy(realm, found);
    krb5_free_default_realm(context, found);
    krb5_free_context(context);
    return result;
}

#endif
