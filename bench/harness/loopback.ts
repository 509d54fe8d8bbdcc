import { readdirSync, readlinkSync } from 'node:fs';
import { processTree, readProc } from './cpu.ts';

const LISTEN = '0A';

/** A listening TCP socket. An IPv6 address is written with all eight groups. */
export interface Listener {
  readonly address: string;
  readonly port: number;
}

/** The TCP sockets on which a process and its descendants listen. */
export function listenersOf(pid: number): Listener[] {
  const inodes = new Set(processTree(pid).flatMap(socketInodes));
  return ['tcp', 'tcp6'].flatMap((name) => parseListeners(readProc(`/proc/net/${name}`), inodes));
}

/** Throws if any of a server's listeners can be reached from another machine. */
export function requireLoopback(name: string, listeners: readonly Listener[]): void {
  const exposed = listeners.filter(({ address }) => !/^(127\.|0:0:0:0:0:0:0:1$)/.test(address));
  if (exposed.length === 0) return;
  const list = exposed.map(({ address, port }) => `${address} port ${String(port)}`).join(', ');
  throw new Error(
    `Stopped ${name}, because it listens outside loopback: ${list}. Bind it to 127.0.0.1 in bench/server/.`,
  );
}

/** Reads the listeners with the given inodes from the text of /proc/net/tcp or /proc/net/tcp6. */
export function parseListeners(table: string, inodes: ReadonlySet<string>): Listener[] {
  return table.split('\n').flatMap((line) => {
    const [, local = '', , state, , , , , , inode = ''] = line.trim().split(/\s+/);
    if (state !== LISTEN || !inodes.has(inode)) return [];
    const [address = '', port = ''] = local.split(':');
    return [{ address: formatAddress(address), port: Number.parseInt(port, 16) }];
  });
}

function formatAddress(hex: string): string {
  // The kernel prints 32-bit words in the processor's byte order, which is little-endian on x86 and Arm.
  const bytes = Buffer.from(hex, 'hex').swap32();
  const isIpv4 = bytes.length === 4 || bytes.toString('hex').startsWith(`${'0'.repeat(20)}ffff`);
  if (isIpv4) return bytes.subarray(-4).join('.');
  return Array.from({ length: 8 }, (_, group) => bytes.readUInt16BE(group * 2).toString(16)).join(':');
}

function socketInodes(pid: number): string[] {
  const folder = `/proc/${String(pid)}/fd`;
  return unlessGone(() => readdirSync(folder)).flatMap((name) =>
    unlessGone(() => /^socket:\[(\d+)]$/.exec(readlinkSync(`${folder}/${name}`))?.slice(1) ?? []),
  );
}

/** A process may exit or close a file while it is examined. Any other error must fail the check. */
function unlessGone(read: () => string[]): string[] {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
