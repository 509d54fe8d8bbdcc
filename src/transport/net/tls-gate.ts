import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, TLSSocket, type PeerCertificate, type Server as TlsServer } from 'node:tls';
import type { Clock, Timer } from '../../base/clock.ts';
import { peerTimeout } from '../../base/peer-timeout.ts';
import type { Log } from '../../base/log.ts';
import { logRefusal } from '../../base/refusal-log.ts';
import { ForwardedSocket } from './forwarded-socket.ts';
import { inputOf } from './connection-input.ts';
import { eventsOf } from './connection-scope.ts';
import type { Failure } from './threads/protocol.ts';
import { ThreadSocket } from './threads/thread-socket.ts';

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
  /** The secret of session tickets. Absent: a random one. */
  readonly ticketKeys?: Uint8Array;
  readonly failed: (failure: Failure) => void;
}

/** What an I/O thread needs for a gate that acts like the main thread's, and resumes the same sessions. */
export interface GateSettings extends Omit<TlsSource, 'onChange'> {
  readonly protocols: readonly string[];
  readonly ticketKeys: Uint8Array;
}

/** Receives a socket after its handshake, or an unencrypted one if those are allowed. */
type Admitted = (socket: Socket) => void;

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

export function logFailedHandshake(
  parts: { readonly log: Log; readonly clock: Clock },
  failure: Failure,
): void {
  parts.log.debug('TLS handshake failed', { error: failure.message });
  const refusal = REFUSALS.get(failure.code);
  if (refusal !== undefined) logRefusal(parts, ...refusal);
}

/** Terminates TLS for a listener: it takes accepted sockets and passes on decrypted ones. */
export class TlsGate {
  readonly source: TlsSource;
  readonly failed: (failure: Failure) => void;
  readonly #options: TlsGateOptions;
  readonly #server: TlsServer;
  /** The accepted sockets that are in their handshake. */
  readonly #pending = new Map<Socket, Admitted>();
  readonly #unsubscribe: () => void;
  #settings: GateSettings | undefined;
  #certificate: X509Certificate | undefined;

  constructor(options: TlsGateOptions) {
    const { source, protocols, ticketKeys, failed } = options;
    this.source = source;
    this.failed = failed;
    this.#options = options;
    this.#server = createServer({
      ...contextOf(source.credentials),
      ALPNProtocols: protocols.length === 0 ? undefined : [...protocols],
      requestCert: source.credentials.authority !== undefined,
      rejectUnauthorized:
        source.credentials.authority !== undefined && source.clientCertificate === 'required',
      handshakeTimeout: HANDSHAKE_MS,
    });
    if (ticketKeys !== undefined) this.#server.setTicketKeys(Buffer.from(ticketKeys));
    this.#server.on('secureConnection', (socket) => this.#pass(socket));
    this.#server.on('tlsClientError', (error, socket) => {
      failed(error);
      socket.destroy();
    });
    this.#unsubscribe = source.onChange(() => {
      // The new context has new ticket keys, so no earlier session can be resumed.
      this.#server.setSecureContext(contextOf(source.credentials));
      this.#settings = undefined;
      this.#certificate = undefined;
    });
  }

  /** The same object until the credentials are replaced. */
  get settings(): GateSettings {
    const { credentials, clientCertificate, allowPlain, certificateIdentity } = this.source;
    return (this.#settings ??= {
      credentials,
      clientCertificate,
      allowPlain,
      certificateIdentity,
      protocols: this.#options.protocols,
      ticketKeys: this.#server.getTicketKeys(),
    });
  }

  /** The number of sockets that have not completed the handshake. */
  get pending(): number {
    return this.#pending.size;
  }

  admit(socket: Socket, admitted: Admitted): void {
    this.#pending.set(socket, admitted);
    eventsOf(socket).once('close', () => this.#pending.delete(socket));
    // Connection resets are normal. The `close` event that follows does the clean-up.
    socket.on('error', () => undefined);
    if (socket instanceof ThreadSocket) {
      this.#certificate ??= new X509Certificate(this.source.credentials.certificate);
      socket.awaitHandshake(this.#certificate, () => this.#pass(socket));
    } else if (this.source.allowPlain) this.#detectTls(socket);
    else this.#server.emit('connection', socket);
  }

  /** Destroys the sockets that have not completed the handshake. */
  stop(): void {
    this.#unsubscribe();
    for (const socket of this.#pending.keys()) socket.destroy();
  }

  #pass(socket: Socket): void {
    // A decrypted socket is a different object, and has the accepted socket as its parent.
    const accepted = (socket as { _parent?: Socket | null })._parent ?? socket;
    const admitted = this.#pending.get(accepted);
    this.#pending.delete(accepted);
    if (admitted === undefined) socket.destroy();
    else admitted(socket);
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
      if (isTls) this.#server.emit('connection', socket);
      else this.#pass(socket);
    });
  }
}

function contextOf({ certificate, key, authority }: TlsCredentials) {
  // The default context of sessions follows from a thread's arguments, so a session could be resumed on some threads only.
  return { cert: certificate, key, ca: authority, sessionIdContext: 'polymq' };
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
  if (socket instanceof ThreadSocket) return socket.encrypted;
  return socket instanceof TLSSocket || (socket instanceof ForwardedSocket && socket.secure);
}

/** The common name in the client's verified certificate. Undefined if there is none, or certificate identity is off. */
export function peerNameOf(socket: Socket, source: TlsSource | undefined): string | undefined {
  if (source?.certificateIdentity !== true) return undefined;
  if (socket instanceof ForwardedSocket) return socket.certificateName;
  if (socket instanceof ThreadSocket) return socket.handshake?.certificateName;
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  // Some versions of Node.js call a resumed session authorized although it had no certificate.
  const name: unknown = (socket.getPeerCertificate() as Partial<PeerCertificate>).subject?.CN;
  // What follows a NUL would be read as the groups of a token.
  return typeof name === 'string' && name !== '' && !name.includes('\0') ? name : undefined;
}
