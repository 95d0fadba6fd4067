#ifndef APUS_PKCS12_STORE_H
#define APUS_PKCS12_STORE_H

// Reads PKCS12 stores as Java does. `PKCS12_parse` knows only one password and one key, and requires a MAC.

#include "COpenSSL.h"

/// More keys than any server has types of keys.
#define APUS_PKCS12_KEYS_MAX 64
/// The maximum length of a certificate chain, and the maximum nesting of a store.
#define APUS_PKCS12_DEPTH_MAX 16

/// The contents of a store, and the passwords that open it.
typedef struct {
    const char *password;
    /// NULL if the keys have the password of the store.
    const char *key_password;
    /// A trust store is read without its keys.
    int wants_keys;
    STACK_OF(X509) *certificates;
    EVP_PKEY *keys[APUS_PKCS12_KEYS_MAX];
    /// The `localKeyID` of each key, which its certificate also has; NULL if it has none.
    ASN1_OCTET_STRING *key_ids[APUS_PKCS12_KEYS_MAX];
    int key_count;
} apus_pkcs12;

static inline void apus_pkcs12_clear(apus_pkcs12 *contents) {
    sk_X509_pop_free(contents->certificates, X509_free);
    contents->certificates = NULL;
    while (contents->key_count > 0) {
        EVP_PKEY_free(contents->keys[--contents->key_count]);
        ASN1_OCTET_STRING_free(contents->key_ids[contents->key_count]);
    }
}

/// The `localKeyID` of a bag; NULL if it has none.
static inline const ASN1_OCTET_STRING *apus_pkcs12_key_id(const PKCS12_SAFEBAG *bag) {
    const ASN1_TYPE *id = PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID);
    return id != NULL && id->type == V_ASN1_OCTET_STRING ? id->value.octet_string : NULL;
}

static inline int apus_pkcs12_add_key(apus_pkcs12 *contents, const PKCS12_SAFEBAG *bag) {
    if (!contents->wants_keys || contents->key_count == APUS_PKCS12_KEYS_MAX) return 1;
    EVP_PKEY *key = NULL;
    if (PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag) {
        key = EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag));
    } else {
        PKCS8_PRIV_KEY_INFO *plain = NULL;
        if (contents->key_password != NULL) plain = PKCS12_decrypt_skey(bag, contents->key_password, -1);
        // keytool ignores the password of a key in a PKCS12 store, and uses that of the store.
        if (plain == NULL) plain = PKCS12_decrypt_skey(bag, contents->password, contents->password == NULL ? 0 : -1);
        if (plain != NULL) key = EVP_PKCS82PKEY(plain);
        PKCS8_PRIV_KEY_INFO_free(plain);
    }
    if (key == NULL) return 0;
    const ASN1_OCTET_STRING *id = apus_pkcs12_key_id(bag);
    contents->key_ids[contents->key_count] = id == NULL ? NULL : ASN1_OCTET_STRING_dup(id);
    contents->keys[contents->key_count++] = key;
    return 1;
}

/// The results of the functions below.
enum {
    APUS_PKCS12_LOADED = 1,
    /// OpenSSL has the reason.
    APUS_PKCS12_FAILED = 0,
    APUS_PKCS12_WRONG_PASSWORD = -1,
    APUS_PKCS12_WRONG_KEY_PASSWORD = -2,
    /// The store has no key with a certificate, or a trust store has no certificate.
    APUS_PKCS12_EMPTY = -3,
};

static inline int apus_pkcs12_add_bags(apus_pkcs12 *contents, const STACK_OF(PKCS12_SAFEBAG) *bags, int depth) {
    for (int index = 0; index < sk_PKCS12_SAFEBAG_num(bags); index++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, index);
        const int kind = PKCS12_SAFEBAG_get_nid(bag);
        if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag) {
            if (!apus_pkcs12_add_key(contents, bag)) return APUS_PKCS12_WRONG_KEY_PASSWORD;
        } else if (kind == NID_certBag && PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate) {
            X509 *certificate = PKCS12_SAFEBAG_get1_cert(bag);
            if (certificate == NULL || sk_X509_push(contents->certificates, certificate) <= 0) {
                X509_free(certificate);
                return APUS_PKCS12_FAILED;
            }
            const ASN1_OCTET_STRING *id = apus_pkcs12_key_id(bag);
            if (id != NULL) X509_keyid_set1(certificate, ASN1_STRING_get0_data(id), ASN1_STRING_length(id));
        } else if (kind == NID_safeContentsBag && depth < APUS_PKCS12_DEPTH_MAX) {
            const int result = apus_pkcs12_add_bags(contents, PKCS12_SAFEBAG_get0_safes(bag), depth + 1);
            if (result != APUS_PKCS12_LOADED) return result;
        }
    }
    return APUS_PKCS12_LOADED;
}

static inline int apus_pkcs12_add_parts(apus_pkcs12 *contents, const PKCS12 *store) {
    STACK_OF(PKCS7) *parts = PKCS12_unpack_authsafes(store);
    contents->certificates = sk_X509_new_null();
    int result = parts != NULL && contents->certificates != NULL ? APUS_PKCS12_LOADED : APUS_PKCS12_FAILED;
    for (int index = 0; result == APUS_PKCS12_LOADED && index < sk_PKCS7_num(parts); index++) {
        PKCS7 *part = sk_PKCS7_value(parts, index);
        const int is_encrypted = PKCS7_type_is_encrypted(part);
        if (!is_encrypted && !PKCS7_type_is_data(part)) continue;
        STACK_OF(PKCS12_SAFEBAG) *bags = is_encrypted
            ? PKCS12_unpack_p7encdata(part, contents->password, contents->password == NULL ? 0 : -1)
            : PKCS12_unpack_p7data(part);
        if (bags == NULL) result = is_encrypted ? APUS_PKCS12_WRONG_PASSWORD : APUS_PKCS12_FAILED;
        else result = apus_pkcs12_add_bags(contents, bags, 0);
        sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    }
    sk_PKCS7_pop_free(parts, PKCS7_free);
    return result;
}

/// Whether the MAC of a store, if it has one, fits the password. Java does not check a trust store without a password.
static inline int apus_pkcs12_verify(apus_pkcs12 *contents, PKCS12 *store) {
    if (!PKCS12_mac_present(store) || PKCS12_verify_mac(store, contents->password, -1) == 1) return 1;
    if (contents->password[0] != 0) return 0;
    // Some tools encode an empty password without its terminator.
    if (PKCS12_verify_mac(store, NULL, 0) != 1) return !contents->wants_keys;
    contents->password = NULL;
    return 1;
}

/// Whether a call has failed because OpenSSL lacks an algorithm. Forgets the errors.
static inline int apus_pkcs12_lacks_algorithm(void) {
    int result = 0;
    for (unsigned long code; (code = ERR_get_error()) != 0;) result |= ERR_GET_REASON(code) == ERR_R_UNSUPPORTED;
    return result;
}

/// Reads a store. The caller clears `contents`, also after a failure.
static inline int apus_pkcs12_read(apus_pkcs12 *contents, const void *bytes, int count) {
    ERR_clear_error();
    const unsigned char *cursor = (const unsigned char *)bytes;
    PKCS12 *store = d2i_PKCS12(NULL, &cursor, count);
    if (store == NULL) return APUS_PKCS12_FAILED;
    int result = apus_pkcs12_verify(contents, store) ? apus_pkcs12_add_parts(contents, store)
                                                     : APUS_PKCS12_WRONG_PASSWORD;
    // Java before 11.0.12 and OpenSSL before 3 encrypt with RC2. Its provider adds no cipher suites to TLS.
    if (result < 0 && contents->certificates != NULL && apus_pkcs12_lacks_algorithm()) {
        apus_pkcs12_clear(contents);
        const int has_legacy = OSSL_PROVIDER_try_load(NULL, "legacy", 1) != NULL;
        result = has_legacy ? apus_pkcs12_add_parts(contents, store) : APUS_PKCS12_FAILED;
    }
    if (result != APUS_PKCS12_FAILED) ERR_clear_error();
    PKCS12_free(store);
    return result;
}

