import { residentBytes } from '../base/memory/usage.ts';
import { realTime, type Clock } from '../base/clock.ts';
import type { Connector } from '../connectors/kit/connector.ts';
import type { NodeBus } from '../core/ports/node-bus.ts';
import type { Json } from './api/responses/json.ts';
import { sums } from './overview.ts';
import { USAGE, type NodeUsage } from './services.ts';

/** The console waits for the overview before it shows a page, so a silent node is left out after this time. */
const PATIENCE_MS = 500;

interface Parts {
  readonly connectors: readonly Connector[];
  readonly clock: Clock;
}

/** Adds up the connections and the memory of a cluster's nodes. */
export class ClusterUsage {
  readonly #parts: Parts;
  readonly #bus: NodeBus;

  constructor(parts: Parts, bus: NodeBus) {
    this.#parts = parts;
    this.#bus = bus;
    USAGE.serve(bus, () => this.#own());
  }

  /** Undefined if there is no other node. */
  async read(): Promise<Json<'Overview'>['cluster']> {
    const nodes = this.#bus.members().filter((node) => node !== this.#bus.self);
    if (nodes.length === 0) return undefined;
    const patience = { clock: realTime(this.#parts.clock), ms: PATIENCE_MS, suffice: () => true };
    const { answers } = await USAGE.askAll(this.#bus, {}, { nodes, patience });
    const all = [this.#own(), ...answers.values()];
    return { nodes: all.length, ...sums(all, ['connections', 'memoryBytes']) };
  }

  #own(): NodeUsage {
    const connections = this.#parts.connectors.reduce((sum, one) => sum + one.status().connections, 0);
    return { connections, memoryBytes: residentBytes() };
  }
}
