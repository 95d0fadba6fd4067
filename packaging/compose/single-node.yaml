# One node, for development. Clients use localhost:9092 on the host, and apus:19092 in containers of this project.
name: apus-single-node

services:
  apus:
    # `make image` builds it.
    image: ${APUS_IMAGE:-apus:latest}
    pull_policy: never
    environment:
      CLUSTER_ID: ${CLUSTER_ID:-YXB1cy1zaW5nbGUtbm9kZQ}
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:19093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: HOST://:9092,CONTAINERS://:19092,CONTROLLER://localhost:19093
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,CONTAINERS://apus:19092
      KAFKA_INTER_BROKER_LISTENER_NAME: CONTAINERS
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,CONTAINERS:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_APUS_HTTP_LISTENER: ":9404"
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data:/var/lib/kafka/data"]
    read_only: true
    cap_drop: [ALL]
    stop_grace_period: 3m
    healthcheck:
      test: [CMD, apus, health, --ready, "http://localhost:9404"]
      interval: 2s
      start_period: 10m

volumes:
  data:
