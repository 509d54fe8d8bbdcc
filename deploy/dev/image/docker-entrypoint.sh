#!/bin/sh
# The dev image's entry point. Testcontainers for Java calls it by this name.
case "${1:-}" in
  '' | -*) ;;
  dev | rabbitmq-server) shift ;;
  *)
    if command -v "$1" >/dev/null 2>&1; then exec "$@"; fi
    exec polymq "$@"
    ;;
esac

# Of RabbitMQ's configuration, only the path of the definitions file is read.
folder=$(dirname "${RABBITMQ_CONFIG_FILE:-/etc/rabbitmq/rabbitmq.conf}")
definitions=$(cat "$folder"/*.conf "$folder"/conf.d/*.conf 2>/dev/null | tr -d '\r' |
  sed -nE 's/^ *((management\.)?load_definitions|definitions\.local\.path) *= *([^ #]+).*/\3/p' | tail -n 1)
export CONNECTORS_AMQP_DEFINITIONS="${CONNECTORS_AMQP_DEFINITIONS:-$definitions}"

# Kafka clients of a published port cannot reach the container's own address. In Kubernetes, other pods can.
if [ -z "${KUBERNETES_SERVICE_HOST:-}" ]; then
  export CONNECTORS_KAFKA_PUBLISHED_HOST="${CONNECTORS_KAFKA_PUBLISHED_HOST-localhost}"
fi

if [ -f /opt/elasticmq.conf ]; then set -- --import /opt/elasticmq.conf "$@"; fi
exec polymq dev "$@"
