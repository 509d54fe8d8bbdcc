import type { Broker } from '../../../src/core/broker-api.ts';
import type { BrowsedMessage } from '../../../src/core/browse-types.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { PARKED, type Commit } from '../../../src/core/commit-types.ts';
import type { GroupLock } from '../../../src/core/lock-types.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import { audit } from '../../support/history/named-history.ts';
import { Violation } from '../history.ts';
import { orRefusal } from './calls.ts';
import { GROUP_SEPARATOR, LOCKED, RESULTS } from './channels.ts';
import type { PartitionedWorld } from './world.ts';

const GROUPS = ['a', 'b', 'c'].map((id) => `${LOCKED}${GROUP_SEPARATOR}${id}` as ChannelName);
const WORKERS = 3;
const LEASE = { kind: 'lease', leaseMs: 0 } as const;
const EVERYTHING = { select: { state: 'any', after: 0 }, max: 10_000, maxBytes: Infinity } as const;
const SET_UP: readonly Change[] = [
  { do: 'create-queue', channel: LOCKED, ifMissing: true, settings: { subChannelMarks: [GROUP_SEPARATOR] } },
  { do: 'create-queue', channel: RESULTS, ifMissing: true },
];

/** A message's body. Each replacement raises its version. */
interface Body {
  readonly id: string;
  readonly version: number;
  readonly isParked: boolean;
}

/** One item of a group's state: a processed message. The sequence is 0 if it was parked, and so left the order. */
type Done = readonly [id: string, sequence: number];

const encoded = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const decoded = (bytes: Uint8Array): unknown => JSON.parse(Buffer.from(bytes).toString());
const bodyOf = ({ message }: Pick<Delivery, 'message'>): Body => decoded(message.body) as Body;

/**
 * Workers that lock groups and process their messages, with each call at a random node. One commit acknowledges a message, adds it to
 * the group's state and sends a result to another partition. The three can agree in the end only if commits are atomic and locks exclusive.
 */
export class LockedGroups {
  /** The messages that have been processed, as of the end. */
  readonly processed: string[] = [];
  /** Confirmed commits that parked a message. */
  parked = 0;
  readonly #world: PartitionedWorld;
  /** The last confirmed version of each message. */
  readonly #versions = new Map<string, number>();

  constructor(world: PartitionedWorld) {
    this.#world = world;
  }

