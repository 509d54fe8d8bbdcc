import { OFFSETS_KIND } from '../../../../src/connectors/kafka/groups/offsets.ts';
import type { GroupOperations } from '../../../../src/connectors/kafka/groups/operations.ts';
import { PENDING_KIND } from '../../../../src/connectors/kafka/partitioned/pending-offsets.ts';
import { channelOf } from '../../../../src/connectors/kafka/topics/names.ts';
import { visibleBatchesOf } from '../../../../src/connectors/kafka/tracing/traced-records.ts';
import type { TransactionOperations } from '../../../../src/connectors/kafka/transactions/operations.ts';
import type { TransactionalProducer } from '../../../../src/connectors/kafka/transactions/transaction.ts';
import type { Broker } from '../../../../src/core/broker-api.ts';
import type { RegistryEntry } from '../../../../src/core/registry/types.ts';
import { Violation } from '../../history.ts';

export const TOPIC = 'orders';
/** Each partition has a pipeline, whose transactions write a number and commit the next one as the offset of a group. */
export const PARTITIONS = 4;
const ALL = Array.from({ length: PARTITIONS }, (_, partition) => partition);
/** This pipeline has one transaction, which stays open during all faults. */
const OPEN = 0;
const IDLE = Array.from({ length: 12 }, (_, i) => `idle/${i}`);
const BUSY = ['busy-a', 'busy-b', 'busy-c'];
const DELETED = 'unwanted';
const OUTSIDER = { memberId: '', instanceId: null, generation: -1, clientId: '', version: 9 };

export interface Node {
  readonly broker: Broker;
  readonly groups: GroupOperations;
  readonly transactions: TransactionOperations;
}

export interface Cluster {
  readonly isEnding: boolean;
  /** Calls any node. Undefined if the outcome is unknown. */
  ask<T>(what: string, call: (node: Node) => Promise<T>): Promise<{ value: T } | undefined>;
  insist<T>(what: string, call: (node: Node) => Promise<T>): Promise<T>;
}

/** Consumers that commit, and pipelines that must process each number exactly once. */
export class Clients {
  transactions = 0;
  readonly #cluster: Cluster;
  #topicId = '';
  #open: TransactionalProducer | undefined;
  #isDeleted = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async setUp(topicId: string): Promise<void> {
    this.#topicId = topicId;
    await Promise.all(
      [...IDLE, ...BUSY, DELETED].map((id) =>
        this.#cluster.insist(`commit ${id}`, ({ groups }) => groups.commitOffsets(this.#commit(id, 1))),
      ),
    );
    while (this.#open === undefined) this.#open = await this.#begin(OPEN);
  }

