// Every environment variable of KubeMQ's server. `npm run generate -- settings` writes docs/migrate/kubemq-variables.md from this table.
import { asBoolean } from '../../input/files/scalars.ts';
import { isLoopbackHost } from '../../transport/net/loopback.ts';
import type { Config } from '../settings.ts';
import { alias, renamed, same, unsupported, type Guard, type Row } from './rows.ts';
import {
  convertAwsCredentials,
  convertEngine,
  convertKafkaUser,
  convertLogLevel,
  decodeBase64,
  fileIfTls,
  isGuardingFile,
  isTlsOff,
  minutesToMs,
  oidcField,
  zeroAs,
} from './values.ts';

const isOff = (text: string): boolean => asBoolean(text) === false;
const isOn = (text: string): boolean => asBoolean(text) === true;

/** A developer's shell may hold a name such as `CONFIG` for another program. */
const isDeployed = ({ profile, host }: Config): boolean => profile !== 'dev' || !isLoopbackHost(host);

const KAFKA_LOGIN: Guard = {
  when: 'if Kafka is served without a login',
  isOpen: ({ connectors: { kafka }, authentication }) =>
    kafka.enable && kafka.users.length === 0 && authentication.enable !== true,
};

const hasCertificate = ({ security }: Config): boolean => security.certFilename + security.certData !== '';

const TLS: Guard = {
  when: 'without a certificate',
  isOpen: (config) => !hasCertificate(config),
};

const hasAuthority = ({ security }: Config): boolean => security.caFilename + security.caData !== '';

const CLIENT_CERTIFICATES: Guard = {
  when: 'without `SECURITY_CA_FILENAME`',
  isOpen: (config) => !hasAuthority(config),
};

const LOGIN: Guard = {
  when: 'without logins',
  isOpen: ({ authentication }) => authentication.enable !== true,
};

const OLDER_TLS = {
  convert: fileIfTls,
  isGuard: true,
  note: 'It counts if the `…_TLS_MODE` beside it is `tls`.',
};

const CONNECTION_LIMIT = zeroAs(1_000_000);