/// Adds the issuers of the context's current certificate to its chain.
static inline int apus_pkcs12_use_chain(SSL_CTX *context, X509 *certificate, STACK_OF(X509) *certificates) {
    SSL_CTX_clear_chain_certs(context);
    for (int depth = 0; depth < APUS_PKCS12_DEPTH_MAX; depth++) {
        if (X509_check_issued(certificate, certificate) == X509_V_OK) break;
        X509 *issuer = NULL;
        for (int index = 0; index < sk_X509_num(certificates); index++) {
            X509 *candidate = sk_X509_value(certificates, index);
            if (X509_check_issued(candidate, certificate) != X509_V_OK) continue;
            // A store may still have the expired certificate of a renewed authority.
            if (issuer == NULL || X509_cmp_current_time(X509_get0_notAfter(issuer)) < 0) issuer = candidate;
        }
        if (issuer == NULL) break;
        if (SSL_CTX_add1_chain_cert(context, issuer) != 1) return 0;
        certificate = issuer;
    }
    return 1;
}

/// The certificate of a key: the one with its `localKeyID`, or else the first one for its public key. NULL if there is none.
static inline X509 *apus_pkcs12_certificate(const apus_pkcs12 *contents, int key) {
    const ASN1_OCTET_STRING *wanted = contents->key_ids[key];
    X509 *first = NULL;
    for (int index = 0; index < sk_X509_num(contents->certificates); index++) {
        X509 *candidate = sk_X509_value(contents->certificates, index);
        if (X509_check_private_key(candidate, contents->keys[key]) != 1) continue;
        int count = 0;
        const unsigned char *id = X509_keyid_get0(candidate, &count);
        if (wanted != NULL && id != NULL && count > 0 && count == ASN1_STRING_length(wanted)
            && memcmp(id, ASN1_STRING_get0_data(wanted), (size_t)count) == 0) return candidate;
        if (first == NULL) first = candidate;
    }
    return first;
}

/// Loads the first key of each type from a store, with its certificate and its chain. `key_password` may be NULL.
static inline int apus_tls_use_pkcs12(
    SSL_CTX *context, const void *bytes, int count, const char *password, const char *key_password) {
    apus_pkcs12 contents = {.password = password, .key_password = key_password, .wants_keys = 1};
    int result = apus_pkcs12_read(&contents, bytes, count), used = 0;
    // Backwards, because a key replaces an earlier one of its type.
    for (int index = contents.key_count - 1; result == APUS_PKCS12_LOADED && index >= 0; index--) {
        X509 *certificate = apus_pkcs12_certificate(&contents, index);
        ERR_clear_error();
        if (certificate == NULL) continue;
        used++;
        result = SSL_CTX_use_certificate(context, certificate) == 1
            && SSL_CTX_use_PrivateKey(context, contents.keys[index]) == 1
            && apus_pkcs12_use_chain(context, certificate, contents.certificates);
    }
    apus_pkcs12_clear(&contents);
    return result == APUS_PKCS12_LOADED && used == 0 ? APUS_PKCS12_EMPTY : result;
}

/// Trusts all certificates of a store, which must contain at least one.
static inline int apus_tls_trust_pkcs12(
    SSL_CTX *context, const void *bytes, int count, const char *password, int is_server) {
    apus_pkcs12 contents = {.password = password};
    int result = apus_pkcs12_read(&contents, bytes, count);
    if (result == APUS_PKCS12_LOADED && sk_X509_num(contents.certificates) == 0) result = APUS_PKCS12_EMPTY;
    for (int index = 0; result == APUS_PKCS12_LOADED && index < sk_X509_num(contents.certificates); index++) {
        result = apus_tls_trust(context, sk_X509_value(contents.certificates, index), is_server) == 1;
    }
    apus_pkcs12_clear(&contents);
    return result;
}

#endif
