#!/usr/bin/env bash
# worker.sh run [JAVA_OPTION...] | probe | alive HOST:PORT | check_passwords: for the containers that have Kafka's image.
# Each start writes the files with passwords again, into memory. The config provider of connectors cannot read them.
set -euo pipefail
shopt -s nullglob
umask 077
fail() { echo "connect.$CONNECT_NAME: $*" >&2; exit 1; }

files=/etc/apus/worker private=/run/apus secret=/etc/apus/passwords libs=/opt/kafka/libs
basic=org.apache.kafka.connect.rest.basic.auth.extension

# Sets `password` to a key of the Secret. Its characters need no escapes in properties or JAAS.
read_password() {
    IFS= read -r -d '' password <"$secret/$1" || true
    [[ $password =~ ^[A-Za-z0-9+/_.-][A-Za-z0-9+/=_.-]*$ ]] ||
        fail "the password '$1' of secretName must consist of letters, digits and +/=_.- without a line break"
}

worker_configs() {
    if [[ -d /opt/connectors ]]; then echo plugin.path=/opt/connectors; fi
    # The configs that follow can give a converter another login.
    logins
    cat $files/worker.properties
    # Workers forward requests to their leader at this address.
    if [[ $POD_IP == *:* ]]; then POD_IP="[$POD_IP]"; fi
    echo "rest.advertised.host.name=$POD_IP"
}

logins() {
    [[ -e $secret/login ]] || return 0
    read_password login
    for prefix in "" producer. consumer. admin. key.converter. value.converter.; do
        if [[ $prefix ]]; then user=$CONNECT_NAME.connect; else user=connect-$CONNECT_NAME.worker; fi
        echo "${prefix}sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required" \
            "username=\"$user\" password=\"$password\";"
    done
}

run() {
    local class_path=""
    for jar in "$libs"/*.jar; do
        # The file connectors could read the worker's passwords.
        [[ $jar == */connect-file-* ]] || class_path+=:$jar
    done
    [[ $class_path == */connect-runtime-* && ! $class_path =~ /connect-runtime-([0-3]|4\.[01])\. ]] ||
        fail "the image needs Kafka 4.2 or later in /opt/kafka; build it from apache/kafka"
    worker_configs >$private/worker.properties
    password=""
    if [[ -e $secret/port ]]; then
        [[ $class_path == */connect-basic-auth-extension-* ]] ||
            fail "$libs has no connect-basic-auth-extension-*.jar, which protects the port; add it, or set openPort"
        read_password port
        echo "apus=$password" >$private/users
        echo "KafkaConnect { $basic.PropertyFileLoginModule required file=\"$private/users\"; };" >$private/jaas.conf
        echo "rest.extension.classes=$basic.BasicAuthSecurityRestExtension" >>$private/worker.properties
        set -- "$@" -Djava.security.auth.login.config=$private/jaas.conf
    fi
    printf %s "apus:$password" | base64 | tr -d '\n' >$private/authorization
    # With automatic providers, the config of a connector could declare one that reads any file.
    set -- -XX:+ExitOnOutOfMemoryError -Dorg.apache.kafka.automatic.config.providers=none \
        -Dlog4j2.configurationFile=$files/log4j2.properties "$@" -cp "${class_path#:}" \
        org.apache.kafka.connect.cli.ConnectDistributed $private/worker.properties
    if [[ $LOG_MESSAGES == true ]]; then exec java -Dlog.appender=whole "$@"; fi
    # Plugins may print secrets, so the output is dropped. The dry run shows Java's own errors first.
    java --dry-run "$@"
    # Log4j opens descriptor 3 again, which needs a pipe that belongs to this user.
    exec 3> >(cat)
    exec java -Dlog.appender=filtered "$@" >/dev/null 2>&1
}

# The kubelet cannot take the password of an HTTP probe from a Secret.
probe() {
    exec 3<>/dev/tcp/127.0.0.1/8083
    printf 'GET /health HTTP/1.0\r\nAuthorization: Basic %s\r\n\r\n' "$(<$private/authorization)" >&3
    read -r -d '' -t 15 _ status _ <&3 || true
    [[ $status == 200 ]] || fail "/health answers ${status:-nothing}"
}

# /health also fails while the brokers are down, and a restart does not help then.
alive() {
    bash "$0" probe || ! timeout 3 bash -c ": </dev/tcp/${1/://}"
}

# The Job must not replace the passwords of running workers with ones that new workers refuse.
check_passwords() {
    if [[ -e $secret/login ]]; then read_password login; fi
    if [[ -e $secret/port ]]; then read_password port; fi
}

"$@"
