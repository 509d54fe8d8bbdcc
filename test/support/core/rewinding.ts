import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { MemoryFaults, MemoryJournal } from '../../../src/journal/memory/index.ts';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { openBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { CoreLimits } from '../../../src/core/core-context.ts';
import type { OutgoingMessage } from '../../../src/core/message.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import type { FanOutTarget, RewindRequest } from '../../../src/core/log-types.ts';

export const on = (name: string): ChannelName => name as ChannelName;
export const queue = on('q');
export const log = on('events');
export const lease = { kind: 'lease', leaseMs: 60_000 } as const;

/** Bodies are `{number}{key}`; keys have channels of their own, and `-` is filtered out. */
const target: FanOutTarget = {
  queue,
  route: ({ body }) => {
    const key = Buffer.from(body).toString().replace(/^\d+/, '');
    return key === '-' ? undefined : key === '' ? queue : on(`q.g.${key}`);
  },
};

export class World {
  readonly #limits: Partial<CoreLimits>;
  broker!: OpenBroker;
  journal: MemoryJournal | undefined;
  faults: MemoryFaults = {};
  #extentBytes: number | undefined;
  readonly clock = new ManualClock();

  constructor(limits: Partial<CoreLimits> = {}) {
    this.#limits = limits;
  }

  async open(extentBytes?: number): Promise<this> {
    this.#extentBytes = extentBytes;
    await this.#start();
    await this.broker.change([
      { do: 'create-log', channel: log },
      { do: 'create-queue', channel: queue, settings: { subChannelMarks: ['.g.'] } },
    ]);
    this.broker.setFanOut(log, [target]);
    return this;
  }

  async #start(image = this.journal?.crash(0)): Promise<void> {
    this.faults = {};
    const more = image === undefined ? {} : { image };
    const extentBytes = this.#extentBytes;
    this.journal = createMemoryJournal({
      faults: this.faults,
      peekBytesMax: 300,
      ...(extentBytes !== undefined && { extentBytes }),
      ...more,
    });
    const { journal, clock } = this;
    this.broker = await openBroker({ journal, clock, log: silentLog, limits: this.#limits });
  }

  /** The process dies; all it wrote is there. */
  async restart(): Promise<void> {
    await this.journal?.flush();
    await this.#start();
    this.broker.setFanOut(log, [target]);
  }

  /** Simulates a power failure. */
  async crash(seed: number): Promise<void> {
    await this.#start(this.journal?.crash(seed));
    this.broker.setFanOut(log, [target]);
  }

  append(...bodies: string[]): Promise<unknown> {
    return this.broker.append(
      bodies.map((body): OutgoingMessage => ({ channel: log, body: Buffer.from(body) })),
    );
  }

  receive(max = 100): Promise<readonly Delivery[]> {
    return this.broker.receive({ channel: queue, max, waitMs: 0, dispatchMode: lease, perSubChannelMax: 1 });
  }

  rewind(more: Partial<RewindRequest>): ReturnType<OpenBroker['rewind']> {
    return this.broker.rewind({
      queue,
      log,
      wants: () => true,
      keeps: () => true,
      route: target.route,
      restoreMax: Infinity,
      ...more,
    });
  }

  /** Takes everything there is, in order. */
  async drain(): Promise<string[]> {
    const bodies: string[] = [];
    for (;;) {
      const deliveries = await this.receive();
      if (deliveries.length === 0) return bodies;
      bodies.push(...deliveries.map(({ message }) => Buffer.from(message.body).toString()));
      await this.broker.settle({ tokens: deliveries, settlement: { kind: 'ack' } });
    }
  }
}

/** With a clock that goes on. */
export async function ended(world: World, rewound: Promise<unknown>): Promise<void> {
  let isOver = false;
  const done = rewound.finally(() => (isOver = true));
  while (!isOver) {
    world.clock.advance(1);
    await turn();
  }
  await done;
}

/** Numbers as bodies, from 1. */
export const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i + 1));
export const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export function expand(runs: readonly number[]): number[] {
  const out: number[] = [];
  for (let i = 0; i < runs.length; i += 2) {
    for (let n = 0; n < (runs[i + 1] ?? 0); n++) out.push((runs[i] ?? 0) + n);
  }
  return out;
}
