#ifndef APUS_COPENSSL_H
#define APUS_COPENSSL_H

#include <errno.h>
#include <openssl/bio.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/rsa.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <time.h>

// MARK: BIO between session and socket

/// Connects a TLS session with its socket.
typedef struct {
    int descriptor;
    /// The errno of a failed call; 0 if there was none.
    int error;
    /// The peer has closed the connection.
    int at_end;
    /// The last receive returned less than requested, so the socket is empty. Clear this before reading again.
    int is_drained;
    /// The bytes from `start` to `end` are waiting to be sent. The owner provides the memory.
    unsigned char *output;
    size_t capacity;
    size_t start;
    size_t end;
} apus_tls_pipe;

/// Sends the waiting bytes. Returns 1 if all were sent, 0 if the socket is full, -1 on failure (see `error`).
static inline int apus_tls_pipe_flush(apus_tls_pipe *pipe) {
    while (pipe->start < pipe->end) {
        ssize_t count = send(pipe->descriptor, pipe->output + pipe->start, pipe->end - pipe->start, MSG_NOSIGNAL);
        if (count < 0) {
            if (errno == EINTR) continue;
            if (errno == EAGAIN) return 0;
            pipe->error = errno;
            return -1;
        }
        pipe->start += (size_t)count;
    }
    pipe->start = 0;
    pipe->end = 0;
    return 1;
}

static inline int apus_tls_bio_write(BIO *bio, const char *bytes, size_t count, size_t *written) {
    apus_tls_pipe *pipe = (apus_tls_pipe *)BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (pipe->capacity - pipe->end < count && apus_tls_pipe_flush(pipe) < 0) return 0;
    size_t room = pipe->capacity - pipe->end;
    if (room == 0) {
        BIO_set_retry_write(bio);
        return 0;
    }
    if (count > room) count = room;
    memcpy(pipe->output + pipe->end, bytes, count);
    pipe->end += count;
    *written = count;
    return 1;
}

static inline int apus_tls_bio_read(BIO *bio, char *bytes, size_t count, size_t *received) {
    apus_tls_pipe *pipe = (apus_tls_pipe *)BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *received = 0;
    if (pipe->is_drained) {
        BIO_set_retry_read(bio);
        return 0;
    }
    ssize_t result;
    do result = recv(pipe->descriptor, bytes, count, 0);
    while (result < 0 && errno == EINTR);
    if (result > 0) {
        pipe->is_drained = (size_t)result < count;
        *received = (size_t)result;
        return 1;
    }
    if (result == 0) {
        pipe->at_end = 1;
    } else if (errno == EAGAIN) {
        BIO_set_retry_read(bio);
    } else {
        pipe->error = errno;
    }
    return 0;
}

static inline long apus_tls_bio_control(BIO *bio, int command, long number, void *pointer) {
    (void)number;
    (void)pointer;
    if (command == BIO_CTRL_FLUSH) return 1;
    if (command == BIO_CTRL_EOF) return ((apus_tls_pipe *)BIO_get_data(bio))->at_end;
    return 0;
}

/// The BIO method for a pipe. Created once and never freed.
static inline BIO_METHOD *apus_tls_bio_method(void) {
    BIO_METHOD *method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "apus pipe");
    if (method == NULL) return NULL;
    BIO_meth_set_write_ex(method, apus_tls_bio_write);
    BIO_meth_set_read_ex(method, apus_tls_bio_read);
    BIO_meth_set_ctrl(method, apus_tls_bio_control);
    return method;
}

// MARK: Sessions

/// Limits the TLS versions of the sessions of a context. Returns 1 for success.
static inline int apus_tls_versions(SSL_CTX *context, int oldest, int latest) {
    return SSL_CTX_set_min_proto_version(context, oldest) && SSL_CTX_set_max_proto_version(context, latest);
}

/// The certificates that the sessions of a context trust as PEM text, which the caller frees; NULL if there are none or
/// memory is exhausted.
static inline char *apus_tls_trusted_pem(SSL_CTX *context) {
    BIO *memory = BIO_new(BIO_s_mem());
    if (memory == NULL) return NULL;
    STACK_OF(X509) *certificates = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
    for (int index = 0; index < sk_X509_num(certificates); index++) {
        PEM_write_bio_X509(memory, sk_X509_value(certificates, index));
    }
    sk_X509_pop_free(certificates, X509_free);
    char *bytes = NULL;
    long count = BIO_get_mem_data(memory, &bytes);
    char *text = count > 0 ? strndup(bytes, (size_t)count) : NULL;
    BIO_free(memory);
    return text;
}

