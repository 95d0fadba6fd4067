# Three nodes in three zones. Clients use localhost:9092, 9192 and 9292 on the host, and apus-1:19092, apus-2:19092 and
# apus-3:19092 in containers of this project.
name: apus-three-zones

x-node: &node
  # `make image` builds it.
  image: ${APUS_IMAGE:-apus:latest}
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  stop_grace_period: 3m
  healthcheck:
    test: [CMD, apus, health, --ready, "http://localhost:9404"]
    interval: 2s
    start_period: 10m

x-configs: &configs
  CLUSTER_ID: ${CLUSTER_ID:-YXB1cy10aHJlZS16b25lcw}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@apus-1:19093,2@apus-2:19093,3@apus-3:19093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: HOST://:9092,CONTAINERS://:19092,CONTROLLER://:19093,INTERNAL://:19094
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,CONTAINERS:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT
  KAFKA_REPLICA_SELECTOR_CLASS: org.apache.kafka.common.replica.RackAwareReplicaSelector
  KAFKA_APUS_HTTP_LISTENER: ":9404"

services:
  apus-1:
    <<: *node
    environment:
      <<: *configs
      KAFKA_NODE_ID: 1
      KAFKA_BROKER_RACK: zone-1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,CONTAINERS://apus-1:19092,CONTROLLER://apus-1:19093,INTERNAL://apus-1:19094
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data-1:/var/lib/kafka/data"]

  apus-2:
    <<: *node
    environment:
      <<: *configs
      KAFKA_NODE_ID: 2
      KAFKA_BROKER_RACK: zone-2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9192,CONTAINERS://apus-2:19092,CONTROLLER://apus-2:19093,INTERNAL://apus-2:19094
    ports: ["127.0.0.1:9192:9092"]
    volumes: ["data-2:/var/lib/kafka/data"]

  apus-3:
    <<: *node
    environment:
      <<: *configs
      KAFKA_NODE_ID: 3
      KAFKA_BROKER_RACK: zone-3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9292,CONTAINERS://apus-3:19092,CONTROLLER://apus-3:19093,INTERNAL://apus-3:19094
    ports: ["127.0.0.1:9292:9092"]
    volumes: ["data-3:/var/lib/kafka/data"]

volumes:
  data-1:
  data-2:
  data-3:
