import type { ConnectionOptions } from '@nats-io/transport-node';
import { NodeTransport } from '@nats-io/transport-node/lib/node_transport.js';
import { isNetworkProblem } from './connect-errors.ts';
import type { KnownServer } from './server-pool.ts';
import { NO_TLS, offersTls, type TlsPolicy } from './tls.ts';

/*
 * Corrects what the options of NATS's client 3.4 cannot:
 * - It checks the certificate of a server that is dialled by IP address against the name "localhost".
 * - It stays in plaintext when a greeting has `tls_available: 1` instead of `true`.
 * - It reports a refusal such as "maximum connections exceeded" as a timeout, and leaves the socket open after a timeout.
 * - Before it leaves a server that does not answer, it waits until that server has read everything that was written.
 * It has no hook for one connection attempt, so this file wraps its transport's `connect`. Connections without `handshake` in their
 * options, such as those of an application that embeds Polymq, are not affected.
 */

export interface Handshake {
  readonly tls: TlsPolicy;
  /** Combines the writes of one tick into one system call. The client alone writes after every 32 KiB and after every microtask. */
  readonly batchesWrites: boolean;
  readonly outcome: HandshakeOutcome;
}

/** Filled in by the connection attempts, because the client reports only the last server's error. */
export interface HandshakeOutcome {
  /** The reason that a server gave for its refusal. */
  refusal?: string;
  /** An error that is not the network's, such as an invalid certificate. */
  failure?: unknown;
  /** A server that accepted the connection and has sent no greeting. */
  silent?: KnownServer | undefined;
  /** Closes the latest socket. */
  discard?: () => void;
}

interface Options extends ConnectionOptions {
  readonly handshake?: Handshake;
}

/** The client's connection options that make it use `handshake` in every connection attempt. */
export function handshakeOptions(handshake: Handshake): Options {
  return { handshake };
}

// eslint-disable-next-line @typescript-eslint/unbound-method -- It is called below with the transport as `this`.
const { connect } = NodeTransport.prototype;

NodeTransport.prototype.connect = async function (server: KnownServer, options: Options): Promise<void> {
  const { handshake, ...plain } = options;
  if (handshake === undefined) return connect.call(this, server, options);
  handshake.outcome.discard = () => this.discard();
  this.disconnect = () => void this.close();
  const { handshakeFirst } = handshake.tls;
  const secure = {
    ...plain,
    tls: { ...handshake.tls.optionsFor(server), handshakeFirst },
  } as ConnectionOptions;
  if (!handshakeFirst) checkGreeting(this, handshake, server, secure);
  const findRefusal = (bytes: Uint8Array): void => {
    const reason = /^-ERR '(.*)'/m.exec(Buffer.from(bytes).toString('latin1'))?.[1];
    if (reason !== undefined) handshake.outcome.refusal = reason;
  };
  const noteProblem = (error: unknown): void => {
    if (!isNetworkProblem(error)) handshake.outcome.failure = error;
  };
  // A refusal comes instead of the greeting, with it, or as the first answer.
  await connect
    .call(this, server, handshakeFirst ? secure : plain)
    .catch((error: unknown) => {
      noteProblem(error);
      throw error;
    })
    .finally(() => this.yields.forEach(findRefusal));
  // With TLS 1.3, a server refuses the client's certificate after the handshake.
  this.socket.once('error', noteProblem);
  this.socket.once('data', findRefusal);
  if (handshake.batchesWrites) batchWrites(this);
};

/** Decides on TLS when the server's greeting has been read, which is before the client sends anything. */
function checkGreeting(
  transport: NodeTransport,
  { tls: policy, outcome }: Handshake,
  server: KnownServer,
  secure: ConnectionOptions,
): void {
  const peekInfo = transport.peekInfo.bind(transport);
  transport.peekInfo = async () => {
    outcome.silent = server;
    const info = await peekInfo();
    outcome.silent = undefined;
    if (offersTls(info)) {
      // The client starts TLS next, with these options.
      transport.options = secure;
      // Pass on only the parsed greeting. Anyone on the network could have appended more plaintext to it.
      transport.yields = [Buffer.from(`INFO ${JSON.stringify(info)}\r\n`)];
    } else if (policy.isRequired) throw new Error(NO_TLS);
    return info;
  };
}

function batchWrites(transport: NodeTransport): void {
  const { socket } = transport;
  const send = transport.send.bind(transport);
  transport.send = (frame) => {
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    send(frame);
  };
}