/// Creates a session over `pipe`, which must outlive it.
static inline SSL *apus_tls_session(SSL_CTX *context, const BIO_METHOD *method, apus_tls_pipe *pipe, int is_server) {
    SSL *session = SSL_new(context);
    if (session == NULL) return NULL;
    BIO *bio = BIO_new(method);
    if (bio == NULL) {
        SSL_free(session);
        return NULL;
    }
    BIO_set_data(bio, pipe);
    BIO_set_init(bio, 1);
    SSL_set_bio(session, bio, bio);
    if (is_server) SSL_set_accept_state(session);
    else SSL_set_connect_state(session);
    return session;
}

/// Sets the host name that a client sends (SNI) unless it is an address, and verifies the server's certificate against
/// it if `verify` is set.
static inline int apus_tls_expect_host(SSL *session, const char *host, int is_address, int verify) {
    if (!is_address && SSL_set_tlsext_host_name(session, host) != 1) return 0;
    if (!verify) return 1;
    if (is_address) return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host);
    SSL_set_hostflags(session, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return SSL_set1_host(session, host);
}

/// Returns 1 when the handshake is complete, otherwise a negative SSL_ERROR code.
static inline int apus_tls_handshake(SSL *session) {
    ERR_clear_error();
    int result = SSL_do_handshake(session);
    return result == 1 ? 1 : -SSL_get_error(session, result);
}

/// Returns the number of bytes or a negative SSL_ERROR code.
static inline long apus_tls_read(SSL *session, void *bytes, size_t count) {
    size_t done = 0;
    ERR_clear_error();
    int result = SSL_read_ex(session, bytes, count, &done);
    return result == 1 ? (long)done : -(long)SSL_get_error(session, result);
}

/// Returns the number of bytes or a negative SSL_ERROR code.
static inline long apus_tls_write(SSL *session, const void *bytes, size_t count) {
    size_t done = 0;
    ERR_clear_error();
    int result = SSL_write_ex(session, bytes, count, &done);
    return result == 1 ? (long)done : -(long)SSL_get_error(session, result);
}

/// Writes the close_notify alert into the pipe.
static inline void apus_tls_shutdown(SSL *session) {
    ERR_clear_error();
    SSL_shutdown(session);
    ERR_clear_error();
}

/// The keyword of RFC 2253 for an attribute; NULL if it has none.
static inline const char *apus_tls_keyword(int attribute) {
    switch (attribute) {
    case NID_streetAddress: return "STREET";
    case NID_commonName:
    case NID_countryName:
    case NID_localityName:
    case NID_stateOrProvinceName:
    case NID_organizationName:
    case NID_organizationalUnitName:
    case NID_domainComponent:
    case NID_userId: return OBJ_nid2sn(attribute);
    default: return NULL;
    }
}

/// Writes the value of an attribute with the escapes of Java.
static inline void apus_tls_write_escaped(BIO *out, const unsigned char *bytes, int count) {
    int first = 0, last = count - 1;
    while (first < count && (bytes[first] == ' ' || bytes[first] == '\r')) first++;
    while (last >= 0 && (bytes[last] == ' ' || bytes[last] == '\r')) last--;
    for (int index = 0; index < count; index++) {
        if (bytes[index] == 0) {
            BIO_puts(out, "\\00");
            continue;
        }
        if (index < first || index > last || strchr(",=+<>#;\"\\", bytes[index]) != NULL) BIO_puts(out, "\\");
        BIO_write(out, bytes + index, 1);
    }
}

/// Writes `KEYWORD=text`, or `OID=#hex` with the encoded value. Returns 1 for success.
static inline int apus_tls_write_attribute(BIO *out, const X509_NAME_ENTRY *entry) {
    const char *keyword = apus_tls_keyword(OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)));
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    unsigned char *bytes = NULL;
    int count = keyword == NULL ? -1 : ASN1_STRING_to_UTF8(&bytes, value);
    if (count >= 0) {
        BIO_printf(out, "%s=", keyword);
        apus_tls_write_escaped(out, bytes, count);
    } else {
        char number[256];
        OBJ_obj2txt(number, sizeof number, X509_NAME_ENTRY_get_object(entry), 1);
        BIO_printf(out, "%s=#", keyword == NULL ? number : keyword);
        count = i2d_ASN1_PRINTABLE(value, &bytes);
        for (int index = 0; index < count; index++) BIO_printf(out, "%02x", bytes[index]);
    }
    CRYPTO_free(bytes, "", 0);
    return count >= 0;
}

