# Polymq needs 26.14 or later. This tag follows the latest 26, so build with --pull if an older image is cached.
ARG NODE_VERSION=26

# The build runs on the builder's own architecture. Its output is plain JavaScript, which runs on amd64 and arm64 alike.
FROM --platform=$BUILDPLATFORM node:${NODE_VERSION}-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm run build
# TypeScript is an optional peer of a production dependency, so --omit=dev alone would keep it.
RUN npm prune --omit=dev --omit=optional --ignore-scripts --no-audit --no-fund
# Files from a clone made with a strict umask must be readable for the image's user.
# The link is relative to /usr/local/bin, where the final stage puts it.
RUN chmod 644 package.json LICENSE deploy/healthcheck.js \
  && chmod 755 dist/app/main.js \
  && chmod -R a+rX deploy/dev \
  && chmod 755 deploy/dev/bin/* deploy/dev/image/* deploy/dev/kafka/* \
  && mkdir -p image/bin image/data image/kafka \
  && deploy/dev/kafka/link.sh image/kafka \
  && ln -s ../../../opt/polymq/dist/app/main.js image/bin/polymq

# This stage has no RUN instruction, so building it for another architecture needs no emulator.
FROM node:${NODE_VERSION}-slim AS server
LABEL org.opencontainers.image.title="Polymq" \
  org.opencontainers.image.description="A durable message broker for SQS, SNS, Google Pub/Sub, AMQP 0-9-1, Kafka and KubeMQ clients" \
  org.opencontainers.image.licenses="Apache-2.0"
WORKDIR /opt/polymq
COPY --from=build /build/node_modules node_modules
COPY --from=build /build/package.json /build/LICENSE ./
COPY --from=build /build/deploy/healthcheck.js deploy/
COPY --from=build /build/deploy/dev/bin deploy/dev/bin
COPY --from=build /build/docs/openapi.json docs/
COPY --from=build /build/dist dist
COPY --from=build /build/image/bin /usr/local/bin
COPY --from=build --chown=1000:1000 /build/image/data /data
# POLYMQ_SERVE_* and POLYMQ_DEV_* are defaults of those profiles, which a configuration file overrides.
# With this host, `serve` does not start without logins or AUTHENTICATION_ENABLE=false.
ENV NODE_ENV=production STORE_PATH=/data POLYMQ_SERVE_HOST=0.0.0.0 POLYMQ_DEV_HOST=0.0.0.0 \
  POLYMQ_DEV_INIT_FOLDERS=/etc/localstack/init/ready.d,/docker-entrypoint-initaws.d
VOLUME /data
# The base image's `node` user, by number so that Kubernetes can verify runAsNonRoot.
USER 1000:1000
# Admin API and console, SQS and SNS, Pub/Sub, AMQP, AMQP over TLS, STOMP, STOMP over TLS, STOMP over WebSocket,
# Kafka, Kafka over TLS, Service Bus, MQTT, MQTT over TLS, MQTT over WebSocket, native gRPC, native REST.
EXPOSE 8080 4566 8085 5672 5671 61613 61614 15674 9092 9093 5300 1883 8883 8083 50000 9090
# The check reads the broker's flags from the command line of process 1.
HEALTHCHECK --interval=10s --timeout=10s --start-period=2m --retries=3 \
  CMD ["node", "/opt/polymq/deploy/healthcheck.js", "/proc/1/cmdline"]
# No shell or npm stands in between, so the broker itself receives SIGTERM and drains.
ENTRYPOINT ["node", "/opt/polymq/dist/app/main.js"]
CMD ["serve", "--all"]

# `docker build --target dev`: takes the place of the LocalStack, ElasticMQ, Pub/Sub emulator, RabbitMQ and Kafka images. See docs/dev.md.
FROM server AS dev
# As in those images. Compose files mount folders that only root can write to.
USER 0:0
# Debian 12's own awscli and boto3 ignore AWS_ENDPOINT_URL, so an init script would call the real AWS with them.
RUN apt-get update && apt-get install -y --no-install-recommends curl jq netcat-openbsd python3-pip && apt-get clean \
  && pip install --break-system-packages --no-cache-dir awscli==1.46.3 boto3==1.45.15 botocore==1.45.15
# The `aws` script replaces the one that pip has installed.
COPY --from=build /build/deploy/dev/bin /build/deploy/dev/image /usr/local/bin/
COPY --from=build /build/deploy/dev/image/rabbitmq-diagnostics /usr/local/bin/rabbitmqctl
COPY --from=build /build/deploy/dev/kafka /opt/polymq/deploy/dev/kafka
COPY --from=build /build/image/kafka /
# PERSISTENCE=1 stores in ./data, inside the volume that LocalStack's users mount.
WORKDIR /var/lib/localstack
# AWS_ENDPOINT_URL keeps health checks and `docker exec` away from the real AWS too.
ENV POLYMQ_PROFILE=dev STORE_PATH= CONNECTORS_PUB_SUB_EXTRA_PORTS=8681,8682 AWS_ENDPOINT_URL=http://localhost:4566
# The health check does not pass through the entry point, and must know whether this file turns on TLS.
ENV RABBITMQ_CONFIG_FILE=/etc/rabbitmq/rabbitmq.conf
EXPOSE 15672 8681 8682
ENTRYPOINT ["docker-entrypoint.sh"]
CMD []

# The last stage is the default target.
FROM server
