import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Address } from '../../connectors/kit/connector.ts';
import { isLoopbackHost } from '../../transport/net/loopback.ts';
import { holds, plainAddress } from '../../transport/outgoing/address-kind.ts';
import type { OwnPorts } from '../../transport/outgoing/own-ports.ts';
import type { InstanceParts } from '../instance.ts';
import { enabledConnectors, listenersOf } from './connectors.ts';
import { portSettings } from './listeners.ts';

/** A connection to one of these goes to this machine. */
const UNSPECIFIED = ['0.0.0.0', '::'];

/** The ports of one node. */
export class NodePorts implements OwnPorts {
  /** Set in a cluster. `addresses` are the ports that the node only forwards. */
  cluster: { id(): string | undefined; addresses(): readonly Address[] } | undefined;
  readonly #parts: Pick<InstanceParts, 'config' | 'ids'>;
  readonly #bound: readonly Address[];
  #configured: readonly number[] | undefined;
  #id: string | undefined;

  /** The caller adds to `bound` as it opens the ports. */
  constructor(parts: Pick<InstanceParts, 'config' | 'ids'>, bound: readonly Address[]) {
    this.#parts = parts;
    this.#bound = bound;
  }

  has(address: string, port: number): boolean {
    const bound = [...this.#bound, ...(this.cluster?.addresses() ?? [])];
    const isOwn = bound.some((one) => one.port === port) || this.#configuredPorts().includes(port);
    return isOwn && listensOn(this.#parts.config.host, plainAddress(address));
  }

  via(): string {
    return `1.1 polymq-${this.cluster?.id() ?? (this.#id ??= this.#parts.ids.uuid())}`;
  }

  /** Deliveries resume before the last port is bound. */
  #configuredPorts(): readonly number[] {
    const { config } = this.#parts;
    return (this.#configured ??= [
      ...portSettings(config).map(({ port }) => port),
      ...enabledConnectors(config).flatMap((one) =>
        listenersOf(one, config).flatMap(({ name }) => one.code.connections(config, name).extraPorts ?? []),
      ),
    ]);
  }
}

function listensOn(host: string, address: string): boolean {
  if (isAmong(UNSPECIFIED, address)) return true;
  if (host === 'localhost') return isAmong(['127.0.0.1', '::1'], address);
  if (isIP(host) !== 0 && !isAmong(UNSPECIFIED, host)) return isAmong([host], address);
  // All addresses, or a name that may stand for any of them.
  const local = Object.values(networkInterfaces()).flatMap((list = []) => list.map((one) => one.address));
  return isLoopbackHost(address) || isAmong(local, address);
}

/** An IPv6 address has many spellings. */
function isAmong(addresses: readonly string[], address: string): boolean {
  const list = new BlockList();
  for (const one of addresses.map(plainAddress)) list.addAddress(one, isIP(one) === 6 ? 'ipv6' : 'ipv4');
  return holds(list, plainAddress(address));
}
