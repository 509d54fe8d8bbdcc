import { BrokerError } from '../../../src/core/errors.ts';
import {
  LOCAL_PLACEMENT,
  type NodeStream,
  type Placement,
  type TargetHandlers,
} from '../../../src/core/ports/placement.ts';

/** One direction of a stream. */
class Pipe {
  readonly #chunks: (Uint8Array | undefined)[] = [];
  #wake: () => void = () => undefined;
  #isBroken = false;

  push(chunk: Uint8Array | undefined): void {
    this.#chunks.push(chunk);
    this.#wake();
  }

  break(): void {
    this.#isBroken = true;
    this.#wake();
  }

  async read(): Promise<Uint8Array | undefined> {
    while (this.#chunks.length === 0 && !this.#isBroken)
      await new Promise<void>((wake) => (this.#wake = wake));
    if (this.#isBroken) throw new BrokerError('unavailable', 'the stream broke');
    return this.#chunks.shift();
  }
}

function endOf(from: Pipe, to: Pipe): NodeStream {
  return {
    write: (chunk) => {
      to.push(Buffer.from(chunk));
      return Promise.resolve();
    },
    read: () => from.read(),
    end: () => to.push(undefined),
    abort: () => {
      from.break();
      to.break();
    },
  };
}

/** The placements of several nodes in one process. One node leads every routing target. */
export class FakePlacements {
  /** The value that `Placement.current` returns. */
  current: Promise<void> | undefined;
  /** The number of streams whose handler has not finished. */
  streamsServed = 0;
  #leader: string;
  readonly #handlers = new Map<string, TargetHandlers>();
  readonly #watchers = new Set<() => void>();
  readonly #streams: NodeStream[] = [];

  constructor(leader: string) {
    this.#leader = leader;
  }

  moveTo(node: string): void {
    this.#leader = node;
    for (const seen of this.#watchers) seen();
  }

  breakStreams(): void {
    for (const stream of this.#streams) stream.abort();
  }

  placementOf(node: string): Placement {
    const isHere = (): boolean => this.#leader === node;
    return {
      ...LOCAL_PLACEMENT,
      node,
      isPartitioned: true,
      isHere,
      owns: isHere,
      watch: (seen) => {
        this.#watchers.add(seen);
        return () => this.#watchers.delete(seen);
      },
      current: () => this.current,
      serve: (_, handlers) => {
        this.#handlers.set(node, handlers);
        return () => this.#handlers.delete(node);
      },
      call: async (_, __, body, signal = new AbortController().signal) =>
        isHere() ? 'here' : this.#server().call(typeof body === 'function' ? body() : body, signal),
      open: () => Promise.resolve(isHere() ? 'here' : this.#open()),
    };
  }

  #server(): Required<TargetHandlers> {
    return this.#handlers.get(this.#leader) as Required<TargetHandlers>;
  }

  #open(): NodeStream {
    const [there, back] = [new Pipe(), new Pipe()];
    const stream = endOf(back, there);
    this.#streams.push(stream);
    this.streamsServed++;
    void this.#server()
      .stream(endOf(there, back))
      .finally(() => this.streamsServed--);
    return stream;
  }
}
