/* The listeners that the product declares, and brokers that open all of them. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { configFrom } from '../../../src/app/read-config.ts';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import type { ListenerDescription } from '../../../src/connectors/kit/descriptor.ts';
import { TestAuthority } from '../harness/certificates.ts';
import { freePort } from '../harness/free-port.ts';
import { EVERY_LISTENER } from './process.ts';

type Listener = Pick<ListenerDescription, 'name' | 'variable' | 'scheme' | 'tls' | 'servedBy'>;

export const DECLARED_LISTENERS: readonly Listener[] = [
  { name: 'api', variable: 'API_PORT', scheme: 'http' },
  ...DESCRIPTORS.flatMap((one) => one.listeners(configFrom({}))),
];

const issuer = await TestAuthority.create();
const server = await issuer.server();

export const AUTHORITY = issuer.certificate;

/** The names of the listeners that `everyListener` must open. */
export function listenerNames(isTls: boolean): readonly string[] {
  return DECLARED_LISTENERS.filter(({ tls }) => tls !== (isTls ? 'never' : 'only')).map(({ name }) => name);
}

/** The variables with which `serve --all` opens every listener on a free port. A listener with a switch of its own needs a line in `EVERY_LISTENER`. */
export async function everyListener(isTls: boolean): Promise<Record<string, string>> {
  const variables: Record<string, string> = { ...EVERY_LISTENER };
  // With the port 0, it would count as sharing the other listener's port.
  for (const { variable, servedBy } of DECLARED_LISTENERS)
    variables[variable] = String(servedBy === undefined ? 0 : await freePort());
  if (!isTls) return variables;
  return { ...variables, SECURITY_CERT_DATA: server.certificate, SECURITY_KEY_DATA: server.key };
}

export interface RawConnection {
  readonly socket: Socket;
  /** Resolves with all that the broker has sent, in Latin-1. */
  readonly closed: Promise<string>;
  /** Ends the connection with a TCP reset. */
  reset(): void;
}

export async function dial(port: number, isTls: boolean): Promise<RawConnection> {
  const tcp = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined);
  await once(tcp, 'connect');
  const socket = isTls ? connectTls({ socket: tcp, servername: 'localhost', ca: AUTHORITY }) : tcp;
  let answer = '';
  socket.on('error', () => undefined).on('data', (bytes: Buffer) => (answer += bytes.toString('latin1')));
  const closed = new Promise<string>((resolve) => socket.once('close', () => resolve(answer)));
  if (isTls) await once(socket, 'secureConnect');
  return {
    socket,
    closed,
    reset() {
      // A socket that has begun to end cannot be reset.
      if (tcp.writable && socket.writable) tcp.resetAndDestroy();
      socket.destroy();
    },
  };
}
