import type { NodeBus } from '../../../core/ports/node-bus.ts';
import type { Server } from './peer.ts';
import { DURABLES, DYNAMIC_NODES } from './services.ts';

/** In a cluster: reaches the dynamic nodes and durable subscriptions of the clients of other nodes. */
export class OtherNodes {
  readonly #bus: NodeBus;
  /** The last delivery to each dynamic node, which the next one must not overtake. */
  readonly #deliveries = new Map<string, Promise<unknown>>();

  constructor(bus: NodeBus, { nodes, durables }: Pick<Server, 'nodes' | 'durables'>) {
    this.#bus = bus;
    nodes.suffix = `@${bus.self}`;
    DURABLES.serve(bus, (key) => durables.has(key));
    DYNAMIC_NODES.serve(bus, ({ address, payload }): undefined => {
      nodes.deliver(address, [payload]);
    });
  }

  /** A node that does not answer counts as having no link, because its clients are the ones that reconnect. */
  async hasDurable(key: string): Promise<boolean> {
    const { answers } = await DURABLES.askAll(this.#bus, key);
    return [...answers.values()].includes(true);
  }

  /** Like `DynamicNodes.deliver`. Undefined unless the address names another node. */
  deliver(address: string, payload: Buffer): Promise<void> | undefined {
    const node = this.#others().find((id) => address.endsWith(`@${id}`));
    if (node === undefined) return undefined;
    // A copy, because the caller may reuse its buffer while an earlier delivery is under way.
    const delivery = { address, payload: Buffer.from(payload) };
    const send = (): Promise<void> => DYNAMIC_NODES.ask(this.#bus, node, delivery);
    const sent = Promise.resolve(this.#deliveries.get(address)).then(send, send);
    this.#deliveries.set(address, sent);
    return sent.finally(() => {
      if (this.#deliveries.get(address) === sent) this.#deliveries.delete(address);
    });
  }

  #others(): readonly string[] {
    return this.#bus.members().filter((id) => id !== this.#bus.self);
  }
}
