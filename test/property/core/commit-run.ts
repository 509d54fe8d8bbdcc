import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import type { BrowsedMessage, BrowsePage } from '../../../src/core/browse-types.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { PARKED } from '../../../src/core/commit-types.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import type { GroupLock } from '../../../src/core/lock-types.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { exportState, importState } from '../../../src/core/recovery/portable.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import { CommitModel, DELIVERY_LIMIT, type ModelMessage } from './commit-model.ts';
import { GROUPS, type Call, type Step, type Way } from './commit-steps.ts';

const channel = 'q' as ChannelName;
const DEAD = 'dead' as ChannelName;
const EXTENT_BYTES = 4096;
/** Held dead letters move within this time after a start. Delays outlast all starts of a run, and locks outlast all delays. */
const START_MS = 1100;
const DELAY_MS = 100_000;
const LOCK_MS = 100_000_000;
const LEASE = { kind: 'lease', leaseMs: 1 } as const;

const channelOf = (group: string): ChannelName => `q.g.${group}` as ChannelName;
const decodeTrimmed = (bytes: Uint8Array): string => Buffer.from(bytes).toString().trimEnd();
/** Padded, so that a few of them fill an extent. */
const bytesOf = (text: string): Buffer => Buffer.from(text.padEnd(200 + 20 * text.length));
const picked = <T>(items: readonly T[], pick: number): T | undefined => items[pick % items.length];

export interface RunOptions {
  /** Bodies are read from the journal instead of its cache. */
  readonly isCold: boolean;
  readonly isRouted: boolean;
  readonly hasDedup: boolean;
}

interface Life {
  readonly broker: OpenBroker;
  readonly journal: MemoryJournal;
  readonly clock: ManualClock;
}

/** Runs steps on a broker and on its model, and compares them after each. */
export class CommitRun {
  readonly #options: RunOptions;
  readonly #locks = new Map<string, GroupLock>();
  #model = new CommitModel();
  #life!: Life;
  #texts = 0;

