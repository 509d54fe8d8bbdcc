import { portOrDefault } from '../../kit/descriptor.ts';
import {
  DEFAULT_PORT,
  DEFAULT_TLS_PORT,
  type KafkaConfig,
  type ListenerDefinition,
  type SecurityProtocol,
} from '../config.ts';

/** A port of the connector, from `listeners` or from the settings for a single address. */
export interface KafkaListener {
  /** `kafka` for the first without TLS, `kafka-tls` for the first with TLS, and `kafka-{name}` for the others. */
  readonly name: string;
  readonly title: string;
  readonly port: number;
  readonly yieldsPort?: boolean;
  /** The environment variable that sets the port. */
  readonly variable: string;
  readonly hasTls: boolean;
  /** Undefined unless `listeners` gives one. The port then requires a login as soon as there are users. */
  readonly protocol: SecurityProtocol | undefined;
  /** Whether it checks logins even while there are no users. */
  readonly knownUsersOnly: boolean;
  /** '' and 0 stand for the address that the client has connected to. */
  readonly advertisedHost: string;
  readonly advertisedPort: number;
}

const LIST_VARIABLE = 'CONNECTORS_KAFKA_LISTENERS';

function usesTls(protocol: SecurityProtocol): boolean {
  return protocol === 'SSL' || protocol === 'SASL_SSL';
}

/** The listener's `protocol`, or the one without a login that has the same transport. */
function protocolOf({ protocol, tls = false }: ListenerDefinition): SecurityProtocol {
  return protocol ?? (tls ? 'SSL' : 'PLAINTEXT');
}

export function listenersOf(config: KafkaConfig): readonly KafkaListener[] {
  if (config.listeners.length === 0) return [mainListener(config, false), mainListener(config, true)];
  return config.listeners.map((definition) => {
    const own = listedListener(definition, config);
    const { hasTls } = own;
    if (definition !== config.listeners.find((one) => usesTls(protocolOf(one)) === hasTls)) return own;
    const { name, title, port, yieldsPort, variable, advertisedPort } = mainListener(config, hasTls);
    const setPort = yieldsPort === true ? {} : { port, variable, yieldsPort: false };
    return { ...own, name, title, ...setPort, advertisedPort: own.advertisedPort || advertisedPort };
  });
}

function mainListener(config: KafkaConfig, hasTls: boolean): KafkaListener {
  const common = {
    hasTls,
    protocol: undefined,
    knownUsersOnly: false,
    advertisedHost: config.advertisedHost,
  };
  return hasTls
    ? {
        ...common,
        name: 'kafka-tls',
        title: 'Kafka over TLS',
        ...portOrDefault(config.tlsPort, DEFAULT_TLS_PORT),
        variable: 'CONNECTORS_KAFKA_TLS_PORT',
        advertisedPort: config.advertisedTlsPort,
      }
    : {
        ...common,
        name: 'kafka',
        title: 'Kafka',
        ...portOrDefault(config.port, DEFAULT_PORT),
        variable: 'CONNECTORS_KAFKA_PORT',
        advertisedPort: config.advertisedPort,
      };
}

function listedListener(definition: ListenerDefinition, config: KafkaConfig): KafkaListener {
  const { name, port, protocol, optional = false, advertisedHost, advertisedPort = 0 } = definition;
  return {
    name: `kafka-${name.toLowerCase()}`,
    title: `Kafka (${name})`,
    port,
    yieldsPort: optional && port !== 0,
    variable: LIST_VARIABLE,
    hasTls: usesTls(protocolOf(definition)),
    protocol,
    knownUsersOnly: definition.knownUsersOnly === true,
    advertisedHost: advertisedHost ?? config.advertisedHost,
    advertisedPort,
  };
}

/** The broker's TLS settings, as far as they decide which ports may be open. */
export interface PortSecurity {
  readonly hasCertificate: boolean;
  readonly allowPlain: boolean;
}

/** Completes the sentence "The listener …". Undefined if the listener can be opened. */
export function whyClosed(protocol: SecurityProtocol, security: PortSecurity): string | undefined {
  if (usesTls(protocol))
    return security.hasCertificate
      ? undefined
      : `uses ${protocol}, which needs a certificate. Set SECURITY_CERT_FILENAME and SECURITY_KEY_FILENAME to PEM files`;
  return security.hasCertificate && !security.allowPlain
    ? `uses ${protocol}, but a broker with a certificate accepts only TLS. Set SECURITY_ALLOW_PLAIN=true`
    : undefined;
}

export function listenerProblems(config: KafkaConfig, security: PortSecurity): readonly string[] {
  const names = config.listeners.map(({ name }) => name.toLowerCase());
  const addresses = listenersOf(config).map(({ name }) => name);
  return config.listeners.flatMap((definition, index) => {
    const { name, tls } = definition;
    const protocol = protocolOf(definition);
    if (tls !== undefined && tls !== usesTls(protocol))
      return [
        `${LIST_VARIABLE}: the listener ${name} has \`tls: ${tls}\`, but uses ${protocol}. Remove one of the two`,
      ];
    const isRepeated = [names, addresses].some((list) => list.indexOf(list[index] ?? '') !== index);
    const problem = isRepeated ? 'has the name of an earlier one. Rename it' : whyClosed(protocol, security);
    return problem === undefined ? [] : [`${LIST_VARIABLE}: the listener ${name} ${problem}`];
  });
}