/// Writes the subject of a certificate like Java's `X500Principal.getName`, truncated to `capacity`. ACLs of Kafka contain
/// this form of RFC 2253, and that of OpenSSL differs. Returns its length, or -1 if memory is exhausted.
static inline int apus_tls_subject(X509 *certificate, char *text, int capacity) {
    BIO *memory = BIO_new(BIO_s_mem());
    if (memory == NULL) return -1;
    const X509_NAME *name = X509_get_subject_name(certificate);
    int is_complete = 1;
    // The parts of the name are reversed, but not the attributes within a part.
    for (int end = X509_NAME_entry_count(name), start = end; end > 0; end = start) {
        int part = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        while (start > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, start - 1)) == part) start--;
        for (int index = start; index < end; index++) {
            if (index > start) BIO_puts(memory, "+");
            is_complete &= apus_tls_write_attribute(memory, X509_NAME_get_entry(name, index));
        }
        if (start > 0) BIO_puts(memory, ",");
    }
    int length = BIO_read(memory, text, capacity);
    BIO_free(memory);
    return !is_complete ? -1 : length < 0 ? 0 : length;
}

/// Writes the subject of the peer's certificate. Returns its length, or -1 if the peer has none.
static inline int apus_tls_peer_name(SSL *session, char *text, int capacity) {
    X509 *certificate = SSL_get1_peer_certificate(session);
    if (certificate == NULL) return -1;
    int length = apus_tls_subject(certificate, text, capacity);
    X509_free(certificate);
    return length;
}

/// Writes the subject alternative names of a certificate, one per line, truncated to `capacity`. Returns their length,
/// or -1 if memory is exhausted.
static inline int apus_tls_alternative_names(X509 *certificate, char *text, int capacity) {
    GENERAL_NAMES *names = (GENERAL_NAMES *)X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    if (names == NULL) return 0;
    int length = -1;
    BIO *memory = BIO_new(BIO_s_mem());
    if (memory != NULL) {
        for (int index = 0; index < sk_GENERAL_NAME_num(names); index++) {
            GENERAL_NAME_print(memory, sk_GENERAL_NAME_value(names, index));
            BIO_write(memory, "\n", 1);
        }
        length = BIO_read(memory, text, capacity);
        if (length < 0) length = 0;
        BIO_free(memory);
    }
    GENERAL_NAMES_free(names);
    return length;
}

/// When a certificate expires, in seconds since 1970; 0 if it does not say.
static inline long long apus_tls_expiry(X509 *certificate) {
    struct tm time;
    if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time) != 1) return 0;
    return (long long)timegm(&time);
}

// MARK: Errors

/// The reason of the last failure in OpenSSL's words; empty if there is none.
static inline void apus_tls_error(SSL *session, char *text, size_t capacity) {
    text[0] = 0;
    unsigned long code = ERR_peek_error();
    const char *reason = code != 0 ? ERR_reason_error_string(code) : NULL;
    long verified = session != NULL ? SSL_get_verify_result(session) : X509_V_OK;
    if (reason != NULL && ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED && verified != X509_V_OK) {
        BIO_snprintf(text, capacity, "%s: %s", reason, X509_verify_cert_error_string(verified));
    } else if (reason != NULL) {
        BIO_snprintf(text, capacity, "%s", reason);
    } else if (code != 0) {
        ERR_error_string_n(code, text, capacity);
    }
    ERR_clear_error();
}

// MARK: Contexts

