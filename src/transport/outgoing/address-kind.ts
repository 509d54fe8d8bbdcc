import { BlockList, isIP } from 'node:net';

/** `special`: a cloud's metadata service, or an address that belongs to no ordinary host. */
export type AddressKind = 'loopback' | 'private' | 'public' | 'special';

/** Where clouds serve instance metadata, which includes the machine's credentials. */
const METADATA = networks([
  // Link-local: AWS, Google, Azure, Oracle, Tencent, IBM, DigitalOcean, Hetzner, OpenStack and most others.
  '169.254.0.0/16',
  'fe80::/10',
  'fd00:ec2::/32', // AWS: instance metadata and EKS Pod Identity
  'fd20:ce::254/128', // Google
  '168.63.129.16/32', // Azure WireServer
  '100.100.100.200/32', // Alibaba
  'fd00:100::100:200/128', // Alibaba
  '192.0.0.192/32', // Oracle Compute Classic
  'fd00:c1::a9fe:a9fe/128', // Oracle
  '100.96.0.96/32', // Volcengine
  'fd00:42::42/128', // Scaleway
  'fd00:a9fe:a9fe::1/128', // Akamai (Linode)
]);
const RESERVED = networks(['0.0.0.0/8', '192.0.0.0/24', '224.0.0.0/3', '::/128', 'ff00::/8']);
const LOOPBACK = networks(['127.0.0.0/8', '::1/128']);
const PRIVATE = networks(['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', 'fc00::/7']);

/** IPv6 networks that a gateway translates to IPv4, with the positions of the four IPv4 bytes. */
const TRANSLATED: readonly (readonly [network: BlockList, positions: readonly number[]])[] = [
  // NAT64 (RFC 6052), and the obsolete IPv4-compatible and IPv4-translated forms.
  [networks(['64:ff9b::/96', '::/96', '::ffff:0:0:0/96']), [12, 13, 14, 15]],
  // 6to4 (RFC 3056)
  [networks(['2002::/16']), [2, 3, 4, 5]],
];

/** NAT64 for local use (RFC 8215). Its operator chooses a prefix of 48, 56, 64 or 96 bits, and the IPv4 bytes follow it. */
const LOCAL_NAT64 = networks(['64:ff9b:1::/48']);
const LOCAL_NAT64_POSITIONS = [
  [6, 7, 9, 10],
  [7, 9, 10, 11],
  [9, 10, 11, 12],
  [12, 13, 14, 15],
];

/** Classifies a valid IP address. One that is translated to IPv4 has the kind of the IPv4 address that it leads to. */
export function addressKind(address: string): AddressKind {
  const plain = plainAddress(address);
  if (holds(METADATA, plain) || holds(RESERVED, plain)) return 'special';
  if (holds(LOOPBACK, plain)) return 'loopback';
  if (holds(PRIVATE, plain)) return 'private';
  if (isIP(plain) === 4) return 'public';
  const bytes = bytesOf(plain);
  if (holds(LOCAL_NAT64, plain) && LOCAL_NAT64_POSITIONS.some((at) => holds(METADATA, ipv4At(bytes, at))))
    return 'special';
  const [, positions] = TRANSLATED.find(([network]) => holds(network, plain)) ?? [];
  return positions === undefined ? 'public' : addressKind(ipv4At(bytes, positions));
}

/** The address without its zone. An IPv4-mapped address, such as `::ffff:10.0.0.1`, becomes its IPv4 address. */
export function plainAddress(address: string): string {
  if (isIP(address) !== 6) return address;
  const [unzoned = ''] = address.split('%');
  const bytes = bytesOf(unzoned);
  return bytes.toString('hex').startsWith('00000000000000000000ffff')
    ? bytes.subarray(12).join('.')
    : unzoned;
}

export function holds(list: BlockList, address: string): boolean {
  return list.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4');
}

function networks(cidrs: readonly string[]): BlockList {
  const list = new BlockList();
  for (const cidr of cidrs) {
    const [address = '', bits] = cidr.split('/');
    // The first calls of isIP compile a large pattern, which would add several milliseconds to every start.
    list.addSubnet(address, Number(bits), address.includes(':') ? 'ipv6' : 'ipv4');
  }
  return list;
}

/** The 16 bytes of an IPv6 address. */
function bytesOf(address: string): Buffer {
  // The URL parser rewrites a dotted IPv4 ending as two hexadecimal groups.
  const [front = '', back = ''] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const hex = (groups: string): string =>
    groups === '' ? '' : groups.split(':').reduce((text, group) => text + group.padStart(4, '0'), '');
  return Buffer.from(hex(front) + hex(back).padStart(32 - hex(front).length, '0'), 'hex');
}

function ipv4At(bytes: Buffer, positions: readonly number[]): string {
  return positions.map((at) => bytes[at]).join('.');
}
