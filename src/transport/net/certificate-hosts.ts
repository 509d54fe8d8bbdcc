// With TLS, an address is of use to a client only if the server's certificate has its host.
import { X509Certificate } from 'node:crypto';
import { isIP, isIPv6, SocketAddress, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { ForwardedSocket } from './forwarded-socket.ts';
import { isLoopbackHost } from './loopback.ts';
import { ThreadSocket } from './threads/thread-socket.ts';
import type { TlsSource } from './tls-gate.ts';

/** A certificate's host names, wildcards and IP addresses, in its own order. */
export function certifiedHosts({ subjectAltName = '' }: X509Certificate): readonly string[] {
  return subjectAltName
    .split(', ')
    .flatMap((entry) => /^(?:DNS|IP Address):([\w.:*-]+)$/.exec(entry)?.[1] ?? [])
    .map((address) => (isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address));
}

/** Whether a client that dials this host accepts the certificate. An IPv6 address may be in brackets. */
export function coversHost(certificate: X509Certificate, host: string): boolean {
  const bare = host.replace(/^\[|%.*|[\].]$/g, '');
  if (isIP(bare) !== 0) return certificate.checkIP(bare) !== undefined;
  return /^\w[\w.-]*$/.test(bare) && certificate.checkHost(bare) !== undefined;
}

/** The host as it is written before a port. */
export function bracketed(host: string): string {
  return isIPv6(host) ? `[${host}]` : host;
}

/** Whether an entry of a certificate is one that another machine could dial. */
function isPublic(host: string): boolean {
  return !host.includes('*') && !isLoopbackHost(host);
}

/**
 * The host for a URL that may be used on another machine: `called` if that will do, or else the certificate's first public host.
 * `host` is the address that the broker binds.
 */
export function publicHost(
  { tls, host: bound }: { readonly tls?: TlsSource | undefined; readonly host: string },
  called = 'localhost',
): string {
  if (tls === undefined) return called;
  const certificate = new X509Certificate(tls.credentials.certificate);
  if (!isLoopbackHost(called) && coversHost(certificate, called)) return called;
  const hosts = certifiedHosts(certificate);
  // A broker on loopback cannot be reached by its machine's name, which `polymq secure` lists last.
  const candidates = isLoopbackHost(bound) ? hosts.slice(0, 1) : hosts;
  return bracketed(candidates.find(isPublic) ?? called);
}

/** The name that the client asked for in its TLS handshake (SNI), if the certificate covers it. */
export function dialledName(socket: Partial<Socket>): string | undefined {
  if (socket instanceof ForwardedSocket) return socket.serverName;
  if (socket instanceof ThreadSocket) return socket.handshake?.serverName;
  if (!(socket instanceof TLSSocket)) return undefined;
  const { servername } = socket as { servername?: unknown };
  const certificate = socket.getX509Certificate();
  if (typeof servername !== 'string' || certificate === undefined) return undefined;
  return coversHost(certificate, servername) ? servername : undefined;
}

/**
 * What a client that sent no name has probably dialled to arrive at `address`. No client sends an IP address, such as a NAT gateway's,
 * and Java sends no name without a dot. If the certificate is for neither, the client does not verify it, and `address` will do.
 */
export function guessDialledHost(socket: Partial<Socket>, address: string): string {
  const hasTls = socket instanceof TLSSocket || socket instanceof ThreadSocket;
  const certificate = hasTls ? socket.getX509Certificate() : undefined;
  if (certificate === undefined || coversHost(certificate, address)) return address;
  const isUnsent = (host: string, index: number): boolean =>
    isPublic(host) && (isIP(host) !== 0 || (index === 0 && !host.includes('.')));
  return certifiedHosts(certificate).find(isUnsent) ?? address;
}