/// Creates a context with the common settings: idle sessions release their buffers, and a write may be retried from
/// another address.
static inline SSL_CTX *apus_tls_context(int is_server, int version_min, int version_max, const char *groups) {
    ERR_clear_error();
    SSL_CTX *context = SSL_CTX_new(is_server ? TLS_server_method() : TLS_client_method());
    if (context == NULL) return NULL;
    // Without SSL_MODE_ENABLE_PARTIAL_WRITE, which would end each write after one record.
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_options(
        context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_read_ahead(context, 1);
    // Room for four records, or a megabyte would take a hundred calls. A session has the buffer only while bytes are pending.
    SSL_CTX_set_default_read_buffer_len(context, 4 * SSL3_RT_MAX_PACKET_SIZE);
    static const unsigned char name[] = "apus";
    if (SSL_CTX_set_min_proto_version(context, version_min) != 1
        || SSL_CTX_set_max_proto_version(context, version_max) != 1
        || SSL_CTX_set1_groups_list(context, groups) != 1
        || SSL_CTX_set_session_id_context(context, name, sizeof name - 1) != 1) {
        SSL_CTX_free(context);
        return NULL;
    }
    return context;
}

static inline void apus_tls_read_buffer(SSL_CTX *context, size_t bytes) {
    SSL_CTX_set_default_read_buffer_len(context, bytes);
}

/// `demand` is 0 if the peer sends no certificate, 1 if it may send one, 2 if it must.
static inline void apus_tls_verify_peer(SSL_CTX *context, int demand) {
    int mode = demand == 0 ? SSL_VERIFY_NONE : SSL_VERIFY_PEER;
    if (demand == 2) mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_CTX_set_verify(context, mode, NULL);
}

static inline int apus_tls_password(char *buffer, int size, int writing, void *password) {
    (void)writing;
    if (password == NULL) return 0;
    size_t length = strlen((const char *)password);
    if (length > (size_t)size) return -1;
    memcpy(buffer, password, length);
    return (int)length;
}

/// Whether the last error is only the end of the PEM text, which is not an error.
static inline int apus_tls_pem_ended(void) {
    unsigned long code = ERR_peek_last_error();
    if (ERR_GET_LIB(code) != ERR_LIB_PEM || ERR_GET_REASON(code) != PEM_R_NO_START_LINE) return 0;
    ERR_clear_error();
    return 1;
}

/// Loads the certificate, its chain and the private key from PEM. `password` may be NULL.
static inline int apus_tls_use_pem(
    SSL_CTX *context, const void *chain, int chain_count, const void *key, int key_count, const char *password) {
    ERR_clear_error();
    int result = 0;
    BIO *chain_bio = BIO_new_mem_buf(chain, chain_count);
    BIO *key_bio = BIO_new_mem_buf(key, key_count);
    X509 *certificate = NULL;
    EVP_PKEY *private_key = NULL;
    if (chain_bio == NULL || key_bio == NULL) goto done;
    certificate = PEM_read_bio_X509(chain_bio, NULL, apus_tls_password, (void *)password);
    if (certificate == NULL || SSL_CTX_use_certificate(context, certificate) != 1) goto done;
    SSL_CTX_clear_chain_certs(context);
    for (;;) {
        X509 *next = PEM_read_bio_X509(chain_bio, NULL, apus_tls_password, (void *)password);
        if (next == NULL) break;
        if (SSL_CTX_add0_chain_cert(context, next) != 1) {
            X509_free(next);
            goto done;
        }
    }
    if (!apus_tls_pem_ended()) goto done;
    private_key = PEM_read_bio_PrivateKey(key_bio, NULL, apus_tls_password, (void *)password);
    if (private_key == NULL || SSL_CTX_use_PrivateKey(context, private_key) != 1) goto done;
    result = SSL_CTX_check_private_key(context);
done:
    EVP_PKEY_free(private_key);
    X509_free(certificate);
    BIO_free(key_bio);
    BIO_free(chain_bio);
    return result;
}

/// Trusts a certificate, which need not be a root, as in Java. Servers also send its name to clients.
static inline int apus_tls_trust(SSL_CTX *context, X509 *certificate, int is_server) {
    X509_STORE *store = SSL_CTX_get_cert_store(context);
    if (X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) != 1) return 0;
    if (X509_STORE_add_cert(store, certificate) != 1) return 0;
    return is_server ? SSL_CTX_add_client_CA(context, certificate) : 1;
}

/// Trusts all certificates of the PEM text, which must contain at least one.
static inline int apus_tls_trust_pem(SSL_CTX *context, const void *text, int count, int is_server) {
    ERR_clear_error();
    BIO *bio = BIO_new_mem_buf(text, count);
    if (bio == NULL) return 0;
    int found = 0;
    int result = 1;
    for (;;) {
        X509 *certificate = PEM_read_bio_X509(bio, NULL, apus_tls_password, NULL);
        if (certificate == NULL) break;
        found++;
        result = apus_tls_trust(context, certificate, is_server);
        X509_free(certificate);
        if (!result) break;
    }
    BIO_free(bio);
    if (!result || found == 0) return 0;
    return apus_tls_pem_ended();
}

