import { BrokerError } from '../../../core/errors.js';
import { ON_CONTROLLER, type NodeStream } from '../../../core/ports/placement.js';
import { NameLocks, type Names, type Locks } from '../topology/name-locks.js';
import { type Nodes, decodeJson, encodeJson } from './nodes.js';

const SERVICE = 'amqp.locks';
const GRANTED = Uint8Array.of(1);

/** Every change holds this lock, so whoever takes it exclusively has the topology to itself. */
export const WHOLE_TOPOLOGY = '*';

/**
 * The topology's locks for the whole cluster, which the controller's leader grants. Another node holds them for as long as its stream is
 * open, so they end when it fails. A change is confirmed once every node has it, so the next holder sees it.
 */
export class ClusterLocks implements Locks {
  readonly #nodes: Nodes;
  readonly #granted = new NameLocks();

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
    nodes.onStop(nodes.placement.serve(SERVICE, { stream: (stream) => this.#serve(stream) }));
  }

  async run<T>({ exclusive, shared = [] }: Names, change: () => Promise<T>): Promise<T> {
    const { placement } = this.#nodes;
    const names = { exclusive: [...exclusive], shared: [...shared, WHOLE_TOPOLOGY] };
    const stream = placement.owns(ON_CONTROLLER) ? 'here' : await placement.open(SERVICE, ON_CONTROLLER);
    if (stream === 'here') return this.#granted.run(names, change);
    try {
      const answer = await stream
        .write(encodeJson(names))
        .then(() => stream.read())
        .catch(() => undefined);
      if (answer === undefined)
        throw new BrokerError('unavailable', "The controller's leader has changed. Try again");
      await placement.current();
      return await change();
    } finally {
      stream.abort();
    }
  }

  async #serve(stream: NodeStream): Promise<void> {
    try {
      const names = await stream.read();
      if (names === undefined) return;
      await this.#granted.run(decodeJson(names) as Names, async () => {
        await stream.write(GRANTED);
        await stream.read();
      });
    } catch {
      // The holder has released the locks, or has failed.
    }
  }
}