  /** Call before the faults begin. */
  async setUp(): Promise<void> {
    while ((await this.#ask('set-up', (broker) => broker.change(SET_UP))) === undefined);
  }

  /** Works until the faults have ended, and then processes what is left. */
  async run(): Promise<void> {
    await Promise.all([this.#produce(), ...Array.from({ length: WORKERS }, () => this.#work())]);
    for (const group of GROUPS) while (!(await this.#finish(group))) await this.#world.calls.pause(50);
  }

  /** Call when the cluster has recovered. */
  async check(): Promise<void> {
    const { members } = this.#world;
    const leader = members.map(({ node }) => node.broker.ledPartitionOf('queue', RESULTS)).find(Boolean);
    const page = await this.#world.finish(leader!.browse({ ...EVERYTHING, channel: RESULTS }));
    const results = page.messages.map((one) => bodyOf(one).id).sort();
    if (results.join() !== this.processed.toSorted().join())
      throw new Violation(
        `the results are ${results.join()}, but the states have ${this.processed.toSorted().join()}`,
      );
    const claims = this.processed.map((id) => [id, 'possible'] as const);
    const confirmed = [...this.#versions.keys()].map((id) => [id, 'owed'] as const);
    audit('results', [...claims, ...confirmed], results).check();
  }

  async #produce(): Promise<void> {
    const { random, calls } = this.#world;
    for (let i = 0; !this.#world.isEnding; i++) {
      const body: Body = { id: `l${i}`, version: 0, isParked: false };
      const sends = [{ channel: GROUPS[random.below(GROUPS.length)]!, body: encoded(body) }];
      if (await this.#commit(`send of ${body.id}`, { sends })) this.#confirmed(body);
      await calls.pause(random.below(40));
    }
  }

  async #work(): Promise<void> {
    const { random, calls } = this.#world;
    while (!this.#world.isEnding) {
      const group = random.chance(0.3) ? GROUPS[random.below(GROUPS.length)] : undefined;
      const lock = await this.#acquire(group, 100 + random.below(500));
      if (lock !== undefined) {
        await this.#useLock(lock, true);
        if (random.chance(0.9)) await this.#release(lock);
      }
      await calls.pause(random.below(20));
    }
  }

  /** Returns whether the group is empty and its state has been checked. */
  async #finish(group: ChannelName): Promise<boolean> {
    const lock = await this.#acquire(group, 2000);
    if (lock === undefined) return false;
    const left = await this.#browse(lock);
    const done = left?.length === 0 ? await this.#stateOf(lock) : undefined;
    if (done === undefined) await this.#useLock(lock, false);
    await this.#release(lock);
    if (done === undefined) return false;
    const order = done.map(([, sequence]) => sequence).filter((sequence) => sequence > 0);
    if (order.some((sequence, i) => sequence <= (order[i - 1] ?? 0)))
      throw new Violation(`${group} was processed in the order ${order.join()}`);
    this.processed.push(...done.map(([id]) => id));
    return true;
  }

  /** Stops at the first call whose outcome is unknown. */
  async #useLock(lock: GroupLock, isFickle: boolean): Promise<void> {
    const { random, calls } = this.#world;
    const done = await this.#stateOf(lock);
    if (done === undefined) return;
    for (const { token, body } of await this.#take(lock, isFickle ? 3 : 100)) {
      if (isFickle && random.chance(0.2)) await calls.pause(random.below(150));
      if (isFickle && random.chance(0.2))
        await this.#ask('renew', ({ groupLocks }) => groupLocks.renew(lock, 300));
      if (isFickle && random.chance(0.3)) {
        const outcome = random.chance(0.5) ? 'park' : 'nack';
        const next = { ...body, version: body.version + 1, isParked: body.isParked || outcome === 'park' };
        const settlements = [
          { token, outcome, cause: 'failed', replacement: { body: encoded(next) } },
        ] as const;
        if (!(await this.#commit(`${outcome} of ${body.id}`, { settlements }))) return;
        this.#confirmed(next);
        if (outcome === 'nack') return;
        this.parked++;
        continue;
      }
      done.push([body.id, body.isParked ? 0 : token.sequence]);
      const commit: Commit = {
        settlements: [{ token, outcome: 'ack' }],
        sends: [{ channel: RESULTS, body: encoded(body) }],
        states: [{ lock, bytes: encoded(done) }],
      };
      if (!(await this.#commit(`ack of ${body.id}`, commit))) return;
    }
  }

  /** Takes either parked messages or the next ones. */
  async #take(lock: GroupLock, max: number): Promise<readonly { token: Delivery; body: Body }[]> {
    const listed = this.#world.random.chance(0.3) ? await this.#browse(lock) : undefined;
    const sequences = (listed ?? []).flatMap((one) => (one.delayedTo === PARKED ? one.sequence : []));
    const request = { channel: LOCKED, lock, dispatchMode: LEASE };
    const versions = new Map(this.#versions);
    const taken = await this.#ask(`receive of ${lock.group}`, async (broker) => {
      const deliveries = await (sequences.length > 0
        ? broker.receiveParked({ ...request, sequences })
        : broker.receive({ ...request, max, waitMs: 30 }));
      // Read the bodies now, because they must not be kept.
      return deliveries.map((token) => ({ token, body: bodyOf(token) }));
    });
    for (const { body } of taken ?? []) {
      if (body.version < (versions.get(body.id) ?? 0)) throw new Violation(`${body.id} has its old content`);
      if (body.isParked !== sequences.length > 0) throw new Violation(`${body.id} is parked only in part`);
    }
    return taken ?? [];
  }

  #confirmed({ id, version }: Body): void {
    this.#versions.set(id, Math.max(version, this.#versions.get(id) ?? 0));
  }

  #acquire(group: ChannelName | undefined, lockMs: number): Promise<GroupLock | undefined> {
    return this.#ask('acquire', ({ groupLocks }) =>
      groupLocks.acquire({ channel: LOCKED, group, lockMs, waitMs: 100 }),
    );
  }

  #release(lock: GroupLock): Promise<void> {
    return this.#ask(`release of ${lock.group}`, ({ groupLocks }) => groupLocks.release(lock));
  }

  #stateOf(lock: GroupLock): Promise<Done[] | undefined> {
    return this.#ask(`state of ${lock.group}`, async ({ groupLocks }) => {
      const bytes = await groupLocks.stateOf(lock);
      return bytes === undefined ? [] : (decoded(bytes) as Done[]);
    });
  }

  async #browse({ group }: GroupLock): Promise<readonly BrowsedMessage[] | undefined> {
    return (
      await this.#ask(`browse of ${group}`, (broker) => broker.browse({ ...EVERYTHING, channel: group }))
    )?.messages;
  }

  async #commit(what: string, commit: Commit): Promise<boolean> {
    return (await this.#ask(what, (broker) => broker.commit(commit))) !== undefined;
  }

  /** Undefined if the outcome is unknown, or the lock has ended. */
  async #ask<T>(what: string, call: (broker: Broker) => Promise<T>): Promise<T | undefined> {
    const { calls } = this.#world;
    const member = await calls.anyMember();
    const answer = await calls.make(member, what, (broker) => orRefusal(call(broker), 'lease-lost'));
    if (answer === undefined) await calls.pause(5);
    return answer === 'refused' ? undefined : answer;
  }
}
