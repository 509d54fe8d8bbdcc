import type { Table } from '../../../input/schemas/read.ts';

/** Stands for a password wherever a URI is shown. */
export const HIDDEN = '****';

const URI_KEYS = ['src-uri', 'dest-uri'] as const;

const WHOLE_NUMBER = [/^\d{1,9}$/, 'a whole number'] as const;
const ANY_TEXT = [/^./, 'text'] as const;

/** RabbitMQ's query parameters, with the values that each may have. */
const OPTIONS = {
  heartbeat: WHOLE_NUMBER,
  connection_timeout: WHOLE_NUMBER,
  channel_max: WHOLE_NUMBER,
  frame_max: WHOLE_NUMBER,
  auth_mechanism: [/^(plain|amqplain|external)$/i, 'plain, amqplain or external'],
} as const;
const TLS_OPTIONS = {
  cacertfile: ANY_TEXT,
  certfile: ANY_TEXT,
  keyfile: ANY_TEXT,
  password: ANY_TEXT,
  server_name_indication: ANY_TEXT,
  verify: [/^verify_(peer|none)$/, 'verify_peer or verify_none'],
  // A server always presents a certificate.
  fail_if_no_peer_cert: [/^(true|false)$/, 'true or false'],
} as const;

export interface RemoteBroker {
  readonly isTls: boolean;
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly options: Readonly<Partial<Record<keyof typeof OPTIONS | keyof typeof TLS_OPTIONS, string>>>;
}

export interface ShovelUri {
  /** Without credentials and options, as RabbitMQ shows it in statuses and headers. */
  readonly shown: string;
  readonly vhost: string;
  /** Undefined for a URI without a host, which means this broker. */
  readonly remote: RemoteBroker | undefined;
}

const URI =
  /^(amqps?):\/\/(?:([^:/?#]*)(?::([^/?#]*))?@)?(\[[\da-f:.]+\]|[\w.-]*)(?::(\d+))?(?:\/([^/?#@]*))?(?:\?([^#@]*))?$/i;

/** Throws a RangeError whose text goes on after the key's name. It never quotes the URI, which may hold a password anywhere. */
export function parseUri(text: string): ShovelUri {
  const match = URI.exec(text) as readonly (string | undefined)[] | null;
  if (match === null)
    throw new RangeError(
      'is not a valid URI. Write amqp[s]://user:password@host:port/vhost, and percent-encode the user, the password and the virtual host',
    );
  const [, scheme = '', user, password, host = '', port, path, query = ''] = match;
  const isTls = scheme.toLowerCase() === 'amqps';
  const vhost = decoded(path ?? '') || '/';
  const shown = `${scheme}://${host}${port === undefined ? '' : `:${port}`}${path ? `/${encodeURIComponent(vhost)}` : ''}`;
  if (host === '') {
    if (isTls || user !== undefined || port !== undefined || query !== '')
      throw new RangeError(
        'has no host, so it means this broker, and takes no user, port, TLS or options. Write amqp:// or amqp:///vhost',
      );
    return { shown, vhost, remote: undefined };
  }
  const number = Number(port ?? (isTls ? 5671 : 5672));
  if (number < 1 || number > 65_535) throw new RangeError('has a port that is not between 1 and 65535');
  const remote = {
    isTls,
    host: host.replace(/^\[|\]$/g, ''),
    port: number,
    user: decoded(user ?? 'guest'),
    password: decoded(password ?? 'guest'),
    options: optionsOf(query, isTls),
  };
  return { shown, vhost, remote };
}

function optionsOf(query: string, isTls: boolean): RemoteBroker['options'] {
  const known = new Map<string, readonly [RegExp, string]>(
    Object.entries({ ...OPTIONS, ...(isTls && TLS_OPTIONS) }),
  );
  const options: Record<string, string> = {};
  for (const pair of query.split('&').filter((one) => one !== '')) {
    const [name = '', ...rest] = pair.split('=');
    const [pattern, allowed] = known.get(name) ?? [];
    if (pattern === undefined)
      throw new RangeError(`has an unsupported option. Its scheme supports ${[...known.keys()].join(', ')}`);
    if (name in options) throw new RangeError(`has the option ${name} twice`);
    const value = decoded(rest.join('='));
    if (!pattern.test(value))
      throw new RangeError(`has an invalid option: ${name} must be ${String(allowed)}`);
    options[name] = value;
  }
  return options;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new RangeError('has a % that does not begin a percent-encoded character. Write it as %25');
  }
}

/** Hides the user's password and that of the private key in a URI that `parseUri` accepts. */
export function withoutPasswords(uri: string): string {
  return uri
    .replace(/^(\w+:\/\/[^:/?#]*):[^/?#]*@/, `$1:${HIDDEN}@`)
    .replace(/([?&]password)=[^&]*/, `$1=${HIDDEN}`);
}

/** A definition whose URIs, which may each be a list, have gone through `change`. */
export function mapUris(value: Table, change: (uri: string, key: string) => string): Table {
  const changed = { ...value };
  for (const key of URI_KEYS) {
    const given = value[key];
    const one = (uri: unknown): unknown => (typeof uri === 'string' ? change(uri, key) : uri);
    if (given !== undefined) changed[key] = Array.isArray(given) ? given.map(one) : one(given);
  }
  return changed;
}

/** A stored definition as every API shows it. */
export function shownValue(value: Table): Table {
  return mapUris(value, withoutPasswords);
}
