import { portOrDefault, type ListenerDescription } from '../../kit/descriptor.js';
import type { KafkaConfig } from '../config.js';
import { DEFAULT_REGISTRY_PORT, REGISTRY_LISTENER } from './config.js';

/** Applications often use port 8081 themselves, so it is opened only when a setting asks for it. */
export function registryListener({
  schemaRegistryEnable,
  schemaRegistryPort,
}: KafkaConfig): ListenerDescription {
  return {
    name: REGISTRY_LISTENER,
    title: 'Schema registry',
    scheme: 'http',
    ...portOrDefault(schemaRegistryPort, DEFAULT_REGISTRY_PORT),
    variable: 'CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT',
    isEnabled: schemaRegistryEnable ?? schemaRegistryPort !== undefined,
    alpn: ['http/1.1'],
    tryAgain: (message) => ({
      contentType: 'application/json',
      body: JSON.stringify({ error_code: 503, message }),
    }),
  };
}
