// The TLS rules that both of a node's connections to NATS follow.
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import type { KnownServer } from './server-pool.ts';

export const NO_TLS =
  'the server has no TLS, so no credentials were sent. Turn on TLS in NATS, or remove tls:// from NATS_URL and unset the NATS TLS settings';

/** A client certificate and its key, as PEM. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface TlsSettings {
  /** The configured servers. One `tls://` among them requires TLS of all servers, including those that the cluster announces. */
  readonly servers?: readonly string[];
  /** Readers of PEM text. Giving any requires TLS. */
  readonly tls?:
    | { readonly ca: (() => string) | undefined; readonly pair: (() => KeyPair) | undefined }
    | undefined;
  /** Starts TLS before the server's greeting. */
  readonly handshakeFirst?: boolean;
}

type Dialled = Pick<KnownServer, 'hostname' | 'tlsName' | 'gossiped'>;

export interface TlsPolicy {
  /** When false, TLS is still used with any server that offers it. */
  readonly isRequired: boolean;
  readonly handshakeFirst: boolean;
  /** Options for one connection attempt. The files are read each time, so renewed certificates take effect. */
  optionsFor(server: Dialled): ConnectionOptions;
}

/** Whether a server's greeting invites the client to start TLS. */
export function offersTls(info: {
  readonly tls_required?: unknown;
  readonly tls_available?: unknown;
}): boolean {
  return info.tls_required === true || info.tls_available === true;
}

export function tlsPolicyOf({ servers = [], tls, handshakeFirst = false }: TlsSettings): TlsPolicy {
  const configuredNames = servers.flatMap(hostNameOf);
  return {
    isRequired: tls !== undefined || handshakeFirst || servers.some((url) => /^\s*tls:\/\//i.test(url)),
    handshakeFirst,
    optionsFor: (server) => {
      const names = certificateNames(server, configuredNames);
      return {
        ca: tls?.ca?.(),
        ...tls?.pair?.(),
        rejectUnauthorized: true,
        // SNI cannot carry an IP address.
        servername: names.find((name) => isIP(name) === 0) ?? '',
        checkServerIdentity: (_name, certificate) => {
          const errors = names.map((name) => checkServerIdentity(name, certificate));
          return errors.includes(undefined) ? undefined : errors[0];
        },
      };
    },
  };
}

/** The names of which the server's certificate must have one. */
function certificateNames(server: Dialled, configuredNames: readonly string[]): readonly string[] {
  const { hostname, tlsName, gossiped } = server;
  if (isIP(hostname) === 0) return [hostname];
  // DNS is not trusted, so a certificate for the address that a name resolved to is not enough.
  if (!gossiped && tlsName !== '') return [tlsName];
  const isLoopback = hostname === '::1' || hostname.startsWith('127.');
  // Servers announce each other by address, while their certificates often have only the cluster's host name.
  return [hostname, ...(gossiped ? configuredNames : []), ...(isLoopback ? ['localhost'] : [])];
}

/** The host name in a server's URL; none when the URL has an IP address. */
function hostNameOf(url: string): readonly string[] {
  const host = /^([^:[\]/]+)(:\d+)?\/?$/.exec(url.trim().replace(/^.*(:\/\/|@)/, ''))?.[1];
  return host === undefined || isIP(host) !== 0 ? [] : [host];
}
