# Required, and fixed for the life of the cluster. `apus storage random-uuid` creates one.
clusterId: ""

image:
  # Required: where you have pushed the image of `make image`.
  repository: ""
  # Default: the appVersion of the chart.
  tag: ""
  # Such as sha256:…. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The controllers have the node ids from 0. Their number cannot change.
controllers:
  replicas: 3
  # If true, no controller starts a new cluster. `helm upgrade` finds that out itself, but `helm template` cannot.
  hasRun: false
  # The id of a controller that has lost its volume and may be formatted again. Remove it when that controller is ready.
  # replaced: 1
  storage:
    size: 8Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  # Configs of the controllers only. They take precedence over `config`.
  config: {}

brokers:
  storage:
    size: 100Gi
    className: ""
  resources:
    requests: {cpu: 500m, memory: 1Gi}
  # Configs of the brokers only. They take precedence over `config`.
  config: {}

# One StatefulSet for each zone. The name is the broker.rack, and the node ids count up from firstId. If the zone's
# label on Kubernetes nodes differs from the name, add labelValue.
zones:
  - {name: zone-a, firstId: 100, replicas: 1}
  - {name: zone-b, firstId: 200, replicas: 1}
  - {name: zone-c, firstId: 300, replicas: 1}

# The label of Kubernetes nodes that has the names of the zones. If it is empty, pods run on any node.
zoneLabel: topology.kubernetes.io/zone

# The ids of brokers that `apus brokers decommission` has emptied. An upgrade refuses to remove any other broker, and
# to keep or add one of these.
decommissioned: []

# Configs of all nodes, which take precedence over those of the chart. The listeners are CLIENTS, INTERNAL, CONTROLLER
# and EXTERNAL. super.users, config.providers, apus.management.hosts and apus.connect.allowed.urls add to the chart's lists.
config: {}

# Restarts the nodes one at a time after a change, and guards upgrades and rollbacks.
keeper:
  enabled: true
  # A whole reference, for the keeper, the guard and `helm test`. Default: the image of the nodes.
  image: ""
  resources:
    requests: {cpu: 10m, memory: 64Mi}

# TLS on all listeners.
tls:
  # A Secret with tls.crt, tls.key and ca.crt. Nodes load a renewed one without a restart.
  secretName: ""
  # Lets cert-manager fill that Secret, such as {name: company-ca, kind: ClusterIssuer}.
  issuerRef: {}
  # A Secret whose ca.crt the nodes trust instead.
  caSecretName: ""

# Logins on all listeners, and ACLs.
sasl:
  # A Secret with the passwords of `admin` and of the nodeUsers. The keys are the names.
  secretName: ""
  # Whether the guard generates that Secret, as RELEASE-logins, if you name none. With false, any pod is then an
  # administrator. Default: true for a new release, unless `config` has listener.security.protocol.map. Upgrades keep it.
  # generate: true
  # Nodes log in to each other as the first, and accept all.
  nodeUsers: [node]

# Lets only the nodes reach their internal listeners, and only pods of this namespace reach port 9092.
networkPolicy:
  # Default: true if the release began with generated passwords.
  # enabled: true
  # More peers for port 9092, such as [{namespaceSelector: {matchLabels: {team: shop}}}].
  clients: []

# Allows an upgrade to switch tls or sasl on or off. You must then restart all nodes together.
allowDowntime: false

# The console and the HTTP API, on port 8080 of the brokers.
console:
  enabled: false
  # Without both tls and sasl, only `kubectl port-forward` reaches the console, unless this is true.
  allowInsecure: false
  ingress:
    # Creates an Ingress.
    host: ""
    className: ""
    tlsSecretName: ""
    annotations: {}

# Single sign-on with OpenID Connect. It needs console and sasl. Other apus.oidc.* configs go into `config`.
signOn:
  issuer: ""
  clientId: ""
  # A Secret with signingKey, for `apus login`, and with clientSecret unless the client is public.
  secretName: ""
  # The URLs of the console. Default: that of console.ingress, or else of a port-forward to localhost:8080.
  redirectUrls: []

