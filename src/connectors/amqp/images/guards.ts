/** RabbitMQ's settings that guard a port. Each takes effect, or its port stays closed. */
import { readPemFile } from '../../../input/files/read-file.ts';
import { UNDECODED_FILE, type ConfigEntry } from './config-files.ts';
import type { Entries } from './entries.ts';
import { tlsFilesProblem } from '../../../input/files/key-pair.ts';

type Given = (key: string) => string;

interface Part {
  readonly title: string;
  readonly key: string;
  readonly variable: string;
}

const part = (title: string, key: string, variable: string): Part => ({ title, key, variable });
const AMQP = part('AMQP', 'connectors.amqp.enable', 'CONNECTORS_AMQP_ENABLE');
const MQTT = part('MQTT', 'connectors.mqtt.enable', 'CONNECTORS_MQTT_ENABLE');
const STOMP = part('STOMP', 'connectors.stomp.enable', 'CONNECTORS_STOMP_ENABLE');
const MANAGEMENT = part(
  'the management API',
  'connectors.amqp.managementEnable',
  'CONNECTORS_AMQP_MANAGEMENT_ENABLE',
);

/** They would go on serving AMQP's port. */
const AMQP_GUESTS = ['connectors.amqp10.enable', 'connectors.serviceBus.enable'];
export const MQTT_EXCHANGE = 'connectors.mqtt.exchange';

/** They tune the handshake, and admit no client that the others refuse. */
const TLS_TUNING =
  /^ssl_options\.(versions|ciphers|eccs|honor_\w+|depth|\w+_renegotiat\w+|log_\w+|session_tickets|dhfile|bypass_pem_cache)(\.|$)/;
const OWN_BACKENDS = ['internal', 'rabbit_auth_backend_internal'];
const OWN_MECHANISMS = ['PLAIN', 'AMQPLAIN', 'ANONYMOUS'];

/** Call it after the users and the definitions have been read. */
export function readGuards(entries: Entries, given: Given): void {
  for (const file of entries.take(new RegExp(`^${UNDECODED_FILE}$`)))
    for (const closed of [AMQP, MQTT, STOMP, MANAGEMENT])
      close(entries, closed, file, 'may guard a port, but is not UTF-8');
  const noPlain = entries.take(/^listeners\.tcp$/).find(({ value }) => value === 'none');
  const isTlsOnly = readTls(entries, noPlain !== undefined, given);
  const requireTls = (closed: Part, entry: ConfigEntry | undefined): void => {
    if (entry !== undefined && !isTlsOnly)
      close(entries, closed, entry, 'asks for TLS only, and Polymq accepts connections without it');
  };
  requireTls(AMQP, noPlain);
  requireTls(MQTT, entries.take(/^mqtt\.listeners\.tcp$/)[0]);
  requireTls(STOMP, entries.take(/^stomp\.listeners\.tcp$/)[0]);
  if (entries.find(/^management\.tcp\.port$/).length === 0)
    requireTls(MANAGEMENT, entries.find(/^management\.ssl\.port$/)[0]);
  readLogins(entries, given);
}

function close(entries: Entries, closed: Part, entry: ConfigEntry, reason: string): void {
  if (entries.values.has(closed.key)) return;
  const usesExchange = entries.values.has(MQTT_EXCHANGE);
  const others = closed === AMQP ? [...AMQP_GUESTS, ...(usesExchange ? [MQTT.key] : [])] : [];
  for (const key of [closed.key, ...others]) entries.set(key, entry, false);
  if (closed === AMQP) entries.values.delete(MQTT_EXCHANGE);
  entries.warn(entry, `${reason}. So ${closed.title} stays closed, unless ${closed.variable} is set`);
}

