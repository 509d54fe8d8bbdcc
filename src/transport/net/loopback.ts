import { isIP } from 'node:net';
import { plainAddress } from '../outgoing/address-kind.ts';

/** Whether a host name or an IP address always means this machine. An IPv6 address may be in brackets. */
export function isLoopbackHost(host: string): boolean {
  const name = host.toLowerCase().replace(/^\[(.*)\]$/, '$1');
  if (isIP(name) === 0) return /(^|\.)localhost\.?$/.test(name);
  const address = plainAddress(name);
  return isIP(address) === 4
    ? address.startsWith('127.')
    : new URL(`http://[${address}]`).hostname === '[::1]';
}