# Clusters of Kafka Connect workers, by name. A name has lower-case letters, digits, '-' and '.'.
connect: {}
#   etl:
#     # Required: an image with bash, Java, Kafka 4.2 or later in /opt/kafka, and your plugins in /opt/connectors.
#     image: apache/kafka:4.3.1
#     # A Secret with two passwords: `login` for the workers and connectors if sasl is set, and `port` for the workers' port.
#     secretName: ""
#     # Sets no password on the port, so that only the NetworkPolicy protects the connectors and their secrets.
#     openPort: false
#     # With sasl, the connectors may create, read and write these topics.
#     topicPrefixes: []
#     # A Secret whose keys the connectors name as ${dir:/etc/kafka/secrets:KEY}.
#     filesSecret: ""
#     replicas: 1
#     # Adds workers up to this number: by CPU, or with prometheusUrl by KEDA, one for every tasksPerWorker tasks.
#     maxReplicas: null
#     prometheusUrl: ""
#     tasksPerWorker: 8
#     # Configs of the workers. They go into a ConfigMap, so refer to filesSecret for passwords.
#     config: {}
#     # Logs whole messages and the output of plugins, which can have secrets.
#     logMessages: false
#     javaOptions: [-Xmx1g]
#     resources:
#       requests: {cpu: 500m, memory: 1536Mi}
#     # An existing service account, such as one with a cloud's role.
#     serviceAccountName: ""
#     podAnnotations: {}

# Access for Kafka clients outside Kubernetes. In host and annotations, {id} is a broker's id, or "bootstrap".
external:
  # LoadBalancer, NodePort or TLSRoute.
  type: ""
  # Such as "kafka-{id}.example.com". The default for NodePort is the IP address of the broker's Kubernetes node.
  host: ""
  # The port that clients use: by default 9095, 30000 for NodePort and 443 for TLSRoute. NodePort adds the broker's id.
  # port: 9095
  # Of the Services.
  annotations: {}
  # Another host, port or more annotations for one id, such as {"100": {host: 203.0.113.7}}.
  overrides: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  # The Gateways of a TLSRoute, such as [{name: edge, namespace: gateways}].
  parentRefs: []
  # Allows access from outside without both tls and sasl.
  allowInsecure: false

# The store of tiered and cloud topics.
objectStore:
  # s3://bucket/prefix
  url: ""
  region: ""
  endpoint: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Without it, nodes use the role of their service account.
  secretName: ""

# The service account of the nodes. It needs no permissions in Kubernetes.
serviceAccount:
  create: false
  # The default for a created one is the name of the release.
  name: ""
  annotations: {}

# Objects for the Prometheus Operator, and for the sidecar of Grafana.
metrics:
  # A Secret whose key `token` lets monitors see the names of topics and groups. With logins, the guard generates
  # RELEASE-metrics by default.
  secretName: ""
  serviceMonitor: {enabled: false, labels: {}, interval: 30s}
  rules: {enabled: false, labels: {}}
  dashboard: {enabled: false, labels: {}, annotations: {}}
  # The series of kafka_exporter. With serviceMonitor, a Probe scrapes them.
  kafkaExporter: {enabled: false}

# Topics, users, ACLs and other documents for `apus apply`, which a Job runs after each install and upgrade.
resources: []
apply:
  # More arguments, such as [--prune].
  args: []
  # Secrets with passwords. A resource names one of their keys as the file .secrets/NAME/KEY. A KafkaUser needs no entry.
  secrets: []
  resources:
    requests: {cpu: 10m, memory: 64Mi}

# A Secret whose files appear in /etc/kafka/secrets, such as key stores.
filesSecret: ""
# A Secret whose keys are KAFKA_* variables, for configs with passwords.
environmentSecret: ""
# A Secret with client.properties, for the Job and `helm test`. Set it if you secure the listeners with `config`.
clientSecret: ""

# The Service for clients. Default: the name of the release.
serviceName: ""
clusterDomain: cluster.local
# The user and group of all pods. With "auto", the platform chooses them, as OpenShift does.
userId: 1000
priorityClassName: ""
# Of all objects and pods.
commonLabels: {}
podLabels: {}
# Of the nodes' pods.
podAnnotations: {}
# Of the pods of the keeper, the Jobs and the test.
toolAnnotations: {}
nodeSelector: {}
tolerations: []
