import { codeName, PATIENCE_MS, until, type Answer, type Client } from './client.ts';
import { groupBy, type Context } from './context.ts';
import { batchOf, recordsOf, showTimestamp } from './records.ts';
import { isTransactional, transactionOf, type StepOf } from './steps.ts';

const LONG_TIMEOUT_MS = 600_000;
/** Enough for two requests. */
const SHORT_TIMEOUT_MS = { fast: 250, slow: 2_500 };

interface Batch {
  readonly at: string;
  readonly records: Buffer;
  readonly sequence: number;
  /** The sequence of the batch after it. */
  readonly next: number;
}

interface Producer {
  readonly name: string;
  readonly client: Client;
  producerId: number;
  producerEpoch: number;
  readonly sequences: Map<string, number>;
  /** The partitions and groups that it has added to its transaction. */
  readonly added: Set<string>;
  readonly sent: Batch[];
}

/** The plain, idempotent and transactional producers. Each gets its id when it is first used. */
export class Producers {
  readonly #context: Context;
  readonly #producers = new Map<string, Producer>();
  /** By transactional id and partition, the lowest sequence that has been refused since a batch was stored. */
  readonly #refused = new Map<string, number>();
  #records = 0;
  #ids = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  get #transactions(): string[] {
    return [...new Set([...this.#producers.keys()].filter(isTransactional).map(transactionOf))].sort();
  }

  async init({ producer: name, isBump }: Omit<StepOf<'init'>, 'do'>, timeoutMs = LONG_TIMEOUT_MS) {
    const context = this.#context;
    const producer = this.#find(name);
    const { producerId, producerEpoch } = producer;
    if (name === 'plain') return;
    if (isBump && producerId >= 0 && !isTransactional(name)) producer.producerEpoch++;
    else {
      const address = isTransactional(name)
        ? await context.coordinatorOf(transactionOf(name))
        : context.anyNode();
      const answer = await producer.client.call(address, 'InitProducerId', 4, {
        transactionalId: this.#transactionalIdOf(name),
        transactionTimeoutMs: timeoutMs,
        ...(isBump && { producerId, producerEpoch }),
      });
      if (answer.errorCode === 0 && !context.aliases.has(answer.producerId))
        context.aliases.set(answer.producerId, `producer ${++this.#ids}`);
      const identity = `${context.alias(answer.producerId)} epoch ${answer.producerEpoch}`;
      context.note(name, `init: ${codeName(answer.errorCode)}, ${identity}`);
      if (isTransactional(name))
        context.note(transactionOf(name), (await this.#describe(transactionOf(name))).transactionState);
      if (answer.errorCode !== 0) return;
      context.books.ended(transactionOf(name), false);
      producer.producerId = answer.producerId;
      producer.producerEpoch = answer.producerEpoch;
    }
    producer.sequences.clear();
    producer.added.clear();
  }

  async send(step: Omit<StepOf<'send'>, 'do'>): Promise<void> {
    const { to, flaw } = step;
    const producer = await this.#ready(step.producer);
    const { name, producerId, producerEpoch, sequences } = producer;
    if (isTransactional(name) && flaw !== 'not-added') await this.#addPartitions(producer, to);
    // With the old epoch, a sequence that began again would make new records a duplicate of a stored batch.
    const nextAt = (at: string): number | undefined =>
      flaw === 'old-epoch' && producerEpoch > 0
        ? producer.sent.findLast((batch) => batch.at === at)?.next
        : sequences.get(at);
    const next = new Map(to.map((at) => [at, (nextAt(at) ?? 0) + (flaw === 'gap' ? 1 : 0)]));
    const requests = step.batches.map((times, i) =>
      to.map((at): Batch => {
        const baseSequence = next.get(at)!;
        const identity = {
          producerId,
          producerEpoch: flaw === 'old-epoch' ? Math.max(producerEpoch - 1, 0) : producerEpoch,
          baseSequence,
          isTransactional: isTransactional(name),
        };
        const form = {
          isGzip: step.isGzip,
          keys: step.keys,
          padding: step.padding,
          flaw: i === 0 ? flaw : undefined,
        };
        const records = batchOf(times, this.#records, form, producerId < 0 ? {} : identity);
        this.#records += times.length;
        next.set(at, baseSequence + times.length);
        return { at, records, sequence: baseSequence, next: baseSequence + times.length };
      }),
    );
    for (const batch of await this.#produce(producer, requests, step)) {
      sequences.set(batch.at, batch.next);
      producer.sent.push(batch);
    }
  }

  async resend({ producer: name, back }: StepOf<'resend'>): Promise<void> {
    const producer = this.#find(name);
    const batch = producer.sent.at(-1 - back) ?? producer.sent[0];
    if (batch !== undefined) await this.#produce(producer, [[batch]], {});
  }

  async end({ producer: name, commits }: StepOf<'end'>): Promise<void> {
    const producer = await this.#ready(name);
    const request = { ...this.#identityOf(producer), committed: commits };
    const { errorCode } = await this.#context.coordinate(
      [producer.client, transactionOf(name)],
      'EndTxn',
      3,
      request,
    );
    this.#context.note(name, `${commits ? 'commit' : 'abort'}: ${codeName(errorCode)}`);
    if (errorCode === 0) this.#context.books.ended(transactionOf(name), commits);
    producer.added.clear();
    await this.#awaitState(transactionOf(name), /^(?!Prepare)/);
  }

  async timeOut({ producer, at }: StepOf<'timeOut'>): Promise<void> {
    await this.init({ producer }, SHORT_TIMEOUT_MS[this.#context.isSlow ? 'slow' : 'fast']);
    await this.send({ producer, to: [at], batches: [[0]] });
    await this.#awaitState(transactionOf(producer), /^(?!Prepare|Ongoing)/);
    // Otherwise the producer's next transaction would have the short time-out too.
    if (this.#find(producer).added.size === 0) await this.init({ producer });
  }

  /** Adds the group to the producer's transaction, and returns what TxnOffsetCommit needs. */
  async addGroup(name: string, group: string) {
    const context = this.#context;
    const producer = await this.#ready(name);
    const identity = this.#identityOf(producer);
    if (!producer.added.has(group)) {
      const request = { ...identity, groupId: context.full(group) };
      const { errorCode } = await context.coordinate(
        [producer.client, transactionOf(name)],
        'AddOffsetsToTxn',
        3,
        request,
      );
      context.note(name, `add group: ${codeName(errorCode)}`);
      if (errorCode === 0) producer.added.add(group);
    }
    return { client: producer.client, identity };
  }

  async audit(): Promise<void> {
    const context = this.#context;
    for (const id of this.#transactions) {
      const { transactionState, producerId, producerEpoch, topics } = await this.#describe(id);
      // Kafka also lists the partition of its internal topic that holds a group's offsets.
      const partitions = topics.flatMap(({ topic, partitions: all }) =>
        all.flatMap((partition) => context.short(topic)?.concat(String(partition)) ?? []),
      );
      context.note(
        id,
        `${transactionState}, ${context.alias(producerId)} epoch ${producerEpoch}, in [${partitions.sort().join(' ')}]`,
      );
    }
    for (const [address, all] of groupBy(context.partitions, (at) => context.leaderOf(at))) {
      const { topics } = await context.admin.call(address, 'DescribeProducers', 0, {
        topics: context
          .byTopic(all, (index) => index)
          .map(({ name, partitions }) => ({ name, partitionIndexes: partitions })),
      });
      for (const { name, partitions } of topics)
        for (const { partitionIndex, activeProducers } of partitions) {
          const lines = activeProducers.map(
            (one) =>
              `${context.alias(one.producerId)} epoch ${one.producerEpoch}, last sequence ${one.lastSequence}, open from ${one.currentTxnStartOffset}`,
          );
          context.note(`producers of ${context.short(name)}${partitionIndex}`, ...lines.sort());
        }
    }
  }

  /** Aborts the open transactions. */
  async close(): Promise<void> {
    for (const producer of this.#producers.values())
      if (producer.added.size > 0) await this.end({ do: 'end', producer: producer.name, commits: false });
  }

  #find(name: string): Producer {
    const producer = this.#producers.get(name) ?? {
      name,
      client: this.#context.newClient(name),
      producerId: -1,
      producerEpoch: -1,
      sequences: new Map(),
      added: new Set(),
      sent: [],
    };
    this.#producers.set(name, producer);
    return producer;
  }

  async #ready(name: string): Promise<Producer> {
    if (this.#find(name).producerId < 0) await this.init({ producer: name });
    return this.#find(name);
  }

  #transactionalIdOf(name: string): string | null {
    return isTransactional(name) ? this.#context.full(transactionOf(name)) : null;
  }

  #identityOf({ name, producerId, producerEpoch }: Producer) {
    return { transactionalId: this.#transactionalIdOf(name)!, producerId, producerEpoch };
  }

  async #addPartitions(producer: Producer, wanted: readonly string[]): Promise<void> {
    const context = this.#context;
    const { name, client, added } = producer;
    const missing = wanted.filter((at) => !added.has(at));
    if (missing.length === 0) return;
    const answer = await context.coordinate([client, transactionOf(name)], 'AddPartitionsToTxn', 3, {
      v3AndBelowTransactionalId: this.#transactionalIdOf(name)!,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: context.byTopic(missing, (partition) => partition),
    });
    for (const topic of answer.resultsByTopicV3AndBelow)
      for (const { partitionIndex, partitionErrorCode } of topic.resultsByPartition) {
        const at = `${context.short(topic.name)}${partitionIndex}`;
        context.note(`${name} to ${at}`, `add partition: ${codeName(partitionErrorCode)}`);
        if (partitionErrorCode === 0) added.add(at);
      }
  }

  /** Sends all requests before it reads an answer. Returns the batches that were confirmed. */
  async #produce(
    { name, client }: Producer,
    requests: readonly (readonly Batch[])[],
    { acks = -1, version = 11, isToAnyNode }: Pick<StepOf<'send'>, 'acks' | 'version' | 'isToAnyNode'>,
  ): Promise<Batch[]> {
    const context = this.#context;
    const node = isToAnyNode ? context.anyNode() : undefined;
    const calls = requests
      .flatMap((batches) => groupBy(batches, ({ at }) => node ?? context.leaderOf(at)))
      .map(async ([address, batches]) => {
        const find = (at: string): Batch => batches.find((batch) => batch.at === at)!;
        const topicData = context
          .byTopic(
            batches.map(({ at }) => at),
            (index, at) => ({ index, records: find(at).records }),
          )
          .map((topic) => ({ name: topic.name, partitionData: topic.partitions }));
        const request = {
          transactionalId: this.#transactionalIdOf(name),
          acks,
          timeoutMs: PATIENCE_MS,
          topicData,
        };
        const { responses } = await client.call(address, 'Produce', version, request);
        return responses.flatMap((topic) =>
          topic.partitionResponses.map((answer) => ({
            batch: find(`${context.short(topic.name)}${answer.index}`),
            answer,
          })),
        );
      });
    const results = (await Promise.all(calls)).flat().sort((a, b) => a.batch.at.localeCompare(b.batch.at));
    for (const { batch, answer } of results) {
      context.books.produced(name, batch.at, recordsOf(batch.records), answer);
      const key = transactionOf(name) + batch.at;
      const lowest = this.#refused.get(key) ?? Infinity;
      context.note(
        `${name} to ${batch.at}`,
        `${showProduced(answer)}${lowest < batch.sequence ? ', after a refused batch' : ''}`,
      );
      if (answer.errorCode === 0) this.#refused.delete(key);
      else if (isTransactional(name)) this.#refused.set(key, Math.min(lowest, batch.sequence));
    }
    return results.filter(({ answer }) => answer.errorCode === 0).map(({ batch }) => batch);
  }

  async #describe(id: string): Promise<Answer<'DescribeTransactions'>['transactionStates'][number]> {
    const context = this.#context;
    const request = { transactionalIds: [context.full(id)] };
    return (await context.coordinate([context.admin, id], 'DescribeTransactions', 0, request))
      .transactionStates[0]!;
  }

  /** Kafka answers EndTxn before it writes the markers. */
  async #awaitState(id: string, state: RegExp): Promise<void> {
    if (!(await until(async () => state.test((await this.#describe(id)).transactionState))))
      this.#context.note(id, 'the transaction does not end');
  }
}

function showProduced(answer: Answer<'Produce'>['responses'][number]['partitionResponses'][number]): string {
  const { errorCode, baseOffset, logStartOffset, logAppendTimeMs, recordErrors } = answer;
  if (errorCode === 0)
    return `produce: ok, offset ${baseOffset}, start ${logStartOffset}, appended at ${showTimestamp(logAppendTimeMs)}`;
  return `produce: ${codeName(errorCode)}, records [${recordErrors.map((one) => one.batchIndex).join(' ')}]`;
}
