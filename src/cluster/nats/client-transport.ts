import type { ConnectionOptions } from '@nats-io/transport-node';
import { NodeTransport } from '@nats-io/transport-node/lib/node_transport.js';
import type { KnownServer } from './server-pool.js';
import { NO_TLS, offersTls, type TlsPolicy } from './tls.js';

/*
 * Corrects three things that the options of NATS's client 3.3 cannot. It checks the certificate of a server that is dialled by IP address
 * against the name "localhost". It stays in plaintext when a greeting has `tls_available: 1` instead of `true`. And it reports a refusal
 * such as "maximum connections exceeded" as a timeout. It has no hook for one connection attempt, so this file wraps its transport's
 * `connect`. Connections without `handshake` in their options, such as those of an application that embeds Polymq, are not affected.
 */

export interface Handshake {
  readonly tls: TlsPolicy;
  /** Is told the server's reason when it refuses a connection. */
  readonly onRefusal: (reason: string) => void;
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
  const { handshakeFirst } = handshake.tls;
  const secure = {
    ...plain,
    tls: { ...handshake.tls.optionsFor(server), handshakeFirst },
  } as ConnectionOptions;
  if (!handshakeFirst) checkGreeting(this, handshake.tls, secure);
  await connect.call(this, server, handshakeFirst ? secure : plain);
  const findRefusal = (bytes: Uint8Array): void => {
    const reason = /^-ERR '(.*)'/m.exec(Buffer.from(bytes).toString('latin1'))?.[1];
    if (reason !== undefined) handshake.onRefusal(reason);
  };
  // A refusal comes with the greeting, or as the first answer.
  this.yields.forEach(findRefusal);
  this.socket.once('data', findRefusal);
};

/** Decides on TLS when the server's greeting has been read, which is before the client sends anything. */
function checkGreeting(transport: NodeTransport, policy: TlsPolicy, secure: ConnectionOptions): void {
  const peekInfo = transport.peekInfo.bind(transport);
  transport.peekInfo = async () => {
    const info = await peekInfo();
    if (offersTls(info)) {
      // The client starts TLS next, with these options.
      transport.options = secure;
      // Anyone on the network could have added more to the plaintext greeting.
      transport.yields = [Buffer.from(`INFO ${JSON.stringify(info)}\r\n`)];
    } else if (policy.isRequired) throw new Error(NO_TLS);
    return info;
  };
}
