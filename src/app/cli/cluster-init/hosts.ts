import { isIP, isIPv4, isIPv6, SocketAddress } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { isCertificateHost } from '../security/certificates.ts';

/** Copies of each message. Fewer would not leave a majority when a host fails. */
export const REPLICAS = 3;
const HOSTS_MAX = 15;

/** Reads `--hosts`. Each host gets one spelling, because it names a folder and a NATS server. */
export function parseHosts(list: string, earlier: readonly string[] = []): readonly string[] {
  const hosts = [...earlier, ...list.split(',').map((host) => parseHost(host.trim()))];
  const repeated = hosts.find((host, index) => hosts.indexOf(host) !== index);
  if (repeated !== undefined) throw new InvalidArgumentError(`${repeated} is listed twice.`);
  if (hosts.length > HOSTS_MAX) throw new InvalidArgumentError(`Give at most ${HOSTS_MAX} hosts.`);
  const local = hosts.find(isLoopback);
  if (local !== undefined && !hosts.every((host) => isLoopback(host) && isIP(host) !== 0))
    throw new InvalidArgumentError(
      `Other hosts cannot reach ${local}. For a trial on one machine, give only loopback addresses, such as 127.0.0.2,127.0.0.3,127.0.0.4.`,
    );
  return hosts;
}

export function parseHost(text: string): string {
  // A name that ends in a number is a mistyped address.
  if (!isCertificateHost(text) || (isIP(text) === 0 && /^[*-]|(^|\.)\d+$/.test(text)))
    throw new InvalidArgumentError(
      `'${text}' is not a host name or an IP address. Give each host without a scheme or a port.`,
    );
  const host = isIPv6(text)
    ? new SocketAddress({ address: text, family: 'ipv6' }).address
    : text.toLowerCase();
  if (host === '0.0.0.0' || host === '::')
    throw new InvalidArgumentError(
      `Instead of ${text}, give the address at which the others reach that host.`,
    );
  return host;
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}

/** Loopback hosts share a machine, so each binds its own address. Others bind all, because theirs may belong to a NAT gateway. */
export function bindAddressOf(host: string): string {
  if (isLoopback(host)) return host;
  return isIPv6(host) ? '::' : '0.0.0.0';
}