  constructor(options: RunOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    const { isRouted, hasDedup } = this.#options;
    this.#life = await this.#open(undefined, new ManualClock());
    const target = isRouted ? { route: 'test:' } : { channel: DEAD };
    const deadLetter = {
      target,
      maxReceiveCount: DELIVERY_LIMIT,
      reasons: ['rejected', 'max-receives'],
    } as const;
    const settings = {
      subChannelMarks: ['.g.'],
      dueTo: 'tail',
      deadLetter,
      dedupWindowMs: Number(hasDedup),
    } as const;
    await this.#life.broker.change([
      { do: 'create-queue', channel, settings },
      { do: 'create-queue', channel: DEAD },
    ]);
  }

  async run(step: Step): Promise<void> {
    await ('call' in step ? this.#make(step.call, step.way) : this.#restart(step.restart));
    await quiet(this.#life);
    this.#life.broker.checkInvariants();
    expect(await viewOf(this.#life.broker, this.#locks)).toEqual(this.#model.view);
  }

  /** Nothing may be left of deleted queues. */
  async finish(): Promise<void> {
    await this.run({ restart: 'crash' });
    const { broker } = this.#life;
    await broker.change([channel, DEAD].map((name) => ({ do: 'delete-queue', channel: name })));
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0, subChannels: 0 });
  }

  async #open(image: MemoryImage | undefined, clock: ManualClock): Promise<Life> {
    const peekBytesMax = this.#options.isCold ? 0 : Infinity;
    const journal = new MemoryJournal({ extentBytes: EXTENT_BYTES, peekBytesMax, ...(image && { image }) });
    const broker = await openBroker({ journal, clock, log: silentLog });
    broker.registerRouter('test', () => [{ channel: DEAD }]);
    clock.advance(START_MS);
    await quiet({ broker, journal, clock });
    return { broker, journal, clock };
  }

  async #restart(how: 'crash' | 'close' | 'export'): Promise<void> {
    const { broker, journal, clock } = this.#life;
    if (how === 'close') await broker.close();
    let image = how === 'close' ? journal.image() : journal.crash();
    if (how === 'export') {
      const [parts, to] = [{ clock, log: silentLog }, new MemoryJournal({ extentBytes: EXTENT_BYTES })];
      await importState(
        { ...parts, journal: to },
        exportState({ ...parts, journal: new MemoryJournal({ image }) }),
      );
      image = to.image();
    }
    this.#life = await this.#open(image, new ManualClock(clock.now()));
    this.#model = this.#model.restarted();
    this.#locks.clear();
  }

  async #make(call: Call, way: Way): Promise<void> {
    const { broker, journal } = this.#life;
    const before = this.#model.restarted().view;
    journal.faults.holdCommits = way === 'probed';
    if (way === 'failed') journal.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
    const outcome = { isKnown: false };
    const done = this.#call(call).finally(() => (outcome.isKnown = true));
    done.catch(() => undefined);
    if (way === 'checkpointed') await broker.checkpoint();
    await nextTurn();
    journal.faults.failNextGroup = undefined;
    // The content of a commit must be readable although its write has failed.
    if (way === 'failed') await browse(broker, channel);
    for (let groups = -1; way === 'probed' && journal.stats().groups > groups;) {
      const isConfirmed = outcome.isKnown && call.do === 'commit';
      const probe = await this.#open(journal.image(), new ManualClock(this.#life.clock.now()));
      const found = await viewOf(probe.broker, new Map());
      const isUnchanged = isDeepStrictEqual(found, before) && !isConfirmed;
      if (!isUnchanged) expect(found).toEqual(this.#model.restarted().view);
      ({ groups } = journal.stats());
      journal.commit(1);
      await nextTurn();
    }
    journal.faults.holdCommits = false;
    await quiet(this.#life);
    await done;
  }

  /** Changes the model before it waits for anything that needs a write. */
  async #call(call: Call): Promise<void> {
    const model = this.#model;
    const { broker, clock } = this.#life;
    switch (call.do) {
      case 'commit':
        return this.#commit(call);
      case 'acquire':
        return this.#acquire(call.group);
      case 'receive': {
        const lock = await this.#lockOf(call.group);
        const wanted = model.in('ready', { group: call.group }).slice(0, call.max);
        delivered(
          wanted,
          await broker.receive({ channel, lock, max: call.max, waitMs: 0, dispatchMode: LEASE }),
        );
        return;
      }
      case 'unpark': {
        const one = picked(model.in('delayed', { isParked: true }), call.pick);
        if (one === undefined) return;
        const request = { channel, sequences: [one.token!.sequence], dispatchMode: LEASE };
        delivered([one], await broker.receiveParked({ ...request, lock: await this.#lockOf(one.group) }));
        return;
      }
      case 'settle': {
        const { outcome } = call;
        const one = picked(model.in('in-flight'), call.pick);
        if (one === undefined) return;
        model.settle(one, outcome);
        const nack = {
          kind: 'nack',
          to: 'tail',
          cause: outcome === 'uncounted' ? 'recalled' : 'failed',
        } as const;
        const settlement = outcome === 'ack' || outcome === 'reject' ? { kind: outcome } : nack;
        expect(await broker.settle({ tokens: [one.token!], settlement })).toEqual({ refused: [] });
        return;
      }
      case 'unlock': {
        const lock = await this.#lockOf(call.group);
        this.#locks.delete(call.group);
        for (const one of model.in('in-flight', { group: call.group }))
          model.settle(one, call.expires ? 'nack' : 'uncounted');
        if (!call.expires) return broker.groupLocks.release(lock);
        await broker.groupLocks.renew(lock, 1);
        clock.advance(10);
        return;
      }
      case 'end-delays':
        model.endDelays();
        clock.advance(DELAY_MS + 10);
    }
  }

  async #acquire(group: string | undefined): Promise<void> {
    const request = {
      channel,
      group: group === undefined ? undefined : channelOf(group),
      lockMs: LOCK_MS,
      waitMs: 0,
    };
    const wanted = group === undefined ? this.#model.in('ready').map((one) => one.group) : [group];
    const free = wanted.filter((one) => !this.#locks.has(one)).map(channelOf);
    const lock = await this.#life.broker.groupLocks.acquire(request);
    expect(free.length === 0 ? [undefined] : free).toContain(lock?.group);
    if (lock !== undefined) this.#locks.set(lock.group.slice(-1), lock);
  }

  async #lockOf(group: string): Promise<GroupLock> {
    if (!this.#locks.has(group)) await this.#acquire(group);
    return this.#locks.get(group)!;
  }

  async #commit(call: Call & { do: 'commit' }): Promise<void> {
    const { broker } = this.#life;
    const model = call.isRefused ? this.#model.copy() : this.#model;
    const cancelled = call.cancels ? model.in('delayed', { isParked: false })[0] : undefined;
    const stored = cancelled && (await browse(broker, channel))[model.messages.indexOf(cancelled)];
    if (cancelled !== undefined) model.settle(cancelled, 'ack');
    const settlements = call.settlements.flatMap(({ pick, outcome, isReplaced }) => {
      const one = picked(model.in('in-flight'), pick);
      if (one === undefined) return [];
      if (isReplaced) one.body = this.#text();
      model.settle(one, outcome);
      return {
        token: one.token!,
        outcome,
        cause: 'failed' as const,
        replacement: isReplaced ? { body: bytesOf(one.body) } : undefined,
      };
    });
    const sends = call.sends.map(({ group, isDelayed }) => {
      const body = this.#text();
      model.add(group, body, isDelayed);
      return {
        channel: channelOf(group),
        body: bytesOf(body),
        policy: { delayMs: isDelayed ? DELAY_MS : 0 },
      };
    });
    if (call.isRefused)
      sends.push({ channel: 'nowhere' as ChannelName, body: bytesOf(''), policy: { delayMs: 0 } });
    const states = [];
    for (const { group, isRemoved } of call.states) {
      const text = this.#text();
      if (isRemoved) Reflect.deleteProperty(model.states, group);
      else model.states[group] = text;
      states.push({ lock: await this.#lockOf(group), bytes: isRemoved ? undefined : bytesOf(text) });
    }
    const committing = broker.commit({ settlements, sends, states, cancellations: stored && [stored] });
    if (call.isRefused) await expect(committing).rejects.toMatchObject({ kind: 'not-found' });
    else expect((await committing).sent).toHaveLength(sends.length);
  }

  #text(): string {
    return `t${this.#texts++}`;
  }
}

function delivered(wanted: readonly ModelMessage[], deliveries: readonly Delivery[]): void {
  for (const [i, one] of wanted.entries()) {
    const { channel: group, sequence, attempt } = deliveries[i]!;
    Object.assign(one, {
      state: 'in-flight',
      receives: one.receives + 1,
      token: { channel: group, sequence, attempt },
    });
  }
  expect(deliveries.map((one) => [decodeTrimmed(one.message.body), one.receiveCount])).toEqual(
    wanted.map((one) => [one.body, one.receives]),
  );
}

/** Waits for the writes that have begun, and for the dead letters that follow from them. */
async function quiet({ broker }: Life): Promise<void> {
  await broker.flush();
  await nextTurn();
  await broker.flush();
}

/** Reads in small pages. */
async function browse(broker: OpenBroker, name: ChannelName): Promise<BrowsedMessage[]> {
  const all: BrowsedMessage[] = [];
  for (let after: number | undefined = 0; after !== undefined;) {
    const page: BrowsePage = await broker.browse({
      channel: name,
      select: { state: 'any', after },
      max: 7,
      maxBytes: Infinity,
    });
    all.push(...page.messages);
    after = page.last;
  }
  return all;
}

/** The broker's counterpart of `CommitModel.view`. */
async function viewOf(broker: OpenBroker, locks: ReadonlyMap<string, GroupLock>): Promise<object> {
  const { groupLocks } = broker;
  const messages = await browse(broker, channel);
  const states: Record<string, string> = {};
  const withState = await groupLocks.list({ channel, stateSetAfter: 0, skip: 0, max: GROUPS.length });
  for (const group of withState) {
    const held = locks.get(group.slice(-1));
    const lock = held ?? (await groupLocks.acquire({ channel, group, lockMs: 1, waitMs: 0 }))!;
    states[group.slice(-1)] = decodeTrimmed((await groupLocks.stateOf(lock))!);
    if (held === undefined) await groupLocks.release(lock);
  }
  return {
    messages: messages.map((one) => [
      one.channel.slice(-1),
      decodeTrimmed(one.message.body),
      one.state,
      one.delayedTo === PARKED,
      one.receiveCount,
    ]),
    parked: broker.queueStats(channel)?.parked ?? 0,
    dead: (await browse(broker, DEAD)).map(({ message }) => decodeTrimmed(message.body)).sort(),
    states,
  };
}
