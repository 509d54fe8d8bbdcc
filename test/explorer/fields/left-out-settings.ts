/* The broker's settings that no script sets, by reason. Each is named in full, so that a new setting is in no list. */
import { fields } from '../conversations/talk.ts';

const settings = (prefix: string, names: string): string[] => fields(`setting ${prefix}`, names);
const of = (connector: string, names: string): string[] => settings(`CONNECTORS_${connector}_`, names);

/** These never decide whether, when, where or in what form a message of a connected client arrives. */
export const EXEMPT_SETTINGS: Readonly<Record<string, readonly string[]>> = {
  'It only opens a listener or an endpoint, or says where clients find one': [
    ...settings('', 'POLYMQ_HOST API_PORT GRPC_ENABLE GRPC_PORT REST_ENABLE REST_PORT'),
    ...of('AMQP10', 'ENABLE PORT'),
    ...of('CE', 'ENABLE'),
    ...of('AWS', 'ENABLE PORT EXTRA_PORTS QUEUE_URL_STYLE DEVELOPER_ENDPOINTS'),
    ...of('AWS_LOCALSTACK', 'ENABLE SERVICES EAGER_LOADING'),
    ...of('GCP', 'ENABLE ENABLE_REFLECTION'),
    ...of('PUB_SUB', 'PORT EXTRA_PORTS EMULATOR_CONTROLS ADVERTISED_ENDPOINT'),
    ...of('AMQP', 'ENABLE AMQP10_ENABLE PORT TLS_PORT'),
    ...of('STOMP', 'ENABLE PORT TLS_PORT WEB_SOCKET_ENABLE WEB_SOCKET_PORT'),
    ...of('KAFKA', 'ENABLE PORT TLS_PORT LISTENERS PUBLISHED_HOST NODE_ID CLUSTER_ID'),
    ...of('KAFKA_ADVERTISED', 'HOST PORT TLS_PORT'),
    ...of('SERVICE_BUS', 'ENABLE PORT'),
    ...of('MQTT', 'ENABLE PORT TLS_PORT WS_ENABLE WS_PORT'),
  ],
  'It only decides who may connect, or what a client may ask for': [
    ...settings(
      'SECURITY_',
      'CERT_FILENAME CERT_DATA KEY_FILENAME KEY_DATA KEY_PASSPHRASE KEY_PASSPHRASE_FILENAME',
    ),
    ...settings('SECURITY_', 'CA_FILENAME CA_DATA CLIENT_CERT CERT_IDENTITY ALLOW_PLAIN AUTO_RELOAD'),
    ...settings('', 'BROWSER_ALLOWED_ORIGINS'),
    ...settings(
      'REST_CORS_',
      'ALLOW_ORIGINS ALLOW_METHODS ALLOW_HEADERS EXPOSE_HEADERS ALLOW_CREDENTIALS MAX_AGE',
    ),
    ...settings('AUTHENTICATION_', 'METRICS JWT_AUDIENCE JWT_ISSUER'),
    ...settings('AUTHENTICATION_JWT_CONFIG_', 'KEY FILE_PATH SIGNATURE_TYPE CLAIM'),
    ...settings(
      'AUTHENTICATION_OIDC_',
      'ISSUER ISSUER_ALIAS TOKEN_FILENAME CLAIM GROUPS_CLAIM SEPARATE_USERS',
    ),
    ...settings('AUTHENTICATION_OIDC_', 'CLIENT_ID CLIENT_SECRET SCOPES'),
    ...settings('AUTHORIZATION_', 'ENABLE ISOLATE_USERS POLICY_DATA FILE_PATH AUTO_RELOAD'),
    ...of('AWS', 'CREDENTIALS'),
    ...of('AMQP', 'USERS INITIAL_USER INITIAL_PASSWORD GUEST_LOOPBACK_ONLY'),
    ...of('STOMP', 'DEFAULT_USER DEFAULT_PASSWORD'),
    ...of(
      'KAFKA',
      'USERS ACLS QUOTAS AUTHORIZER SUPER_USERS ALLOW_EVERYONE_IF_NO_ACL_FOUND CONNECTIONS_MAX_REAUTH_MS',
    ),
    ...of('SERVICE_BUS', 'KEYS'),
  ],
  'It only limits the number of connections, channels or resources': [
    ...of('AMQP10', 'SESSION_MAX MAX_CONNECTIONS'),
    ...of('CE', 'MAX_SSE_CONNECTIONS'),
    ...of('AWS', 'CONNECTIONS_MAX'),
    ...of('AMQP', 'CHANNEL_MAX MAX_CONNECTIONS'),
    ...of('STOMP', 'MAX_CONNECTIONS'),
    ...of('KAFKA_MAX', 'CONNECTIONS TOPICS PARTITIONS GROUPS SCHEMAS'),
    ...of('SERVICE_BUS_MAX', 'CONNECTIONS ENTITIES SUBSCRIPTIONS'),
    ...of('MQTT_MAX', 'CONNECTIONS SESSIONS SUBSCRIPTIONS'),
  ],
  'It only decides whether a definition or a membership is valid': [
    ...of('AWS', 'LENIENT RECREATE_WAIT_SECONDS'),
    ...of('PUB_SUB', 'PUSH_ALLOW_HTTP'),
    ...of('AMQP', 'STRICT_NAMES'),
    ...of('KAFKA_GROUP', 'MIN_SESSION_TIMEOUT_MS MAX_SESSION_TIMEOUT_MS'),
  ],
  'It only changes logs, traces or metrics': [
    ...settings('LOG_', 'LEVEL FORMAT BANNER RELAXED_SETTINGS'),
    ...settings('TRACE_', 'CONTENT CHANNELS SAMPLE_RATE MEMORY_MAX_BYTES'),
    ...settings('', 'SECURITY_AUDIT_LOG NATS_MONITOR_URL'),
    ...settings('OTEL_EXPORTER_OTLP_', 'ENDPOINT TRACES_ENDPOINT PROTOCOL'),
    ...of('AMQP', 'RABBITMQ_METRICS'),
  ],
  'It only chooses the defaults of other settings': settings('', 'POLYMQ_PROFILE'),
  'It only creates what a first send or a listed schedule creates too': [
    ...of('NATIVE', 'QUEUES LOGS'),
    ...of('AWS', 'SCHEDULE_GROUPS'),
  ],
  'It is only reported to clients': [...of('AMQP', 'SERVER_PRODUCT SERVER_CAPABILITIES')],
  'It only says where the store is, how a node reaches it, or which node leads': [
    ...settings('', 'STORE_PATH'),
    ...settings(
      'NATS_',
      'NAME INSTALLATION INITIAL_NODES REQUIRE_EXISTING IN_ORDER GATEWAY USER PASSWORD TOKEN CREDENTIALS_FILENAME NKEY_FILENAME',
    ),
    ...settings(
      'NATS_',
      'CA_FILENAME TLS_HANDSHAKE_FIRST CERT_FILENAME KEY_FILENAME KEY_PASSPHRASE KEY_PASSPHRASE_FILENAME',
    ),
  ],
  "It only runs the user's own programs at the start": [
    ...settings('', 'POLYMQ_INIT_SCRIPTS_PATH INIT_SCRIPTS_OPTIONAL_PATHS INIT_SCRIPTS_TIMEOUT_SECONDS'),
  ],
  'It only logs in to another service': [
    ...of('AWS_OTHER_SERVICES', 'ACCESS_KEY_ID SECRET_ACCESS_KEY'),
    ...of('KAFKA_EXTERNAL_SCHEMA_REGISTRY', 'USER PASSWORD TOKEN'),
  ],
};