/// When the first of the certificates of a context and of their chains expires, in seconds since 1970. Call it before the
/// context is shared.
static inline long long apus_tls_first_expiry(SSL_CTX *context) {
    X509 *current = SSL_CTX_get0_certificate(context);
    if (current == NULL) return 0;
    long long first = apus_tls_expiry(current);
    for (long more = SSL_CTX_set_current_cert(context, SSL_CERT_SET_FIRST); more == 1;
         more = SSL_CTX_set_current_cert(context, SSL_CERT_SET_NEXT)) {
        long long expiry = apus_tls_expiry(SSL_CTX_get0_certificate(context));
        if (expiry < first) first = expiry;
        STACK_OF(X509) *chain = NULL;
        SSL_CTX_get0_chain_certs(context, &chain);
        for (int index = 0; index < sk_X509_num(chain); index++) {
            X509 *issuer = sk_X509_value(chain, index);
            // Peers use their own copy of a root.
            if (X509_get_extension_flags(issuer) & EXFLAG_SS) continue;
            expiry = apus_tls_expiry(issuer);
            if (expiry < first) first = expiry;
        }
    }
    SSL_CTX_select_current_cert(context, current);
    return first;
}

static inline const char *apus_tls_cipher_name(const char *standard_name) { return OPENSSL_cipher_name(standard_name); }

static inline int apus_tls_use_default_trust(SSL_CTX *context) { return SSL_CTX_set_default_verify_paths(context); }

// MARK: Signatures

static inline EVP_PKEY *apus_public_key(const char *kind, OSSL_PARAM_BLD *builder) {
    EVP_PKEY *key = NULL;
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, kind, NULL);
    if (parameters != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1) {
        if (EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters) != 1) key = NULL;
    }
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    ERR_clear_error();
    return key;
}

/// Creates an RSA key from its modulus and exponent, both big-endian. Returns NULL if they are invalid.
static inline EVP_PKEY *apus_rsa_key(
    const unsigned char *modulus, int modulus_count, const unsigned char *exponent, int exponent_count) {
    EVP_PKEY *key = NULL;
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    BIGNUM *n = BN_bin2bn(modulus, modulus_count, NULL);
    BIGNUM *e = BN_bin2bn(exponent, exponent_count, NULL);
    if (builder != NULL && n != NULL && e != NULL && OSSL_PARAM_BLD_push_BN(builder, "n", n) == 1
        && OSSL_PARAM_BLD_push_BN(builder, "e", e) == 1) {
        key = apus_public_key("RSA", builder);
    }
    BN_free(n);
    BN_free(e);
    OSSL_PARAM_BLD_free(builder);
    return key;
}

/// Creates an elliptic curve key from its uncompressed point. Returns NULL if the point is not on the curve.
static inline EVP_PKEY *apus_curve_key(const char *curve, const unsigned char *point, size_t count) {
    EVP_PKEY *key = NULL;
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    if (builder != NULL && OSSL_PARAM_BLD_push_utf8_string(builder, "group", curve, 0) == 1
        && OSSL_PARAM_BLD_push_octet_string(builder, "pub", point, count) == 1) {
        key = apus_public_key("EC", builder);
    }
    OSSL_PARAM_BLD_free(builder);
    return key;
}

/// Verifies a signature; returns 1 if it is valid. `scheme` is 0 for RSA with PKCS #1 padding, 1 for RSA-PSS, 2 for
/// ECDSA with the concatenated numbers of RFC 7518.
static inline int apus_verify(
    EVP_PKEY *key, const EVP_MD *digest, int scheme, const unsigned char *signature, size_t signature_count,
    const unsigned char *message, size_t count) {
    unsigned char *encoded = NULL;
    if (scheme == 2) {
        size_t half = (size_t)(EVP_PKEY_get_bits(key) + 7) / 8;
        if (signature_count != 2 * half) return 0;
        ECDSA_SIG *numbers = ECDSA_SIG_new();
        BIGNUM *r = BN_bin2bn(signature, (int)half, NULL);
        BIGNUM *s = BN_bin2bn(signature + half, (int)half, NULL);
        if (numbers == NULL || r == NULL || s == NULL || ECDSA_SIG_set0(numbers, r, s) != 1) {
            BN_free(r);
            BN_free(s);
            ECDSA_SIG_free(numbers);
            return 0;
        }
        int length = i2d_ECDSA_SIG(numbers, &encoded);
        ECDSA_SIG_free(numbers);
        if (length <= 0) return 0;
        signature = encoded;
        signature_count = (size_t)length;
    }
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    int result = context != NULL && EVP_DigestVerifyInit(context, &options, digest, NULL, key) == 1
        && (scheme != 1
            || (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1
                && EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1))
        && EVP_DigestVerify(context, signature, signature_count, message, count) == 1;
    EVP_MD_CTX_free(context);
    CRYPTO_free(encoded, "", 0);
    ERR_clear_error();
    return result;
}

#endif
