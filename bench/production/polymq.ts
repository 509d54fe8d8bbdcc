import { productMain } from '../harness/paths.ts';
import { certificateFiles } from '../server/certificate.ts';
import { KAFKA_SETTINGS, polymq, polymqLaunch, SERVE_ALL } from '../server/polymq.ts';
import { launch, type Contender } from '../server/server.ts';
import { CLIENTS, MQTT_ROOT, PREFIX, USER } from './shape.ts';

/** The names of the two servers that are compared with each other. */
export const WITHOUT_THREADS = 'no-threads';
export const WITH_THREADS = 'io-threads';

const CHANNELS = ['amqp.default.', 'sqs.', 'gcp.', 'gcp.sub.', 'kafka.', 'kafka.~group.'].map(
  (kind) => `${kind}${PREFIX}*`,
);
const RIGHTS = [...CHANNELS, `mqtt.${MQTT_ROOT}/#`];
/** The default is exactly the number of clients, which leaves no room for the last turn's connections while they close. */
const CONNECTIONS_MAX = String(2 * CLIENTS);
/** These flags make V8 write the names of its compiled functions to /tmp/perf-PID.map. */
const PERF_FLAGS = '--perf-basic-prof --interpreted-frames-native-stack';

export function describeThreads(count: number): string {
  return count === 1 ? '1 I/O thread' : `${String(count)} I/O threads`;
}

/** Polymq with the guards of `polymq secure`, and a user who is no administrator. */
export function securedPolymq(name: string, ioThreads: number, isProfiled: boolean): Contender {
  const start: Contender['start'] = (main = productMain(), node = process.execPath) => {
    const { certificate, key } = certificateFiles();
    const settings = {
      ...KAFKA_SETTINGS,
      IO_THREADS: String(ioThreads),
      SECURITY_CERT_FILENAME: certificate,
      SECURITY_KEY_FILENAME: key,
      SECURITY_AUDIT_LOG: 'true',
      AUTHENTICATION_ENABLE: 'true',
      AUTHENTICATION_USERS: JSON.stringify([{ ...USER, read: RIGHTS, write: RIGHTS, manage: RIGHTS }]),
      AUTHORIZATION_ISOLATE_USERS: 'true',
      CONNECTORS_AMQP_TLS_PORT: '0',
      CONNECTORS_KAFKA_TLS_PORT: '0',
      CONNECTORS_MQTT_TLS_PORT: '0',
      CONNECTORS_STOMP_TLS_PORT: '0',
      CONNECTORS_AMQP_MAX_CONNECTIONS: CONNECTIONS_MAX,
      CONNECTORS_KAFKA_MAX_CONNECTIONS: CONNECTIONS_MAX,
      ...(isProfiled && { NODE_OPTIONS: PERF_FLAGS }),
    };
    return launch({ ...polymqLaunch(main, SERVE_ALL, settings), command: node });
  };
  return { ...polymq, name, start };
}