  async run(): Promise<void> {
    const pipelines = ALL.filter((one) => one !== OPEN).map((one) => this.#process(one));
    await Promise.all([
      ...pipelines,
      ...ALL.map((one) => this.#observe(one)),
      ...BUSY.map((id) => this.#consume(id)),
    ]);
  }

  async deleteGroup(): Promise<void> {
    this.#isDeleted =
      (await this.#cluster.ask('delete', ({ groups }) => groups.delete({ groupId: DELETED }))) !== undefined;
  }

  checkExport(records: readonly RegistryEntry[]): void {
    if (this.#open === undefined) return;
    const idle = records.filter(({ kind, key }) => kind === OFFSETS_KIND && key.startsWith('idle'));
    if (idle.length !== IDLE.length * PARTITIONS)
      throw new Violation(`an export has ${idle.length} idle offsets`);
    const wrong = records.find(
      ({ kind, key }) => kind === PENDING_KIND || (this.#isDeleted && key.startsWith(DELETED)),
    );
    if (wrong !== undefined) throw new Violation(`an export has ${wrong.kind} ${wrong.key}`);
  }

  async check(): Promise<void> {
    const open = this.#open!;
    await this.#cluster.insist('end the open one', ({ transactions }) =>
      transactions.end({ ...open, commits: true }),
    );
    await Promise.all([
      ...IDLE.map((id) => this.#expect(id, [1])),
      this.#isDeleted && this.#expect(DELETED, [-1]),
    ]);
    for (const partition of ALL) {
      await this.#init(partition);
      const offset = await this.#stableOffset(partition);
      const written = await this.#written(partition);
      if (
        written.length !== offset ||
        written.some((number, i) => number !== i) ||
        (partition === OPEN && offset !== 1)
      )
        throw new Violation(`pipeline ${partition} is at ${offset}, and has written ${written.join()}`);
    }
  }

  async #consume(groupId: string): Promise<void> {
    // A commit without an answer may take effect at any time.
    const unknown: number[] = [];
    let confirmed = 1;
    for (let offset = 2; !this.#cluster.isEnding; offset++) {
      const answer = await this.#cluster.ask(`commit ${groupId} ${offset}`, ({ groups }) =>
        groups.commitOffsets(this.#commit(groupId, offset)),
      );
      if (answer === undefined) unknown.push(offset);
      else confirmed = offset;
      await this.#expect(groupId, [confirmed, ...unknown]);
    }
  }

  async #process(partition: number): Promise<void> {
    for (let round = 1; !this.#cluster.isEnding; round++) {
      const producer = await this.#begin(partition);
      const ended =
        producer &&
        (await this.#cluster.ask(`end ${partition}`, ({ transactions }) =>
          transactions.end({ ...producer, commits: round % 4 > 0 }),
        ));
      if (ended !== undefined) this.transactions++;
    }
  }

  /** Whoever took over the pipeline now must not repeat a number that is visible. */
  async #observe(partition: number): Promise<void> {
    while (!this.#cluster.isEnding) {
      const { length } = await this.#written(partition);
      const { offset, isUnstable } = await this.#fetch(`pipeline-${partition}`);
      if (!isUnstable && (partition === OPEN || Math.max(offset, 0) < length))
        throw new Violation(`pipeline ${partition} has the stable offset ${offset} after ${length} records`);
    }
  }

  /** Undefined if a step has failed. */
  async #begin(partition: number): Promise<TransactionalProducer | undefined> {
    const producer = await this.#init(partition);
    const { producerId, producerEpoch } = producer;
    const number = await this.#stableOffset(partition);
    const commit = { ...producer, ...this.#commit(`pipeline-${partition}`, number + 1) };
    const batch = {
      channel: channelOf(TOPIC, partition),
      body: Buffer.from(String(number)),
      count: 1,
      maxTime: 0,
      firstSequence: 0,
      clientId: '',
    };
    const steps: ((node: Node) => Promise<unknown>)[] = [
      ({ transactions }) =>
        transactions.addPartitions({ ...producer, topics: [{ topic: TOPIC, partitions: [partition] }] }),
      ({ broker }) => broker.batches.append({ ...batch, kind: 'transactional', producerId, producerEpoch }),
      ({ transactions }) => transactions.addGroup(commit),
      ({ transactions }) => transactions.addOffsets(commit),
    ];
    for (const [i, step] of steps.entries())
      if ((await this.#cluster.ask(`step ${i} of ${partition}`, step)) === undefined) return undefined;
    return producer;
  }

  async #init(partition: number): Promise<TransactionalProducer> {
    const request = { transactionalId: `writer-${partition}`, timeoutMs: 900_000, current: null };
    const producer = await this.#cluster.insist(`init ${partition}`, ({ transactions }) =>
      transactions.init(request),
    );
    return { ...producer, transactionalId: request.transactionalId };
  }

  #commit(groupId: string, offset: number) {
    const offsets = ALL.map((partition) => ({
      topic: TOPIC,
      topicId: this.#topicId,
      partition,
      offset,
      leaderEpoch: -1,
      metadata: '',
    }));
    return { ...OUTSIDER, groupId, offsets };
  }

  async #fetch(groupId: string) {
    const partitions = ALL.map((partition) => ({ topic: TOPIC, partition }));
    const all = await this.#cluster.insist(`fetch ${groupId}`, ({ groups }) =>
      groups.fetchOffsets({ groupId, memberId: null, memberEpoch: -1, partitions, requireStable: true }),
    );
    if (new Set(all.map(({ offset }) => offset)).size > 1)
      throw new Violation(`${groupId} has part of a commit`);
    return all[0]!;
  }

  async #expect(groupId: string, allowed: readonly number[]): Promise<void> {
    const { offset } = await this.#fetch(groupId);
    if (!allowed.includes(offset))
      throw new Violation(`${groupId} is at ${offset}, not at ${allowed.join(' or ')}`);
  }

  async #stableOffset(partition: number): Promise<number> {
    for (;;) {
      const { offset, isUnstable } = await this.#fetch(`pipeline-${partition}`);
      if (!isUnstable) return Math.max(offset, 0);
    }
  }

  #written(partition: number): Promise<number[]> {
    const request = {
      channel: channelOf(TOPIC, partition),
      offset: 0,
      maxBytes: 2 ** 20,
      atLeastOne: true,
      committedOnly: true,
    };
    return this.#cluster.insist(`read ${partition}`, async ({ broker }) =>
      visibleBatchesOf(await broker.batches.read(request))
        .filter(({ kind }) => kind === 'transactional')
        .map(({ body }) => Number(Buffer.from(body).toString())),
    );
  }
}