/** Returns whether every port of the broker will refuse connections without TLS. */
function readTls(entries: Entries, wantsTlsOnly: boolean, given: Given): boolean {
  const [listener, ...others] = entries.take(/^listeners\.ssl\./);
  for (const other of others)
    entries.warn(other, 'has no effect, because Polymq has one port for AMQP over TLS');
  const option = (name: string): ConfigEntry | undefined =>
    entries.take(new RegExp(`^ssl_options\\.${name}$`))[0];
  const [cert, key, password, ca] = ['certfile', 'keyfile', 'password', 'cacertfile'].map(option);
  const [verifies, requires] = [option('verify'), option('fail_if_no_peer_cert')];
  const unknown = entries.rest.find(({ name }) => name.startsWith('ssl_options.') && !TLS_TUNING.test(name));
  const hasOwnTls = given('security.certFilename') + given('security.certData') !== '';
  if (listener !== undefined)
    entries.set('connectors.amqp.tlsPort', listener, listener.value.replace(/^.*:/, ''));
  if (hasOwnTls && cert !== undefined)
    entries.warn(cert, "has no effect, because Polymq's own settings configure TLS");
  if (hasOwnTls) return given('security.allowPlain').toLowerCase() !== 'true';
  if (listener === undefined) return false;

  const authority = verifies?.value === 'verify_peer' ? { ca: ca?.value ?? '' } : {};
  const problem = unknown
    ? `Polymq cannot enforce ${unknown.name}`
    : problemOfFiles(
        { cert: cert?.value ?? '', key: (key ?? cert)?.value ?? '', ...authority },
        password?.value,
      );
  if (problem !== undefined || cert === undefined) {
    entries.warn(listener, `stays closed, because ${problem ?? ''}`);
    return false;
  }
  entries.set('security.certFilename', cert, cert.value);
  entries.set('security.keyFilename', key ?? cert, (key ?? cert).value);
  if (password !== undefined) entries.set('security.keyPassphrase', password, password.value);
  if (verifies?.value === 'verify_peer' && ca !== undefined) {
    entries.set('security.caFilename', ca, ca.value);
    entries.set(
      'security.clientCert',
      requires ?? verifies,
      requires?.value === 'true' ? 'required' : 'optional',
    );
  }
  if (!wantsTlsOnly) entries.set('security.allowPlain', listener, true);
  const isTlsOnly = wantsTlsOnly && given('security.allowPlain').toLowerCase() !== 'true';
  if (isTlsOnly)
    entries.warn(listener, 'is the only listener, so all ports of Polymq require TLS, also the console');
  return isTlsOnly;
}

function problemOfFiles(
  paths: Readonly<Record<string, string>>,
  passphrase: string | undefined,
): string | undefined {
  const nameOf = (field: string): string => `ssl_options.${field === 'ca' ? 'cacert' : field}file`;
  const [missing] = Object.entries(paths).find(([, path]) => path === '') ?? [];
  if (missing !== undefined) return `${nameOf(missing)} is missing`;
  try {
    const pems = Object.entries(paths).map(
      ([field, path]) => [field, readPemFile(nameOf(field), path)] as const,
    );
    const problem = tlsFilesProblem({ ...Object.fromEntries(pems), passphrase });
    return problem && `its certificate cannot be used (${problem})`;
  } catch (error) {
    return `its certificate cannot be used (${(error as Error).message})`;
  }
}

/** Without users, Polymq accepts every login, where another backend or mechanism would have checked it. */
function readLogins(entries: Entries, given: Given): void {
  const backends = entries.take(/^auth_backends(\.|$)/).filter(({ value }) => !OWN_BACKENDS.includes(value));
  const mechanisms = entries.take(/^auth_mechanisms(\.|$)/);
  const unknown = [...backends, ...mechanisms.filter(({ value }) => !OWN_MECHANISMS.includes(value))];
  const hasUsers = ['users', 'initialUser', 'initialPassword', 'definitionsFile']
    .map((name) => `connectors.amqp.${name}`)
    .some((key) => entries.values.has(key) || !['', '[]'].includes(given(key)));
  const offersPassword =
    mechanisms.length === 0 || mechanisms.some(({ value }) => OWN_MECHANISMS.includes(value));
  for (const entry of unknown) {
    const reason = 'has no effect, because Polymq checks only its own users';
    if (hasUsers || (offersPassword && !backends.includes(entry))) entries.warn(entry, reason);
    else close(entries, AMQP, entry, `${reason}, and CONNECTORS_AMQP_USERS lists none`);
  }
  const hasMqtt = entries.values.has(MQTT_EXCHANGE);
  const guards = [
    ...entries.take(/^mqtt\.allow_anonymous$/).filter(({ value }) => value === 'false'),
    ...(hasMqtt ? entries.take(/^anonymous_login_user$/).filter(({ value }) => value === 'none') : []),
    ...(hasMqtt ? backends : []),
  ];
  if (guards[0] !== undefined && ['', '[]'].includes(given('connectors.mqtt.users')))
    close(entries, MQTT, guards[0], 'asks for logins, and CONNECTORS_MQTT_USERS lists no user');
}
