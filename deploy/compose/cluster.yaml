# Three Polymq nodes on three NATS servers. From the root of the clone:
#
#   docker compose -f deploy/compose/cluster.yaml up --build --wait
#
# Every node serves every client. Node 1 is published on the usual ports, node 2 on those plus 100, and node 3 on those plus 200.
# The nodes ask for no login, so their ports are published on 127.0.0.1. NATS is reachable only inside the Compose network.
# For other machines, replace AUTHENTICATION_ENABLE with logins (see docs/security.md), and then set BIND_ADDRESS=0.0.0.0.
name: polymq-cluster

x-nats: &nats # Use NATS 2.12 or later. Older servers can keep a wrong replica after a network partition.
  image: nats:2.15-alpine
  restart: unless-stopped
  environment:
    GOGC: '25' # Halves NATS's memory under load.
  healthcheck:
    test: [CMD, wget, -q, -O, /dev/null, 'http://127.0.0.1:8222/healthz']
    interval: 5s
    timeout: 3s
    retries: 5
    start_period: 1m

x-polymq: &polymq
  build: ../..
  restart: unless-stopped
  # A node hands over its partitions and then drains its clients. Each step may take SHUTDOWN_GRACE_MS.
  stop_grace_period: 60s
  # Add any setting from docs/settings.md here. All nodes need the same settings, except for Kafka's addresses.
  environment: &settings
    AUTHENTICATION_ENABLE: 'false'
    STORE_ENGINE: nats
    NATS_URL: nats-1:4222,nats-2:4222,nats-3:4222
    NATS_MONITOR_URL: http://nats-1:8222,http://nats-2:8222,http://nats-3:8222
    NATS_REPLICAS: '3'
    # A new cluster gets seven partitions and spreads AMQP's queues, so it can grow to six nodes.
    NATS_INITIAL_NODES: '3'
    # An existing cluster keeps its partitions, unless you raise this above their number.
    NATS_PARTITIONS: '4'
  depends_on:
    nats-1: { condition: service_healthy }
    nats-2: { condition: service_healthy }
    nats-3: { condition: service_healthy }
  # Other containers in this network reach the nodes under the one name `polymq`.
  networks:
    default:
      aliases: [polymq]
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

services:
  nats-1:
    <<: *nats
    command: [nats-server, --config, /etc/nats/nats.conf, --name, nats-1]
    volumes:
      - ./nats.conf:/etc/nats/nats.conf:ro
      - nats-1:/data

  nats-2:
    <<: *nats
    command: [nats-server, --config, /etc/nats/nats.conf, --name, nats-2]
    volumes:
      - ./nats.conf:/etc/nats/nats.conf:ro
      - nats-2:/data

  nats-3:
    <<: *nats
    command: [nats-server, --config, /etc/nats/nats.conf, --name, nats-3]
    volumes:
      - ./nats.conf:/etc/nats/nats.conf:ro
      - nats-3:/data

  polymq-1:
    <<: *polymq
    environment:
      <<: *settings
      # Kafka clients on this machine use the published port, and other containers use polymq:19092.
      # For other machines, put this machine's name in place of localhost.
      CONNECTORS_KAFKA_LISTENERS: >-
        [{ "name": "host", "port": 9092, "advertisedHost": "localhost", "advertisedPort": 9092 },
        { "name": "network", "port": 19092, "advertisedHost": "polymq-1" }]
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

  polymq-2:
    <<: *polymq
    environment:
      <<: *settings
      CONNECTORS_KAFKA_LISTENERS: >-
        [{ "name": "host", "port": 9092, "advertisedHost": "localhost", "advertisedPort": 9192 },
        { "name": "network", "port": 19092, "advertisedHost": "polymq-2" }]
    ports:
      - '${BIND_ADDRESS:-127.0.0.1}:8180:8080'
      - '${BIND_ADDRESS:-127.0.0.1}:4666:4566'
      - '${BIND_ADDRESS:-127.0.0.1}:8185:8085'
      - '${BIND_ADDRESS:-127.0.0.1}:5772:5672'
      - '${BIND_ADDRESS:-127.0.0.1}:61713:61613'
      - '${BIND_ADDRESS:-127.0.0.1}:15774:15674'
      - '${BIND_ADDRESS:-127.0.0.1}:9192:9092'
      - '${BIND_ADDRESS:-127.0.0.1}:5400:5300'
      - '${BIND_ADDRESS:-127.0.0.1}:1983:1883'
      - '${BIND_ADDRESS:-127.0.0.1}:8183:8083'
      - '${BIND_ADDRESS:-127.0.0.1}:50100:50000'
      - '${BIND_ADDRESS:-127.0.0.1}:9190:9090'

  polymq-3:
    <<: *polymq
    environment:
      <<: *settings
      CONNECTORS_KAFKA_LISTENERS: >-
        [{ "name": "host", "port": 9092, "advertisedHost": "localhost", "advertisedPort": 9292 },
        { "name": "network", "port": 19092, "advertisedHost": "polymq-3" }]
    ports:
      - '${BIND_ADDRESS:-127.0.0.1}:8280:8080'
      - '${BIND_ADDRESS:-127.0.0.1}:4766:4566'
      - '${BIND_ADDRESS:-127.0.0.1}:8285:8085'
      - '${BIND_ADDRESS:-127.0.0.1}:5872:5672'
      - '${BIND_ADDRESS:-127.0.0.1}:61813:61613'
      - '${BIND_ADDRESS:-127.0.0.1}:15874:15674'
      - '${BIND_ADDRESS:-127.0.0.1}:9292:9092'
      - '${BIND_ADDRESS:-127.0.0.1}:5500:5300'
      - '${BIND_ADDRESS:-127.0.0.1}:2083:1883'
      - '${BIND_ADDRESS:-127.0.0.1}:8283:8083'
      - '${BIND_ADDRESS:-127.0.0.1}:50200:50000'
      - '${BIND_ADDRESS:-127.0.0.1}:9290:9090'

volumes:
  nats-1:
  nats-2:
  nats-3:
