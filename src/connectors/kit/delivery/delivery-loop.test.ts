import { afterEach, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { openBroker, type OpenBroker } from '../../../core/broker.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { NOT_HELD_RETRY_MS } from '../../../core/core-context.ts';
import { BrokerError } from '../../../core/errors.ts';
import { UNCONTESTED } from '../../../core/ports/leadership.ts';
import { MessageEvents } from '../../../core/ports/observer.ts';
import type { Delivery, QueueSettings, SettleRequest } from '../../../core/queue-types.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { BatchSource, type BatchJob, type MessageBatch } from './batch-source.ts';
import { ConsumerSource, fixedWindow, type ConsumerSourceOptions } from './consumer-source.ts';
import {
  DeliveryLoop,
  RECOVERY_MS,
  type DeliveryLoopOptions,
  type LoopSignals,
  type Source,
} from './delivery-loop.ts';
import { requeue } from '../../../core/lease-ends.ts';
import { DEAD_LETTER_RETRY_MS, type Outcome } from './outcome.ts';
import { Slots } from './slots.ts';
import { quietTurns } from '../../../../test/support/harness/turns.ts';

const QUEUE = 'q' as ChannelName;
const DEAD_LETTERS = 'dead' as ChannelName;
const ENDLESS_LEASE = { kind: 'lease', leaseMs: 0 } as const;
const DONE: Outcome = { kind: 'done' };

/** An attempt that runs until the test ends it. `label` lists its messages as `body#attempt`. */
interface Attempt {
  readonly label: string;
  readonly signals: LoopSignals;
  end(outcome: Outcome | Error): Promise<void>;
}

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Runs everything that waits for neither the clock nor the test. The memory journal needs a few ticks for each write. */
async function idle(): Promise<void> {
  await quietTurns(20);
}

function labelOf(deliveries: readonly Delivery[]): string {
  return deliveries
    .map(({ message, receiveCount }) => `${Buffer.from(message.body).toString()}#${receiveCount}`)
    .join(' ');
}

/** A broker on a manual clock with one queue, and a destination that the test controls. */
class Rig {
  readonly attempts: Attempt[] = [];
  readonly errors: string[] = [];
  readonly broker: OpenBroker;
  readonly clock: ManualClock;

  constructor(broker: OpenBroker, clock: ManualClock) {
    this.broker = broker;
    this.clock = clock;
  }

  static async with(
    bodies: readonly string[],
    settings: Partial<QueueSettings> = {},
    leadership = UNCONTESTED,
  ): Promise<Rig> {
    const clock = new ManualClock();
    const broker = await openBroker({ journal: createMemoryJournal(), clock, log: silentLog, leadership });
    cleanups.push(() => broker.close());
    const rig = new Rig(broker, clock);
    await broker.change([{ do: 'create-queue', channel: QUEUE, settings }]);
    await rig.send(...bodies);
    return rig;
  }

  get labels(): string[] {
    return this.attempts.map(({ label }) => label);
  }

  async send(...bodies: readonly string[]): Promise<void> {
    for (const body of bodies)
      await this.broker.send([{ channel: QUEUE, body: Buffer.from(body) }], { form: 'send' });
    await idle();
  }

  async end(index: number, outcome: Outcome | Error): Promise<void> {
    expect(this.attempts.length).toBeGreaterThan(index);
    await this.attempts[index]?.end(outcome);
  }

  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await idle();
  }

  async receiveAll(channel = QUEUE): Promise<string> {
    return labelOf(await this.broker.receive({ channel, max: 10, waitMs: 0, dispatchMode: ENDLESS_LEASE }));
  }

  start<Job>(source: Source<Job>, options: Partial<DeliveryLoopOptions<Job>> = {}): DeliveryLoop<Job> {
    const loop = new DeliveryLoop({
      broker: this.broker,
      clock: this.clock,
      source,
      failures: {
        events: new MessageEvents(),
        targetOf: () => ({ place: { kind: 'queue', channel: QUEUE }, name: 'it' }),
      },
      deliver: (job, signals) =>
        new Promise((resolve, reject) => {
          signals.stopping.addEventListener('abort', () =>
            resolve({ kind: 'interrupted', cause: 'unconfirmed' }),
          );
          const end = (outcome: Outcome | Error): Promise<void> => {
            if (outcome instanceof Error) reject(outcome);
            else resolve(outcome);
            return idle();
          };
          this.attempts.push({ label: labelOf(source.deliveriesOf(job)), signals, end });
        }),
      onInternalError: (error) => this.errors.push(`internal: ${BrokerError.from(error).kind}`),
      ...options,
    });
    loop.start();
    cleanups.push(() => loop.stop());
    return loop;
  }

  async consume(
    options: Partial<ConsumerSourceOptions> = {},
    loopOptions: Partial<DeliveryLoopOptions<Delivery>> = {},
  ): Promise<DeliveryLoop<Delivery>> {
    const source = new ConsumerSource({
      broker: this.broker,
      clock: this.clock,
      window: fixedWindow(1),
      request: () => ({ channel: QUEUE, dispatchMode: ENDLESS_LEASE }),
      onConsumeError: ({ kind }) => this.errors.push(`consume: ${kind}`),
      onAttemptError: ({ kind }) => this.errors.push(`attempt: ${kind}`),
      ...options,
    });
    const loop = this.start(source, loopOptions);
    await idle();
    return loop;
  }

  /** Polls for batches of two. Each entry of `refusals` makes one such call fail. */
  async poll({ concurrency = 1, slots = 10, refusals = [] as ('fill' | 'release')[] } = {}): Promise<{
    readonly source: BatchSource<MessageBatch>;
    readonly loop: DeliveryLoop<BatchJob<MessageBatch>>;
  }> {
    const { broker } = this;
    const failIfRefused = (call: string): void => {
      if (refusals[0] !== call) return;
      refusals.shift();
      throw new BrokerError('unavailable', call);
    };
    const newBatch = (): MessageBatch => {
      const deliveries: Delivery[] = [];
      return {
        deliveries,
        async fill(signal) {
          const request = { channel: QUEUE, max: 2, waitMs: 20_000, dispatchMode: ENDLESS_LEASE, signal };
          deliveries.push(...(await broker.receive(request)));
          failIfRefused('fill');
        },
        async release() {
          failIfRefused('release');
          await broker.settle({ tokens: deliveries, settlement: requeue('unsent') });
        },
      };
    };
    const source = new BatchSource({
      clock: this.clock,
      concurrency,
      destinationSlots: new Slots(slots),
      nextBatch: () => Promise.resolve(newBatch()),
      onError: ({ message }) => this.errors.push(message),
    });
    const loop = this.start(source);
    source.queueExists();
    await idle();
    return { source, loop };
  }
}

describe('the outcome of an attempt', () => {
  it('removes a delivered message', async () => {
    const rig = await Rig.with(['a']);
    const loop = await rig.consume();
    await rig.end(0, DONE);
    await loop.drain();
    expect(rig.labels).toEqual(['a#1']);
    expect(rig.broker.queueStats(QUEUE)).toMatchObject({ ready: 0, inFlight: 0 });
  });

  it('counts an interrupted attempt only when told to, and keeps the order', async () => {
    const rig = await Rig.with(['a', 'b']);
    await rig.consume();
    await rig.end(0, { kind: 'interrupted', cause: 'unsent' });
    await rig.end(1, { kind: 'interrupted', cause: 'unconfirmed' });
    expect(rig.labels).toEqual(['a#1', 'a#1', 'a#2']);
  });

  it("retries after the policy's delay, and drops the message when the policy gives up", async () => {
    const rig = await Rig.with(['a']);
    await rig.consume();
    const failed: Outcome = {
      kind: 'failed',
      policy: ({ receiveCount }) =>
        receiveCount < 2
          ? { kind: 'retry', delayMs: 5_000 }
          : { kind: 'drop', dropReason: 'delivery-failed', reason: 'retries exhausted' },
    };
    await rig.end(0, failed);
    await rig.advance(4_999);
    expect(rig.labels).toEqual(['a#1']);
    await rig.advance(1);
    await rig.end(1, failed);
    await rig.advance(60_000);
    expect(rig.labels).toEqual(['a#1', 'a#2']);
    expect(rig.broker.queueStats(QUEUE)).toMatchObject({ ready: 0, inFlight: 0 });
  });

  it("leaves retries to the queue's delivery limit when there is no policy", async () => {
    const deadLetter = {
      target: { channel: DEAD_LETTERS },
      maxReceiveCount: 2,
      reasons: ['max-receives'],
    } as const;
    const rig = await Rig.with(['a'], { deadLetter });
    await rig.broker.change([{ do: 'create-queue', channel: DEAD_LETTERS }]);
    await rig.consume();
    await rig.end(0, { kind: 'failed' });
    await rig.end(1, { kind: 'failed' });
    expect(rig.labels).toEqual(['a#1', 'a#2']);
    expect(await rig.receiveAll(DEAD_LETTERS)).toMatch(/^a#/);
  });

  it('keeps a message until its dead letter is stored, without counting further attempts', async () => {
    const rig = await Rig.with(['a']);
    await rig.consume();
    const calls: string[] = [];
    const failed: Outcome = {
      kind: 'failed',
      policy: () => ({
        kind: 'dead-letter',
        message: { channel: DEAD_LETTERS, body: Buffer.from('dead a') },
        onStored: () => calls.push('stored'),
        onRefused: () => calls.push('refused'),
      }),
    };
    await rig.end(0, failed);
    await rig.broker.change([{ do: 'create-queue', channel: DEAD_LETTERS }]);
    await rig.advance(DEAD_LETTER_RETRY_MS - 1);
    expect(rig.labels).toEqual(['a#1']);
    await rig.advance(1);
    await rig.end(1, failed);
    expect(rig.labels).toEqual(['a#1', 'a#1']);
    expect(calls).toEqual(['refused', 'stored']);
    expect(await rig.receiveAll(DEAD_LETTERS)).toBe('dead a#1');
    expect(rig.broker.queueStats(QUEUE)).toMatchObject({ ready: 0, inFlight: 0 });
  });

  it('passes the report on, and makes only acknowledgements durable', async () => {
    const rig = await Rig.with(['a']);
    const requests: SettleRequest[] = [];
    const settle: OpenBroker['settle'] = (request) => {
      requests.push(request);
      return rig.broker.settle(request);
    };
    await rig.consume(
      {},
      { broker: { send: rig.broker.send.bind(rig.broker), settle }, isAckDurable: () => true },
    );
    await rig.end(0, { kind: 'failed', report: { reason: 'refused' } });
    await rig.end(1, { kind: 'done', report: { event: 'dropped' } });
    expect(requests.map(({ durable, report }) => ({ durable, report }))).toEqual([
      { durable: undefined, report: { reason: 'refused' } },
      { durable: true, report: { event: 'dropped' } },
    ]);
  });
});

describe('the delivery loop', () => {
  it('drains by waiting for running attempts, and takes nothing more', async () => {
    const rig = await Rig.with(['a', 'b']);
    const loop = await rig.consume();
    let isDrained = false;
    const drained = loop.drain().then(() => (isDrained = true));
    await idle();
    expect(isDrained).toBe(false);
    expect(rig.attempts[0]?.signals).toMatchObject({
      closing: { aborted: true },
      stopping: { aborted: false },
    });
    await rig.end(0, DONE);
    await drained;
    expect(rig.labels).toEqual(['a#1']);
    expect(await rig.receiveAll()).toBe('b#1');
  });

  it('stops by ending running attempts, whose messages are requeued', async () => {
    const rig = await Rig.with(['a']);
    await (await rig.consume()).stop();
    expect(await rig.receiveAll()).toBe('a#2');
  });

  it.each([true, false])(
    'makes clock jumps wait for attempts if holdsClockJumps is %s',
    async (holdsClockJumps) => {
      const rig = await Rig.with(['a']);
      const tracked: Promise<unknown>[] = [];
      const clock = Object.assign(rig.clock, { track: (work: Promise<unknown>) => void tracked.push(work) });
      await rig.consume({}, { clock, holdsClockJumps });
      expect(tracked).toHaveLength(holdsClockJumps ? 1 : 0);
    },
  );

  it('reports an unexpected failure to requeue as an internal error, and goes on', async () => {
    const rig = await Rig.with(['a', 'b']);
    const settle = (): Promise<never> => Promise.reject(new Error('another bug'));
    await rig.consume({ broker: { consume: rig.broker.consume.bind(rig.broker), settle } });
    await rig.end(0, new Error('bug'));
    expect(rig.errors).toEqual(['attempt: internal', 'internal: internal']);
    expect(rig.labels).toEqual(['a#1', 'b#1']);
  });
});

describe('a consumer source', () => {
  it('runs no more attempts than the window allows, and follows its size', async () => {
    const rig = await Rig.with(['a', 'b', 'c', 'd', 'e']);
    let size = 2;
    await rig.consume({ window: { room: (running) => size - running } });
    expect(rig.labels).toEqual(['a#1', 'b#1']);
    size = 1;
    await rig.end(0, DONE);
    expect(rig.attempts).toHaveLength(2);
    size = 2;
    await rig.end(1, DONE);
    expect(rig.labels).toEqual(['a#1', 'b#1', 'c#1', 'd#1']);
  });

  it('limits the bytes of running attempts', async () => {
    const rig = await Rig.with(['aaaa', 'bbbb', 'cccc']);
    await rig.consume({ window: fixedWindow(10), bytesMax: 8 });
    expect(rig.attempts).toHaveLength(2);
    await rig.end(0, DONE);
    expect(rig.attempts).toHaveLength(3);
  });

  it('takes nothing while the window is paused', async () => {
    const rig = await Rig.with(['a']);
    let pausedUntil = 0;
    await rig.consume({ window: { ...fixedWindow(3), pausedUntil: () => pausedUntil } });
    pausedUntil = rig.clock.now() + 400;
    await rig.end(0, DONE);
    await rig.send('b');
    await rig.advance(399);
    expect(rig.labels).toEqual(['a#1']);
    await rig.advance(1);
    expect(rig.labels).toEqual(['a#1', 'b#1']);
  });

  it('repeats an attempt that threw after a delay, without counting it', async () => {
    const rig = await Rig.with(['a']);
    await rig.consume();
    await rig.end(0, new Error('bug'));
    await rig.advance(RECOVERY_MS - 1);
    expect(rig.labels).toEqual(['a#1']);
    await rig.advance(1);
    expect(rig.labels).toEqual(['a#1', 'a#1']);
    expect(rig.errors).toEqual(['attempt: internal']);
  });

  it('repeats an attempt that failed while the leadership was in doubt, and reports it once', async () => {
    const leadership = { held: true };
    const rig = await Rig.with(['a'], {}, leadership);
    await rig.consume();
    leadership.held = false;
    await rig.end(0, new BrokerError('unavailable', 'no leader'));
    leadership.held = true;
    await rig.advance(NOT_HELD_RETRY_MS);
    await rig.advance(RECOVERY_MS);
    expect(rig.labels).toEqual(['a#1', 'a#1']);
    expect(rig.errors).toEqual(['attempt: unavailable']);
  });

  it('reports no internal error when the node shuts down while a requeue waits', async () => {
    const rig = await Rig.with(['a']);
    const settle = (): Promise<never> => Promise.reject(new BrokerError('draining', 'shutting down'));
    await rig.consume({ broker: { consume: rig.broker.consume.bind(rig.broker), settle } });
    await rig.end(0, new BrokerError('unavailable', 'no leader'));
    expect(rig.errors).toEqual(['attempt: unavailable']);
  });

  it('prepares again after a failure and after its queue is deleted, and keeps to the window', async () => {
    const rig = await Rig.with(['a']);
    let calls = 0;
    const prepare = async (): Promise<void> => {
      if (++calls === 1) throw new BrokerError('unavailable', 'no leader');
      await rig.broker.change([{ do: 'create-queue', channel: QUEUE, ifMissing: true }]);
    };
    await rig.consume({ prepare, window: fixedWindow(2) });
    expect(rig.errors).toEqual(['consume: unavailable']);
    await rig.advance(RECOVERY_MS);
    expect(rig.labels).toEqual(['a#1']);
    await rig.broker.change([{ do: 'delete-queue', channel: QUEUE }]);
    await rig.advance(RECOVERY_MS);
    await rig.send('b', 'c', 'd');
    expect(calls).toBe(3);
    expect(rig.labels).toEqual(['a#1', 'b#1']);
    await rig.end(0, { kind: 'settled' });
    expect(rig.labels).toEqual(['a#1', 'b#1', 'c#1']);
  });

  it('does not prepare again once it has drained', async () => {
    const rig = await Rig.with([]);
    const calls: string[] = [];
    const loop = await rig.consume({ prepare: () => Promise.resolve(void calls.push('prepare')) });
    await rig.broker.change([{ do: 'delete-queue', channel: QUEUE }]);
    await loop.drain();
    await rig.advance(RECOVERY_MS);
    expect(calls).toEqual(['prepare']);
  });
});

describe('a batch source', () => {
  it('takes a batch only when the concurrency allows another attempt', async () => {
    const rig = await Rig.with(['a', 'b', 'c', 'd', 'e']);
    await rig.poll({ concurrency: 2 });
    expect(rig.labels).toEqual(['a#1 b#1', 'c#1 d#1']);
    expect(rig.broker.queueStats(QUEUE)).toMatchObject({ ready: 1 });
    await rig.end(0, DONE);
    expect(rig.labels.at(-1)).toBe('e#1');
  });

  it('asks the retry policy about each message of a failed batch', async () => {
    const rig = await Rig.with(['a', 'b']);
    await rig.poll();
    await rig.end(0, {
      kind: 'failed',
      policy: (delivery) =>
        labelOf([delivery]) === 'a#1' ? { kind: 'drop', reason: 'invalid' } : { kind: 'retry' },
    });
    expect(rig.labels).toEqual(['a#1 b#1', 'b#2']);
  });

  it('requeues a batch that waits for the destination when it drains, without counting an attempt', async () => {
    const rig = await Rig.with(['a', 'b', 'c']);
    const { loop } = await rig.poll({ concurrency: 2, slots: 1 });
    expect(rig.broker.queueStats(QUEUE)).toMatchObject({ ready: 0, inFlight: 3 });
    const drained = loop.drain();
    await rig.end(0, DONE);
    await drained;
    expect(rig.labels).toEqual(['a#1 b#1']);
    expect(await rig.receiveAll()).toBe('c#1');
  });

  it('releases a batch that it failed to fill, and tries until the broker accepts that', async () => {
    const rig = await Rig.with(['a']);
    await rig.poll({ refusals: ['fill', 'release', 'release'] });
    await rig.advance(RECOVERY_MS);
    expect(rig.labels).toEqual([]);
    await rig.advance(RECOVERY_MS);
    expect(rig.errors).toEqual(['fill', 'release', 'release']);
    expect(rig.labels).toEqual(['a#1']);
  });

  it('releases a batch whose attempt threw', async () => {
    const rig = await Rig.with(['a']);
    await rig.poll();
    await rig.end(0, new BrokerError('unavailable', 'no leader'));
    expect(rig.errors).toEqual(['no leader']);
    expect(rig.labels).toEqual(['a#1', 'a#1']);
  });

  it('does not settle a batch of a deleted queue on a new queue of the same name', async () => {
    const rig = await Rig.with(['old']);
    const { source } = await rig.poll({ concurrency: 2 });
    source.queueDeleted();
    await rig.broker.change([{ do: 'delete-queue', channel: QUEUE }]);
    await rig.broker.change([{ do: 'create-queue', channel: QUEUE }]);
    source.queueExists();
    await rig.send('new');
    const settle = vi.spyOn(rig.broker, 'settle');
    await rig.end(0, DONE);
    expect(settle).not.toHaveBeenCalled();
    expect(rig.labels).toEqual(['old#1', 'new#1']);
    expect(rig.broker.queueStats(QUEUE)).toMatchObject({ inFlight: 1 });
  });
});
