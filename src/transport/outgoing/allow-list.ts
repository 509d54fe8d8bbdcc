import { BlockList, isIP } from 'node:net';
import { addressKind, holds, plainAddress } from './address-kind.ts';

/** The hosts that the broker may call, as parsed by `parseAllowList`. */
export interface AllowList {
  /** Whether a host name may be called, whatever it resolves to. */
  allowsName(host: string): boolean;
  /** Whether an address may be called. */
  allowsAddress(address: string): boolean;
}

const NAME = /^(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*$/;

/**
 * Reads a list such as `public,hooks.example.com,*.corp.example,10.1.0.0/16`. Words: `public` (every address that is not
 * special, private or loopback), `private`, `loopback`, `*` (all of these three). Names allow whatever address they lead to.
 * Special addresses, such as a cloud's metadata service, are allowed only by an address or network entry.
 * Returns undefined when a part is none of these.
 */
export function parseAllowList(text: string): AllowList | undefined {
  const names = new Set<string>();
  const suffixes: string[] = [];
  const allowed = new BlockList();
  const words = new Set<string>();
  for (const raw of text.split(',')) {
    const part = raw.trim().toLowerCase();
    if (part === '') continue;
    if (part === 'public' || part === 'private' || part === 'loopback' || part === '*') words.add(part);
    else if (addNetwork(allowed, part)) continue;
    else if (!NAME.test(part)) return undefined;
    else if (part.startsWith('*.')) suffixes.push(part.slice(1));
    else names.add(part);
  }
  const all = words.has('*');
  return {
    allowsName: (host) => {
      const name = host.toLowerCase().replace(/\.$/, '');
      return names.has(name) || suffixes.some((suffix) => name.endsWith(suffix));
    },
    allowsAddress: (address) => {
      const plain = plainAddress(address);
      if (isIP(plain) === 0) return false;
      if (holds(allowed, plain)) return true;
      const kind = addressKind(plain);
      return kind !== 'special' && (all || words.has(kind));
    },
  };
}

/** Adds an address or a network in CIDR form; false when it is neither. */
function addNetwork(list: BlockList, text: string): boolean {
  const [address = '', bits, ...more] = text.split('/');
  const version = isIP(address);
  if (version === 0 || more.length > 0) return false;
  const type = version === 6 ? 'ipv6' : 'ipv4';
  if (bits === undefined) {
    list.addAddress(address, type);
    return true;
  }
  if (!/^\d{1,3}$/.test(bits) || Number(bits) > (version === 6 ? 128 : 32)) return false;
  list.addSubnet(address, Number(bits), type);
  return true;
}
