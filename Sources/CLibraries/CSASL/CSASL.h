#ifndef APUS_CSASL_H
#define APUS_CSASL_H

#include <pthread.h>
#include <sasl/sasl.h>
#include <sasl/saslplug.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

// MARK: Callbacks

/// The only options. Others, such as those of files in /etc/sasl2, are ignored.
static inline int apus_sasl_option(
    void *context, const char *plugin, const char *option, const char **result, unsigned *length) {
    (void)context;
    (void)plugin;
    static const char *const options[][2] = {
        {"mech_list", "PLAIN"},
        {"canon_user_plugin", "apus"},
        // Passwords are checked only by the callback of this program, not by a plugin.
        {"pwcheck_method", "auxprop"},
        {"auxprop_plugin", "none"},
    };
    for (size_t index = 0; index < sizeof options / sizeof options[0]; index++) {
        if (strcmp(option, options[index][0]) != 0) continue;
        *result = options[index][1];
        if (length != NULL) *length = (unsigned)strlen(*result);
        return SASL_OK;
    }
    return SASL_FAIL;
}

/// Logs nothing, because messages of the library contain input of clients.
static inline int apus_sasl_log(void *context, int level, const char *message) {
    (void)context;
    (void)level;
    (void)message;
    return SASL_OK;
}

/// A directory without files, so that the library reads no configuration.
static inline int apus_sasl_configuration_path(void *context, char **path) {
    (void)context;
    *path = strdup("/dev/null");
    return *path != NULL ? SASL_OK : SASL_NOMEM;
}

/// Loads only the PLAIN plugin.
static inline int apus_sasl_verify_file(void *context, const char *file, sasl_verify_type_t type) {
    (void)context;
    if (type != SASL_VRFY_PLUGIN) return SASL_CONTINUE;
    const char *name = strrchr(file, '/');
    name = name != NULL ? name + 1 : file;
    return strncmp(name, "libplain.", strlen("libplain.")) == 0 ? SASL_OK : SASL_CONTINUE;
}

/// Makes the library load the plugin of the tarball or the wheel, if the program is part of one.
static inline int apus_sasl_prefer_bundled_plugin(void) {
    static const char suffix[] = "/../lib/apus/sasl2";
    char path[4096 + sizeof suffix] = {0};
    if (readlink("/proc/self/exe", path, sizeof path - sizeof suffix) <= 0) return SASL_OK;
    char *name = strrchr(path, '/');
    if (name == NULL) return SASL_OK;
    memcpy(name, suffix, sizeof suffix);
    return access(path, F_OK) == 0 ? sasl_set_path(SASL_PATH_TYPE_PLUGIN, path) : SASL_OK;
}

// MARK: Names

/// Leaves user names unchanged. The library's own plugin would trim spaces.
static inline int apus_sasl_keep_name(
    void *global, sasl_server_params_t *parameters, const char *name, unsigned count, unsigned flags, char *kept,
    unsigned capacity, unsigned *kept_count) {
    (void)global;
    (void)parameters;
    (void)flags;
    if (count >= capacity) return SASL_BUFOVER;
    memmove(kept, name, count);
    kept[count] = 0;
    *kept_count = count;
    return SASL_OK;
}

static inline int apus_sasl_names_plugin(
    const sasl_utils_t *utilities, int version_max, int *version, sasl_canonuser_plug_t **plugin, const char *name) {
    (void)utilities;
    (void)name;
    static char plugin_name[] = "apus";
    static sasl_canonuser_plug_t made;
    if (version_max < SASL_CANONUSER_PLUG_VERSION) return SASL_BADVERS;
    made.name = plugin_name;
    made.canon_user_server = apus_sasl_keep_name;
    *version = SASL_CANONUSER_PLUG_VERSION;
    *plugin = &made;
    return SASL_OK;
}

// MARK: Threads

static inline void *apus_sasl_mutex_new(void) {
    pthread_mutex_t *mutex = (pthread_mutex_t *)malloc(sizeof(pthread_mutex_t));
    if (mutex != NULL) pthread_mutex_init(mutex, NULL);
    return mutex;
}