export const KUBEMQ_VARIABLES: Readonly<Record<string, readonly Row[]>> = {
  'Security and the admin API': [
    same(
      'API_PORT AUTHENTICATION_ENABLE AUTHENTICATION_JWT_CONFIG_{KEY,FILE_PATH,SIGNATURE_TYPE}',
      'AUTHORIZATION_{ENABLE,FILE_PATH,AUTO_RELOAD}',
      'SECURITY_{CERT_DATA,CERT_FILENAME,KEY_DATA,KEY_FILENAME,CA_DATA,CA_FILENAME}',
    ),
    alias('AUTHENTICATION_CONFIG', 'AUTHENTICATION_OIDC_ISSUER', {
      convert: oidcField('issuer'),
      isGuard: true,
      note: 'That is its `issuer`. The options that skip checks of a token have no effect.',
    }),
    alias('AUTHENTICATION_CONFIG', 'AUTHENTICATION_JWT_AUDIENCE', {
      convert: oidcField('clientID'),
      isGuard: true,
      note: 'That is its `clientID`.',
    }),
    unsupported(
      'AUTHENTICATION_TYPE',
      'Tokens are verified with the key or the provider that is configured.',
      { isSilent: (_, { authentication }) => authentication.enable === true },
    ),
    alias('AUTHORIZATION_POLICY_DATA', 'AUTHORIZATION_POLICY_DATA', {
      convert: decodeBase64,
      note: 'It may be in base64, as the operator writes it.',
    }),
    unsupported(
      'AUTHORIZATION_URL',
      'Polymq does not download a policy. Save it, and set `AUTHORIZATION_FILE_PATH`.',
      {
        guard: {
          when: 'if there is no other policy',
          isOpen: ({ authorization: { policyData, filePath } }) => policyData + filePath === '',
        },
      },
    ),
    unsupported(
      'API_AUTH_ENABLE',
      'The console shares its users with all other ports. Create them with `polymq secure`.',
      {
        isSilent: isOff,
        guard: {
          when: 'if it is true and Polymq has no users',
          isOpen: (config) => isDeployed(config) && config.authentication.users.length === 0,
        },
      },
    ),
    unsupported(
      'API_AUTH_{SESSION_IDLE_MINUTES,SESSION_ABSOLUTE_HOURS,STORE_PATH,TRUSTED_TLS_PROXY} KUBEMQ_API_ADMIN_{USERNAME,PASSWORD}',
      'The console has no accounts of its own. `polymq secure` creates the administrator.',
    ),
    unsupported('API_ENABLE', 'The admin port is always open. Guard it with `polymq secure` or a firewall.', {
      isSilent: isOn,
      guard: { when: 'if it is false', isOpen: isDeployed },
    }),
    unsupported(
      'API_BIND_ADDRESS',
      'All ports listen on `POLYMQ_HOST`. Set that, or guard the admin port with `polymq secure`.',
      {
        isSilent: (text, { host }) =>
          text === host || (!isLoopbackHost(host) && ['0.0.0.0', '::'].includes(text)),
        guard: {
          when: 'if the admin port would be reachable at another address',
          isOpen: ({ host }) => !isLoopbackHost(host),
        },
      },
    ),
    unsupported(
      'API_ALLOW_ORIGINS',
      "Other sites' pages are refused unless `BROWSER_ALLOWED_ORIGINS` lists them.",
    ),
    unsupported(
      'CONFIG',
      "Polymq does not read KubeMQ's configuration file. `polymq import` converts it, if it is in YAML.",
      {
        isSilent: (text, config, files) => !isDeployed(config) || !isGuardingFile(text, files),
        guard: {
          when: 'if its YAML or TOML file is unreadable, or has a section for the API, connectors or security',
          isOpen: isDeployed,
        },
      },
    ),
    unsupported(
      'AUDIT_{ENABLE,RETENTION_HOURS,CLEANUP_INTERVAL_MINUTES}',
      "The audit log has fixed limits. `SECURITY_AUDIT_LOG` copies it to the broker's log.",
    ),
  ],
  'gRPC, REST and CloudEvents': [
    same(
      'CONNECTORS_GRPC_{ENABLE,PORT,BODY_LIMIT,SUB_BUFF_SIZE}',
      'CONNECTORS_REST_{ENABLE,PORT,BODY_LIMIT,SUB_BUFF_SIZE}',
      'CONNECTORS_REST_CORS_{ALLOW_ORIGINS,ALLOW_METHODS,ALLOW_HEADERS,ALLOW_CREDENTIALS,EXPOSE_HEADERS,MAX_AGE}',
    ),
    ...renamed('CONNECTORS_HTTP_', 'REST_', 'PORT,BODY_LIMIT'),
    alias('CONNECTORS_HTTP_CORS_ALLOW_ORIGINS', 'REST_CORS_ALLOW_ORIGINS', { isGuard: true }),
    ...renamed(
      'CONNECTORS_HTTP_CORS_',
      'REST_CORS_',
      'ALLOW_METHODS,ALLOW_HEADERS,ALLOW_CREDENTIALS,EXPOSE_HEADERS,MAX_AGE',
    ),
    alias('CONNECTORSCE_ENABLE KUBEMQ_CONNECTORS_CE_ENABLE', 'CONNECTORS_CE_ENABLE', { isGuard: true }),
    ...['TIMEOUT_SECONDS', 'MAX_SSE_IDLE_SECONDS', 'MAX_SSE_CONNECTIONS'].map((name) =>
      alias(`CONNECTORSCE_${name} KUBEMQ_CONNECTORS_CE_${name.replaceAll('_', '')}`, `CONNECTORS_CE_${name}`),
    ),
    unsupported(
      'CONNECTORSCE_SUB_BUFF_SIZE CONNECTORS_CE_SUB_BUFF_SIZE KUBEMQ_CONNECTORS_CE_SUBBUFFSIZE',
      '`REST_SUB_BUFF_SIZE` applies to CloudEvents too.',
    ),
    unsupported(
      'CONNECTORS_GRPC_ENABLE_REFLECTION',
      "Reflection is always on, and shows only KubeMQ's published proto file.",
      { isSilent: isOn },
    ),
    unsupported(
      'CONNECTORS_HTTP_READ_TIMEOUT CONNECTORS_REST_{READ_TIMEOUT,WRITE_TIMEOUT} REST_{READ_TIMEOUT,WRITE_TIMEOUT}',
      'A request has a fixed 60 seconds to arrive.',
    ),
    unsupported('CONNECTORS_HTTP_BASE_URL', 'The REST API does not need to know its public address.'),
    unsupported(
      'QUEUE_MAX_{NUMBER_OF_MESSAGES,NUMBER_OF_MESSAGE,WAIT_TIMEOUT_SECONDS,EXPIRATION_SECONDS,DELAY_SECONDS,VISIBILITY_SECONDS} QUEUE_DEFAULT_{VISIBILITY_SECONDS,WAIT_TIMEOUT_SECONDS}',
      "It is fixed at KubeMQ's default.",
    ),
    unsupported(
      'QUEUE_MAX_RECEIVE_COUNT',
      'A message is delivered until it is acknowledged, unless its own policy has a `MaxReceiveCount`.',
    ),
    unsupported('QUEUE_{MAX_INFLIGHT,PUB_ACK_WAIT_SECONDS}', "It tunes KubeMQ's storage engine."),
  ],
  'SQS and SNS': [
    same('CONNECTORS_AWS_{ENABLE,PORT,REGION,ACCOUNT_ID,ADVERTISED_URL}'),
    alias('CONNECTORS_AWS_CREDENTIALS_DATA', 'CONNECTORS_AWS_CREDENTIALS', {
      convert: convertAwsCredentials,
      isGuard: true,
      note: 'It is one JSON object or a list, plain or in base64. Only `accessKeyId` and `secretAccessKey` are read.',
    }),
    alias('CONNECTORS_AWS_MAX_INFLIGHT_PER_QUEUE', 'CONNECTORS_AWS_IN_FLIGHT_MAX'),
    alias('CONNECTORS_AWS_BODY_LIMIT', 'CONNECTORS_AWS_BODY_BYTES_MAX'),
    alias('CONNECTORS_AWS_MESSAGE_SIGNING', 'CONNECTORS_AWS_SIGN_QUEUE_DELIVERIES', {
      note: 'HTTP notifications are always signed.',
    }),
    unsupported(
      'CONNECTORS_AWS_MAX_CONCURRENT_POLLS',
      'A long poll needs only its connection, and `CONNECTORS_AWS_CONNECTIONS_MAX` limits those.',
    ),
    unsupported('CONNECTORS_AWS_READ_TIMEOUT', 'A request has a fixed 60 seconds to arrive.'),
    unsupported(
      'CONNECTORS_AWS_SIGNING_CERT_TTL_HOURS',
      'The signing certificate is valid for 30 years, and needs no renewal.',
    ),
  ],
  'Pub/Sub': [
    same('CONNECTORS_GCP_{ENABLE,ENABLE_REFLECTION}'),
    ...renamed(
      'CONNECTORS_GCP_',
      'CONNECTORS_PUB_SUB_',
      'PORT,ADVERTISED_ENDPOINT,DEFAULT_ACK_DEADLINE_SECONDS,STREAM_CLOSE_SECONDS',
    ),
    ...renamed(
      'CONNECTORS_GCP_MAX_',
      'CONNECTORS_PUB_SUB_MAX_',
      'MESSAGE_BYTES,OUTSTANDING_MESSAGES,INFLIGHT_PER_SUBSCRIPTION,CONCURRENT_POLLS,SEEK_REPLAY',
    ),
    unsupported('CONNECTORS_GCP_DELIVERY_SHARDS', 'One thread delivers all messages of a node.'),
    unsupported(
      'CONNECTORS_GCP_MAX_ACK_EXTENSION_SECONDS',
      'The client library decides for how long it extends a deadline.',
    ),
    unsupported(
      'CONNECTORS_GCP_MAX_CONCURRENT_STREAMS',
      'The limit on streams is fixed, and `CONNECTIONS_MEMORY_MAX_BYTES` bounds what they hold.',
    ),
  ],
  AMQP: [
    same(
      'CONNECTORS_AMQP_{ENABLE,PORT,TLS_PORT,HEARTBEAT_SECONDS,CHANNEL_MAX,MAX_CONNECTIONS,DEFAULT_VHOST,MANAGEMENT_ENABLE}',
      'CONNECTORS_AMQP10_{ENABLE,PORT,SESSION_MAX,IDLE_TIMEOUT_SECONDS,DEFAULT_PATTERN,DEFAULT_RPC_TIMEOUT_SECONDS,RPC_MAX_PENDING}',
      'CONNECTORS_AMQP10_MAX_{FRAME_SIZE,MESSAGE_SIZE,CONNECTIONS,UNSETTLED_PER_LINK}',
    ),
    alias('CONNECTORS_AMQP_FRAME_MAX', 'CONNECTORS_AMQP_MAX_FRAME_SIZE'),
    alias('CONNECTORS_AMQP_MAX_BODY_SIZE', 'CONNECTORS_AMQP_MAX_MESSAGE_SIZE'),
    unsupported(
      'CONNECTORS_AMQP_MAX_RECEIVE_COUNT',
      'As in RabbitMQ, only quorum queues limit deliveries. For a limit on new durable queues, set `CONNECTORS_AMQP_DEFAULT_QUEUE_TYPE=quorum` and `CONNECTORS_AMQP_QUORUM_DELIVERY_LIMIT`, which counts redeliveries.',
    ),
    unsupported(
      'CONNECTORS_AMQP_DEAD_LETTER_MAX_HOPS',
      'As in RabbitMQ, a cycle of dead-letter exchanges ends when a message comes back to a queue without having been rejected.',
    ),
    unsupported(
      'CONNECTORS_AMQP_GET_BATCH_SIZE CONNECTORS_AMQP10_GET_BATCH_SIZE',
      "Queues push their messages, as far as the consumer's prefetch count or credit allows.",
    ),
    unsupported(
      'CONNECTORS_AMQP10_MAX_LINKS_PER_SESSION',
      'A connection may have 10,000 links, in any of its sessions.',
    ),
    unsupported(
      'CONNECTORS_AMQP10_TLS_PORT',
      'With a certificate, AMQP 1.0 uses `CONNECTORS_AMQP_TLS_PORT`, or speaks TLS on `CONNECTORS_AMQP10_PORT` if it has that port to itself.',
    ),
  ],
  STOMP: [
    same('CONNECTORS_STOMP_{ENABLE,PORT,TLS_PORT,MAX_CONNECTIONS}'),
    unsupported('CONNECTORS_STOMP_MAX_BODY_SIZE', '`CONNECTORS_AMQP_MAX_MESSAGE_SIZE` applies to STOMP too.'),
    unsupported('CONNECTORS_STOMP_HEARTBEAT_MS', "The broker takes the client's heart-beat intervals."),
    unsupported(
      'CONNECTORS_STOMP_{DEFAULT_PATTERN,SUB_BUFF_SIZE,QUEUE_ACK_TIMEOUT_SECONDS,RPC_TIMEOUT_SECONDS,RPC_MAX_PENDING}',
      "STOMP has RabbitMQ's destinations, which are AMQP's queues and exchanges.",
    ),
  ],
  MQTT: [
    same(
      'CONNECTORSMQTT_{ENABLE,PORT,TLS_PORT,WS_PORT,DEFAULT_PATTERN,SUB_BUFF_SIZE,QUEUE_ACK_TIMEOUT_SECONDS,RPC_TIMEOUT_SECONDS,RPC_MAX_PENDING}',
      'CONNECTORSMQTT_CAPABILITIES_{MAX_PACKET_SIZE_BYTES,RECEIVE_MAXIMUM,MAX_INFLIGHT,MAX_SESSION_EXPIRY_SECONDS,MAX_MESSAGE_EXPIRY_SECONDS}',
    ),
    alias('CONNECTORSMQTT_CAPABILITIES_MAX_CLIENTS', 'CONNECTORS_MQTT_MAX_CONNECTIONS', CONNECTION_LIMIT),
    alias(
      'CONNECTORSMQTT_CAPABILITIES_MAX_SUBSCRIPTIONS_PER_CLIENT',
      'CONNECTORS_MQTT_MAX_SUBSCRIPTIONS',
      zeroAs(10_000),
    ),
    unsupported(
      'CONNECTORSMQTT_{PORT,TLS_PORT,WS_PORT}',
      'An empty value does not close the listener. A certificate closes the plain port, and `CONNECTORS_MQTT_WS_ENABLE=false` closes that of WebSocket.',
      { countsEmpty: true, isSilent: (text, { connectors }) => text !== '' || !connectors.mqtt.enable },
    ),
    unsupported(
      'CONNECTORSMQTT_CAPABILITIES_{MAX_QOS,MIN_PROTOCOL_VERSION}',
      'Every QoS and version of MQTT is served, with the same logins and rights.',
    ),
    unsupported(
      'CONNECTORSMQTT_DETAIL_HISTORY_{ENABLED,MAX_ENTITIES}',
      "The console shows the current sessions, and `TRACE_ENABLE` records each message's history.",
    ),
  ],
  Kafka: [
    same(
      'CONNECTORS_KAFKA_{ENABLE,PORT,TLS_PORT,ADVERTISED_HOST,ADVERTISED_PORT,MAX_MESSAGE_BYTES,MAX_GROUPS,TRANSACTIONAL_ID_EXPIRATION_MS}',
    ),
    alias('CONNECTORS_KAFKA_DEFAULT_{USER,PASS}', 'CONNECTORS_KAFKA_USERS', {
      convert: convertKafkaUser,
      isGuard: true,
    }),
    alias('CONNECTORS_KAFKA_MAX_CONNECTIONS', 'CONNECTORS_KAFKA_MAX_CONNECTIONS', CONNECTION_LIMIT),
    alias('CONNECTORS_KAFKA_MAX_TRANSACTION_TIMEOUT_MS', 'CONNECTORS_KAFKA_TRANSACTION_MAX_TIMEOUT_MS'),
    alias('CONNECTORS_KAFKA_OFFSETS_RETENTION_MINUTES', 'CONNECTORS_KAFKA_OFFSETS_RETENTION_MS', {
      convert: minutesToMs,
    }),
    unsupported(
      'CONNECTORS_KAFKA_SASL_MECHANISMS',
      'The mechanisms cannot be chosen. `CONNECTORS_KAFKA_USERS` or `polymq secure` makes clients log in.',
      { guard: KAFKA_LOGIN },
    ),
    unsupported(
      'CONNECTORS_KAFKA_OAUTH_BEARER_* CONNECTORS_KAFKAO_AUTH_BEARER_*',
      'One provider serves all ports. Set `AUTHENTICATION_OIDC_ISSUER` and `AUTHENTICATION_JWT_AUDIENCE`.',
      { guard: KAFKA_LOGIN },
    ),
    unsupported(
      'CONNECTORS_KAFKA_SCRAM_ITERATIONS',
      'Passwords have 4,096 iterations. A user that `kafka-configs.sh` creates has its own number.',
    ),
    unsupported(
      'CONNECTORS_KAFKA_{PRODUCE_BYTE_RATE,FETCH_BYTE_RATE}',
      '`QUOTAS_BYTES_PER_SECOND` limits what a user sends with all protocols together. `kafka-configs.sh` can set `producer_byte_rate` and `consumer_byte_rate`.',
    ),
    unsupported(
      'CONNECTORS_KAFKA_PEERS',
      'Each node tells the others its own `CONNECTORS_KAFKA_ADVERTISED_HOST`.',
    ),
    unsupported('CONNECTORS_KAFKA_TIMESTAMP_TYPE', 'Set `message.timestamp.type` on the topic.'),
    unsupported('CONNECTORS_KAFKA_MAX_FETCH_WAIT_MS', "The consumer's `fetch.max.wait.ms` applies."),
    unsupported(
      'CONNECTORS_KAFKA_MAX_{TOPICS_PER_REQUEST,PARTITIONS_PER_REQUEST,TRANSACTIONAL_I_DS}',
      'Polymq has fixed limits on requests and on transactional ids.',
    ),
    unsupported(
      'CONNECTORS_KAFKA_{PRODUCER_ID_BLOCK_SIZE,PRODUCE_PIPELINE_DEPTH}',
      "It tunes KubeMQ's storage engine.",
    ),
  ],
  'Store and cluster': [
    same('STORE_MAX_{RETENTION,MESSAGES,QUEUE_SIZE}'),
    alias('STORE_ENGINE', 'STORE_ENGINE', {
      convert: convertEngine,
      note: '`legacy`, `next` and `auto` mean `disk`.',
    }),
    // As an alias, it would also move a broker that has ignored it so far away from its messages.
    unsupported(
      'STORE_{STORE_PATH,DIR}',
      "Polymq cannot read KubeMQ's store. Give it a folder of its own with `STORE_PATH`.",
    ),
    unsupported(
      'STORE_{CLEAN_STORE,CLEAN}',
      'A start never deletes messages. `STORE_ENGINE=memory` always starts empty.',
      { isSilent: isOff },
    ),
    unsupported(
      'STORE_{MAX_PURGE_INACTIVE,MAX_INACTIVITY_PURGE,IDLE_PRUNE_CUTOFF_HOURS}',
      'Messages are not deleted because their channel is idle.',
    ),
    unsupported(
      'STORE_MAX_{QUEUES,SUBSCRIBERS}',
      '`STORE_MEMORY_MAX_BYTES` and `CONNECTIONS_MEMORY_MAX_BYTES` limit memory instead of these counts.',
    ),
    unsupported('BROKER_MAX_{PAYLOAD,CONN}', 'Each protocol has its own limits, such as `GRPC_BODY_LIMIT`.'),
    unsupported(
      'BROKER_DISK_SYNC_SECONDS STORE_NEXT_ACK_POLICY',
      'A durable message is synced before it is confirmed, unless you set `STORE_SYNC=interval`.',
    ),
    unsupported(
      'BROKER_{PARALLEL_RECOVERY,READ_BUFFER_SIZE,WRITE_BUFFER_SIZE,WRITE_DEADLINE,SLICE_MAX_*} STORE_NEXT_*',
      "It tunes KubeMQ's storage engine.",
    ),
    unsupported(
      'CLUSTER_{ENABLE,IS_SEED,ROUTES,REPLICATION_*}',
      'Nodes form a cluster through NATS. Without `STORE_ENGINE=nats` and `NATS_URL`, each is a separate broker.',
      { isSilent: isOff },
    ),
    unsupported(
      'HOST KUBEMQ_HOST CLUSTER_{ID,NAME,PORT}',
      'Many programs use these names, so there is no warning.',
      {
        isSilent: () => true,
      },
    ),
  ],
  'Other features': [
    alias('LOG_LEVEL', 'LOG_LEVEL', {
      convert: convertLogLevel,
      note: '`trace`, `fatal` and the numbers 0 to 5 become the nearest level.',
    }),
    unsupported(
      'LOG_FILE_{ENABLE,PATH} LOG_LOGGLY_*',
      'Polymq writes no log file. Collect the output of its process.',
    ),
    unsupported(
      'TELEMETRY_{ENABLE,SERVICE_NAME,TRACES_*,METRICS_*,EXPORTER_*}',
      'Spans go over HTTP to `OTEL_EXPORTER_OTLP_ENDPOINT`, and Prometheus reads `/metrics`.',
      { isSilent: isOff },
    ),
    unsupported(
      'ROUTING_{ENABLE,DATA,FILE_PATH,URL,AUTO_RELOAD}',
      'Polymq has no smart routing. `ROUTES` copies or moves messages between channels.',
      { isSilent: isOff },
    ),
    unsupported(
      'NOTIFICATION_{ENABLE,LOG,REPORT_CHANNEL_PREFIX}',
      'Polymq publishes no such reports. The admin API lists the connections.',
      { isSilent: isOff },
    ),
    unsupported(
      'CONNECTORSMCP_*',
      'No port serves MCP. An assistant starts `polymq mcp`, which has other tools.',
      { isSilent: isOff },
    ),
    unsupported('CONNECTORSA2_A_*', 'Polymq has no A2A gateway.', { isSilent: isOff }),
    unsupported(
      'KUBEMQ_{TOKEN,LICENSE_KEY,LICENSE_DATA} LICENSE_KEY_{DATA,FILENAME} CONNECTORS_USAGE_REPORT_URL',
      'Polymq needs no licence key, and reports no usage.',
    ),
  ],
  'Names from before 2020': [
    alias('GRPC_SECURITY_CERT_FILE REST_SECURITY_CERT_FILE', 'SECURITY_CERT_FILENAME', OLDER_TLS),
    alias('GRPC_SECURITY_KEY_FILE REST_SECURITY_KEY_FILE', 'SECURITY_KEY_FILENAME', OLDER_TLS),
    unsupported(
      'GRPC_SECURITY_TLS_MODE REST_SECURITY_TLS_MODE',
      'All ports have TLS if there is a certificate, and none has it otherwise. Give the certificate and its key. `SECURITY_ALLOW_PLAIN` also admits clients without TLS, and `SECURITY_CA_FILENAME` requires client certificates.',
      {
        isSilent: (text, config) =>
          isTlsOff(text)
            ? !hasCertificate(config) || config.security.allowPlain
            : hasCertificate(config) && (text.toLowerCase() === 'tls' || hasAuthority(config)),
        guard: TLS,
      },
    ),
    alias('KUBEMQ_LOG_LEVEL', 'LOG_LEVEL', { convert: (text) => convertLogLevel(text) ?? text }),
    unsupported('KUBEMQ_PORT', "Clients use this name too. The admin port's is `API_PORT`.", {
      isSilent: (text, config) => !isDeployed(config) || text === String(config.api.port),
    }),
    unsupported('STORE_MAX_SIZE', '`STORE_MAX_QUEUE_SIZE` limits each channel of the Events Store.'),
    unsupported(
      'METRICS_{DISABLE,TRACING_SAMPLE,PROMETHEUS_*,HONEYCOMB_*,AWS_*,DATADOG_*,JEAGER_*,STACKDRIVER_*,ZIPKIN_*}',
      'Spans go over HTTP to `OTEL_EXPORTER_OTLP_ENDPOINT`, and Prometheus reads `/metrics`.',
      { isSilent: (text, config) => isOff(text) || !isDeployed(config) },
    ),
  ],
  // These come last, because the first pattern that matches a name counts.
  'Any other name of these families': [
    unsupported(
      'CONNECTORS*_{CREDENTIALS,CREDENTIALS_*,DEFAULT_PASS,AUTH,AUTH_*,SASL_*} CONNECTORSMQTT_PASSWORD* API_AUTH_*',
      'Polymq does not know this form of credentials. Create users with `polymq secure`.',
      { isSilent: isOff, guard: LOGIN },
    ),
    unsupported(
      'GRPC_SECURITY_CA* REST_SECURITY_CA* CONNECTORS*_{SECURITY_CA*,TLS_CA*}',
      'Polymq does not know this setting of TLS. `SECURITY_CA_FILENAME` requires client certificates on all ports.',
      { guard: CLIENT_CERTIFICATES },
    ),
    unsupported(
      'GRPC_SECURITY_* REST_SECURITY_* CONNECTORS*_{SECURITY_*,TLS_CERT*,TLS_KEY*,TLS_MODE,TLS_ENABLE*} API_TLS_*',
      'Polymq does not know this setting of TLS. `SECURITY_CERT_FILENAME` and `SECURITY_KEY_FILENAME` turn TLS on for all ports.',
      { isSilent: (text) => isOff(text) || isTlsOff(text), guard: TLS },
    ),
  ],
};
