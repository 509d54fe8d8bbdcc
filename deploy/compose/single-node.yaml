# One node with its store on a volume. From the root of the clone:
#
#   docker compose -f deploy/compose/single-node.yaml up --build --wait
#
# The broker asks for no login, so its ports are published on 127.0.0.1.
# For other machines, replace AUTHENTICATION_ENABLE with logins (see docs/security.md), and then set BIND_ADDRESS=0.0.0.0.
name: polymq

services:
  polymq:
    build: ../..
    restart: unless-stopped
    # Longer than SHUTDOWN_GRACE_MS: the broker writes a checkpoint after it has drained.
    stop_grace_period: 60s
    # Add any setting from docs/settings.md here.
    environment:
      AUTHENTICATION_ENABLE: 'false'
      LOG_LEVEL: info
      # Kafka clients outside the Compose network are told this host. For other machines, put this machine's name here.
      CONNECTORS_KAFKA_PUBLISHED_HOST: localhost
    ports:
      - '${BIND_ADDRESS:-127.0.0.1}:8080:8080' # Console, admin API, probes and metrics
      - '${BIND_ADDRESS:-127.0.0.1}:4566:4566' # SQS and SNS
      - '${BIND_ADDRESS:-127.0.0.1}:8085:8085' # Pub/Sub
      - '${BIND_ADDRESS:-127.0.0.1}:5672:5672' # AMQP
      - '${BIND_ADDRESS:-127.0.0.1}:61613:61613' # STOMP
      - '${BIND_ADDRESS:-127.0.0.1}:15674:15674' # STOMP over WebSocket
      - '${BIND_ADDRESS:-127.0.0.1}:9092:9092' # Kafka
      - '${BIND_ADDRESS:-127.0.0.1}:5300:5300' # Service Bus
      - '${BIND_ADDRESS:-127.0.0.1}:1883:1883' # MQTT
      - '${BIND_ADDRESS:-127.0.0.1}:8083:8083' # MQTT over WebSocket
      - '${BIND_ADDRESS:-127.0.0.1}:50000:50000' # Native gRPC
      - '${BIND_ADDRESS:-127.0.0.1}:9090:9090' # Native REST
    volumes:
      - data:/data
    read_only: true
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']

volumes:
  data:
