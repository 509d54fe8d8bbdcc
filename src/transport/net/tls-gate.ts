import type { Socket } from 'node:net';
import { createServer, TLSSocket, type PeerCertificate, type Server as TlsServer } from 'node:tls';
import type { Clock, Timer } from '../../base/clock.ts';
import { peerTimeout } from '../../base/peer-timeout.ts';
import type { Log } from '../../base/log.ts';
import { logRefusal } from '../../base/refusal-log.ts';
import { ForwardedSocket } from './forwarded-socket.ts';
import { inputOf } from './connection-input.ts';
import { eventsOf } from './connection-scope.ts';

/** PEM texts. */
export interface TlsCredentials {
  readonly certificate: string;
  readonly key: string;
  /** The CA for client certificates. If undefined, clients are not asked for a certificate. */
  readonly authority: string | undefined;
}

/** The TLS settings of all listeners. */
export interface TlsSource {
  readonly credentials: TlsCredentials;
  /** With a CA and `required`, clients without a certificate from that CA are refused. */
  readonly clientCertificate: 'required' | 'optional';
  /** Clients that do not begin with a TLS handshake are served, too. */
  readonly allowPlain: boolean;
  /** The name in a client's certificate is its client id. */
  readonly certificateIdentity: boolean;
  /** Calls `changed` when the credentials are replaced. Returns an unsubscribe function. */
  onChange(changed: () => void): () => void;
}

export interface TlsGateOptions {
  readonly source: TlsSource;
  /** Protocols offered by ALPN (RFC 7301), the preferred one first; empty: none. */
  readonly protocols: readonly string[];
  readonly clock: Clock;
  readonly log: Log;
  /** Receives a socket after its handshake, or an unencrypted one if those are allowed. */
  readonly admitted: (socket: Socket) => void;
}

/** A peer that has not completed the handshake in this time is disconnected. */
const HANDSHAKE_MS = 10_000;
/** ContentType handshake: how every TLS connection begins (RFC 8446, section 5.1). */
const TLS_HANDSHAKE = 0x16;

const PLAIN = ['SECURITY_ALLOW_PLAIN', 'the client does not use TLS'] as const;
/** The handshake errors that a setting causes, with that setting and the reason. */
const REFUSALS = new Map<string | undefined, readonly [string, string]>([
  ['ERR_SSL_HTTP_REQUEST', PLAIN],
  ['ERR_SSL_WRONG_VERSION_NUMBER', PLAIN],
  ['ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE', ['SECURITY_CLIENT_CERT', 'the client has no certificate']],
]);

/** Terminates TLS for a listener: it takes accepted sockets and passes on decrypted ones. */
export class TlsGate {
  readonly #options: TlsGateOptions;
  readonly #server: TlsServer;
  /** The sockets in their handshake. The key is the remote address, because the decrypted socket is a different object. */
  readonly #pending = new Map<string, Socket>();
  readonly #unsubscribe: () => void;
  /** Handshakes that failed. */
  refused = 0;

  constructor(options: TlsGateOptions) {
    this.#options = options;
    const { source, protocols, log } = options;
    this.#server = createServer({
      ...contextOf(source.credentials),
      ALPNProtocols: protocols.length === 0 ? undefined : [...protocols],
      requestCert: source.credentials.authority !== undefined,
      rejectUnauthorized:
        source.credentials.authority !== undefined && source.clientCertificate === 'required',
      handshakeTimeout: HANDSHAKE_MS,
    });
    this.#server.on('secureConnection', (socket) => {
      this.#pending.delete(remoteOf(socket));
      options.admitted(socket);
    });
    this.#server.on('tlsClientError', (error, socket) => {
      this.refused++;
      log.debug('TLS handshake failed', { error: error.message });
      const refusal = REFUSALS.get((error as NodeJS.ErrnoException).code);
      if (refusal !== undefined) logRefusal(options, ...refusal);
      socket.destroy();
    });
    this.#unsubscribe = source.onChange(() => this.#server.setSecureContext(contextOf(source.credentials)));
  }

  /** The number of sockets that have not completed the handshake. */
  get pending(): number {
    return this.#pending.size;
  }

  admit(socket: Socket): void {
    const remote = remoteOf(socket);
    this.#pending.set(remote, socket);
    eventsOf(socket).once('close', () => {
      if (this.#pending.get(remote) === socket) this.#pending.delete(remote);
    });
    // Connection resets are normal. The `close` event that follows does the clean-up.
    socket.on('error', () => undefined);
    if (this.#options.source.allowPlain) this.#detectTls(socket);
    else this.#server.emit('connection', socket);
  }

  /** Destroys the sockets that have not completed the handshake. */
  stop(): void {
    this.#unsubscribe();
    for (const socket of this.#pending.values()) socket.destroy();
  }

  /** Tells TLS from plain text by the first byte. */
  #detectTls(socket: Socket): void {
    const timer: Timer = peerTimeout(this.#options.clock, HANDSHAKE_MS, () => socket.destroy());
    eventsOf(socket).once('close', () => timer.cancel());
    eventsOf(socket).once('data', (chunk: Buffer) => {
      timer.cancel();
      const isTls = chunk[0] === TLS_HANDSHAKE;
      // The TLS socket takes these bytes from the paused socket's buffer.
      inputOf(socket).set('opening', isTls);
      inputOf(socket).putBack(chunk);
      if (isTls) {
        this.#server.emit('connection', socket);
        return;
      }
      this.#pending.delete(remoteOf(socket));
      this.#options.admitted(socket);
    });
  }
}

function remoteOf(socket: Socket): string {
  return `${socket.remoteAddress ?? ''} ${socket.remotePort ?? 0}`;
}

function contextOf({ certificate, key, authority }: TlsCredentials) {
  return { cert: certificate, key, ca: authority };
}

/** The same settings for a port that accepts only TLS. */
export function withoutPlain(source: TlsSource): TlsSource {
  return {
    get credentials() {
      return source.credentials;
    },
    clientCertificate: source.clientCertificate,
    allowPlain: false,
    certificateIdentity: source.certificateIdentity,
    onChange: (changed) => source.onChange(changed),
  };
}

/** Whether the client speaks TLS, to this node or to the one that forwarded it. */
export function isSecure(socket: Socket): boolean {
  return socket instanceof TLSSocket || (socket instanceof ForwardedSocket && socket.secure);
}

/** The common name in the client's verified certificate. Undefined if there is none, or certificate identity is off. */
export function peerNameOf(socket: Socket, source: TlsSource | undefined): string | undefined {
  if (source?.certificateIdentity !== true) return undefined;
  if (socket instanceof ForwardedSocket) return socket.certificateName;
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  // Some versions of Node.js call a resumed session authorized although it had no certificate.
  const name: unknown = (socket.getPeerCertificate() as Partial<PeerCertificate>).subject?.CN;
  // What follows a NUL would be read as the groups of a token.
  return typeof name === 'string' && name !== '' && !name.includes('\0') ? name : undefined;
}
