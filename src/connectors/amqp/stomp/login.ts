import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { logRefusal } from '../../../base/refusal-log.ts';
import { isLoopbackHost } from '../../../transport/net/loopback.ts';
import type { Credentials } from '../access/access-policy.ts';
import type { Login } from '../translated/connection.ts';
import { stringField, type FieldTable } from '../wire/field-table.ts';
import { STOMP_LIMITS } from './config.ts';
import { invalidHeader, StompError } from './errors.ts';
import { shortText } from './header-values.ts';
import type { StompContext } from './sessions.ts';
import { VERSIONS, type Headers, type Version } from './wire/frame.ts';
import type { Origin } from '../../../core/access/resource.ts';
import { AMQP_POINTS } from '../strict-points.ts';

const CLIENT_PROPERTIES: FieldTable = new Map([['product', stringField('STOMP client')]]);

/** The intervals in whole seconds at which each side sends heartbeats. 0 means none. */
export interface Heartbeats {
  readonly fromClient: number;
  readonly toClient: number;
}

/** The newest version that both sides speak. */
export function versionOf(headers: Headers): Version {
  const offered = (headers.get('accept-version') ?? '1.0').split(',').map((one) => one.trim());
  const version = VERSIONS.findLast((one) => offered.includes(one));
  if (version === undefined)
    throw new StompError('Version mismatch', `Supported versions are ${VERSIONS.join()}\n`, true);
  return version;
}

/** As RabbitMQ does, the broker takes the client's intervals and rounds them down to seconds. */
export function heartbeatsOf(headers: Headers): Heartbeats {
  const [, sends, expects] = /^ *(\d+) *, *(\d+) *$/.exec(headers.get('heart-beat') ?? '0,0') ?? [];
  if (sends === undefined)
    throw invalidHeader('heart-beat', 'be two numbers of milliseconds with a comma between them');
  const seconds = (ms: number): number =>
    ms === 0 ? 0 : Math.min(Math.max(Math.floor(ms / 1000), 1), STOMP_LIMITS.heartbeatSecondsMax);
  return { fromClient: seconds(Number(sends)), toClient: seconds(Number(expects)) };
}

/** Checks the credentials of a CONNECT frame. Without a `login` header, a client certificate names the user. */
export async function logIn(
  context: StompContext,
  headers: Headers,
  certificateName: string | undefined,
  origin: Origin,
): Promise<Login> {
  const { amqp, config } = context;
  const user = headers.get('login');
  const credentials: Credentials =
    user === undefined && certificateName !== undefined
      ? { mechanism: 'EXTERNAL', user: certificateName }
      : {
          mechanism: 'PLAIN',
          user: shortText('login', user) ?? config.defaultUser,
          password: headers.get('passcode') ?? config.defaultPassword,
        };
  const identity = await amqp.access.login(credentials, origin);
  if (identity === undefined) {
    logRefusal(amqp, 'CONNECTORS_AMQP_USERS or AUTHENTICATION_ENABLE', 'a STOMP login was refused');
    throw new StompError('Bad CONNECT', `Access refused for user '${credentials.user}'`, true);
  }
  return {
    identity,
    secret: credentials.mechanism === 'EXTERNAL' ? undefined : credentials.password,
    mechanism: credentials.mechanism,
    vhost: vhostOf(context, shortText('host', headers.get('host')) ?? ''),
    clientProperties: CLIENT_PROPERTIES,
  };
}

/** Many clients put the server's address into `host`. A new virtual host of that name would hide their messages from everyone else. */
function vhostOf({ amqp, config }: StompContext, host: string): string {
  if (host === '') return config.defaultVhost;
  const isAddress = isIP(host) !== 0 || isLoopbackHost(host) || host === hostname();
  if (!isAddress || amqp.topology.vhosts.known(host) !== undefined) return host;
  amqp.strict.hit(
    AMQP_POINTS['rabbitmq-unknown-vhost'],
    host,
    `A STOMP client's host header is '${host}', which is not a virtual host. Send '/', or no such header.`,
    (_, label) => new StompError('Bad CONNECT', `Virtual host '${host}' access denied${label}`, true),
  );
  return config.defaultVhost;
}
