import { ErrorCode, errorName } from '../../../../../src/connectors/kafka/wire/errors.ts';
import type { Connection, Response } from './connection.ts';
import { LOCK_MS, type Delivery, type Outcome } from './ledger.ts';
import { GROUP, PARTITIONS, PATIENT_MS } from './topics.ts';
import type { ShareWorld } from './world.ts';

const ACKNOWLEDGE_TYPES: Readonly<Record<Outcome, number>> = { accept: 1, release: 2, reject: 3, renew: 4 };
const WAIT_MS = 100;
/** No member can process every third record, which therefore reaches the delivery limit. */
const POISON_EVERY = 3;

interface Held {
  readonly delivery: Delivery;
  readonly partition: number;
  readonly offset: number;
  /** When the member has done its work on the record. */
  readonly dueAt: number;
}

/** A member of the share group. It fetches while it works, and keeps its id when it connects again, as franz-go does. */
export class ShareMember {
  readonly #world: ShareWorld;
  readonly #name: { readonly groupId: string; readonly memberId: string };
  /** An impatient member abandons a request that takes little longer than it should. */
  readonly #isImpatient: boolean;
  #epoch = 0;
  #held: Held[] = [];

  constructor(world: ShareWorld, memberId: string, isImpatient: boolean) {
    this.#world = world;
    this.#name = { groupId: GROUP, memberId };
    this.#isImpatient = isImpatient;
  }

  async run(): Promise<void> {
    const world = this.#world;
    let connection: Connection | undefined;
    while (!world.isOver) {
      connection = await world.connect(world.random.chance(0.7) ? connection?.host : undefined);
      this.#epoch = 0;
      this.#held = [];
      while (this.#goesOn(connection)) {
        await this.#fetch(connection);
        await this.#acknowledge(connection);
        await world.calls.pause(world.random.below(20));
      }
      connection.close();
      world.tell(`${this.#name.memberId} has lost its connection`);
    }
  }

  #goesOn({ isOpen }: Connection): boolean {
    const { isOver, isEnding, random } = this.#world;
    return isOpen && !isOver && (isEnding || !random.chance(0.01));
  }

  get #patienceMs(): number {
    const { isEnding, random } = this.#world;
    return this.#isImpatient && !isEnding ? WAIT_MS + 20 + random.below(200) : PATIENT_MS;
  }

  async #fetch(connection: Connection): Promise<void> {
    const { time, random, topicId } = this.#world;
    const askedAt = time.now;
    const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex }));
    const response = await connection.call('ShareFetch', {
      version: 2,
      body: {
        ...this.#name,
        shareSessionEpoch: this.#epoch++,
        maxWaitMs: WAIT_MS,
        minBytes: 1,
        maxRecords: 1 + random.below(4),
        batchSize: 2,
        shareAcquireMode: random.below(2),
        topics: [{ topicId, partitions }],
      },
      patienceMs: this.#patienceMs,
      onResponse: (answer) => this.#take(answer, connection, askedAt),
    });
    if (response?.errorCode !== ErrorCode.NONE) connection.close();
  }

  #take({ responses }: Response<'ShareFetch'>, connection: Connection, askedAt: number): void {
    const world = this.#world;
    const member = this.#name.memberId;
    const gotAt = world.time.now;
    for (const { partitionIndex: partition, acquiredRecords } of responses.flatMap((one) => one.partitions))
      for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords)
        for (let offset = firstOffset; offset <= lastOffset; offset++) {
          const record = `${partition}/${offset}`;
          const delivery = { record, member, connection, askedAt, gotAt };
          world.tell(`${member} at ${connection.host.id} gets ${record}, delivery ${deliveryCount}`);
          world.shares.delivered(delivery);
          if (connection.isOpen) this.#hold({ delivery, partition, offset });
        }
  }

  /** Some work outlasts the lock. */
  #hold(held: Omit<Held, 'dueAt'>): void {
    const { random, time } = this.#world;
    const workMs = random.below(random.chance(0.3) ? LOCK_MS * 1.3 : 100);
    this.#held = this.#held.filter(({ delivery }) => delivery.record !== held.delivery.record);
    this.#held.push({ ...held, dueAt: time.now + workMs });
  }

  #outcomeOf({ offset }: Held): Outcome {
    const { random } = this.#world;
    if (random.chance(0.1)) return 'renew';
    if (offset % POISON_EVERY === 0 || random.chance(0.2)) return 'release';
    return random.chance(0.2) ? 'reject' : 'accept';
  }

  /** One record in each request, because one refusal would fail all those of its partition. */
  async #acknowledge(connection: Connection): Promise<void> {
    const world = this.#world;
    for (const held of this.#held.filter(({ dueAt }) => dueAt <= world.time.now)) {
      if (!connection.isOpen) return;
      const { delivery, partition: partitionIndex, offset } = held;
      const outcome = this.#outcomeOf(held);
      const batch = {
        firstOffset: offset,
        lastOffset: offset,
        acknowledgeTypes: [ACKNOWLEDGE_TYPES[outcome]],
      };
      const answered = world.shares.acknowledging(delivery, outcome);
      world.tell(`${delivery.member} sends ${outcome} of ${delivery.record}`);
      const response = await connection.call('ShareAcknowledge', {
        version: 2,
        body: {
          ...this.#name,
          shareSessionEpoch: this.#epoch++,
          isRenewAck: outcome === 'renew',
          topics: [
            { topicId: world.topicId, partitions: [{ partitionIndex, acknowledgementBatches: [batch] }] },
          ],
        },
        patienceMs: this.#patienceMs,
      });
      const code = response?.responses[0]?.partitions[0]?.errorCode;
      world.tell(`${outcome} of ${delivery.record}: ${code === undefined ? 'no answer' : errorName(code)}`);
      if (code === ErrorCode.NONE) answered('done');
      else answered(code === ErrorCode.INVALID_RECORD_STATE ? 'not-held' : 'unknown');
      if (code === undefined) connection.close();
      if (code === ErrorCode.NONE && outcome === 'renew') this.#hold(held);
      else this.#held = this.#held.filter((one) => one !== held);
    }
  }
}