static inline int apus_sasl_mutex_lock(void *mutex) { return pthread_mutex_lock((pthread_mutex_t *)mutex); }

static inline int apus_sasl_mutex_unlock(void *mutex) { return pthread_mutex_unlock((pthread_mutex_t *)mutex); }

static inline void apus_sasl_mutex_free(void *mutex) {
    pthread_mutex_destroy((pthread_mutex_t *)mutex);
    free(mutex);
}

// MARK: Logins

/// Initializes the library. Call it once per process before anything else. Returns SASL_OK, or an error of the library:
/// SASL_NOMECH if the PLAIN plugin is not installed.
static inline int apus_sasl_begin(void) {
    static const sasl_callback_t callbacks[] = {
        {SASL_CB_GETOPT, (int (*)(void))apus_sasl_option, NULL},
        {SASL_CB_LOG, (int (*)(void))apus_sasl_log, NULL},
        {SASL_CB_GETCONFPATH, (int (*)(void))apus_sasl_configuration_path, NULL},
        {SASL_CB_VERIFYFILE, (int (*)(void))apus_sasl_verify_file, NULL},
        {SASL_CB_LIST_END, NULL, NULL},
    };
    sasl_set_mutex(apus_sasl_mutex_new, apus_sasl_mutex_lock, apus_sasl_mutex_unlock, apus_sasl_mutex_free);
    int result = apus_sasl_prefer_bundled_plugin();
    if (result == SASL_OK) result = sasl_server_init(callbacks, "apus");
    if (result == SASL_OK) result = sasl_canonuser_add_plugin("apus", apus_sasl_names_plugin);
    if (result != SASL_OK) return result;
    const char **mechanisms = sasl_global_listmech();
    for (; mechanisms != NULL && *mechanisms != NULL; mechanisms++) {
        if (strcmp(*mechanisms, "PLAIN") == 0) return SASL_OK;
    }
    return SASL_NOMECH;
}

/// Returns 1 if the password of `count` bytes is correct.
typedef int (*apus_sasl_check)(void *context, const char *user, const char *password, unsigned count);

typedef struct {
    apus_sasl_check check;
    void *context;
} apus_sasl_question;

static inline int apus_sasl_check_password(
    sasl_conn_t *connection, void *context, const char *user, const char *password, unsigned count,
    struct propctx *properties) {
    (void)connection;
    (void)properties;
    const apus_sasl_question *question = (const apus_sasl_question *)context;
    return question->check(question->context, user, password, count) == 1 ? SASL_OK : SASL_BADAUTH;
}

/// Authenticates a client with PLAIN from its only token. Returns SASL_OK if `check` accepted the password, otherwise
/// an error of the library: SASL_NOAUTHZ if the client wants to act as another user.
static inline int apus_sasl_login_plain(const char *token, unsigned count, apus_sasl_check check, void *context) {
    apus_sasl_question question = {check, context};
    const sasl_callback_t callbacks[] = {
        {SASL_CB_SERVER_USERDB_CHECKPASS, (int (*)(void))apus_sasl_check_password, &question},
        {SASL_CB_LIST_END, NULL, NULL},
    };
    sasl_conn_t *connection = NULL;
    // Without a host name the library would look one up.
    int result = sasl_server_new("kafka", "localhost", NULL, NULL, NULL, callbacks, SASL_SUCCESS_DATA, &connection);
    if (result != SASL_OK) return result;
    // Use the library only for authentication, not for encryption.
    sasl_security_properties_t properties;
    memset(&properties, 0, sizeof properties);
    result = sasl_setprop(connection, SASL_SEC_PROPS, &properties);
    const char *answer = NULL;
    unsigned answer_count = 0;
    if (result == SASL_OK) result = sasl_server_start(connection, "PLAIN", token, count, &answer, &answer_count);
    sasl_dispose(&connection);
    return result;
}

#endif
