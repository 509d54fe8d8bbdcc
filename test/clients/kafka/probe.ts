import { setTimeout as sleep } from 'node:timers/promises';
import { readBatchHeader, splitBatches } from '../../../src/connectors/kafka/wire/batch/header.ts';
import type { ApiName, Requests, Responses } from '../../../src/connectors/kafka/wire/codec.ts';
import { errorName } from '../../../src/connectors/kafka/wire/errors.ts';
import type { Complete, Sparse } from '../../../src/connectors/kafka/wire/schema.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';

/** A dialogue of raw requests. Its name is also that of its topic, its group and its transactional id. */
export type Probe = (dialogue: Dialogue) => Promise<void>;
/** A broker's answers, by the label of their request. */
export type Answers = Record<string, string>;

export const MISSING_TOPIC_ID = 'AQEBAQEBAQEBAQEBAQEBAQ';
const NO_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAA';
const ATTEMPTS_MAX = 200;
const RETRY_MS = 20;
/** Kafka never answers some bad requests. */
const SILENCE_MS_MAX = 30_000;
/** What Kafka answers until it has finished something in the background. */
export const TRANSIENT =
  /COORDINATOR_NOT_AVAILABLE|LOAD_IN_PROGRESS|NOT_COORDINATOR|CONCURRENT_TRANS|NOT_LEADER/;
const IGNORED = new Set([
  // Polymq has its own texts.
  ...['errorMessage', 'batchIndexErrorMessage', 'documentation'],
  // These differ between any two runs.
  ...['host', 'port', 'clusterId', 'clientHost', 'transactionStartTimeMs', 'lastTimestamp'],
  // These concern replicas.
  ...['currentLeader', 'divergingEpoch', 'snapshotId', 'preferredReadReplica'],
]);
/** Fields whose values mean nothing to clients. Each value is replaced by a number, in the order of appearance. */
const OPAQUE = /^(topicId|memberId|leader|producerId|memberEpoch|groupEpoch|assignmentEpoch)$/;

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value) || value instanceof Uint8Array) return value.length === 0;
  return !value || value === NO_TOPIC_ID;
}

export class Dialogue {
  readonly name: string;
  readonly answers: Answers = {};
  readonly #port: number;
  readonly #settleMs: number;
  readonly #aliases: unknown[] = [];

  /** Kafka applies some changes after its response, so its recorder waits `settleMs` after each request. */
  constructor(name: string, port: number, settleMs = 0) {
    this.name = name;
    this.#port = port;
    this.#settleMs = settleMs;
  }

  /** Sends a request without noting the answer. Each has its own connection, so one that waits holds up no other. */
  async call<Name extends ApiName>(
    name: Name,
    version: number,
    body: Sparse<Requests[Name]>,
  ): Promise<Complete<Responses[Name]>> {
    const wire = await KafkaWireClient.connect(this.#port);
    wire.socket.setTimeout(SILENCE_MS_MAX, () => wire.socket.destroy(new Error('silence')));
    try {
      for (let attempt = 1; ; attempt++) {
        const response = await wire.call(name, version, body);
        if (this.#settleMs > 0) await sleep(this.#settleMs);
        if (attempt === ATTEMPTS_MAX || !TRANSIENT.test(show(response, () => ''))) return response;
        await sleep(RETRY_MS);
      }
    } finally {
      await wire.close();
    }
  }

  /** Sends a request and notes the answer. Returns undefined if there is none. */
  async ask<Name extends ApiName>(
    label: string,
    name: Name,
    version: number,
    body: Sparse<Requests[Name]>,
  ): Promise<Complete<Responses[Name]> | undefined> {
    const answer = await this.call(name, version, body).catch((error: unknown) => {
      if (!String(error).includes('connection closed')) throw error;
      return String(error).endsWith('silence') ? 'no answer' : 'closed';
    });
    this.note(`${name}: ${label}`, answer);
    return typeof answer === 'string' ? undefined : answer;
  }

  note(label: string, answer: unknown): void {
    if (label in this.answers) throw new Error(`The probe '${this.name}' has the label '${label}' twice.`);
    this.answers[label] = show(answer, (value) => {
      if (!this.#aliases.includes(value)) this.#aliases.push(value);
      return `#${this.#aliases.indexOf(value) + 1}`;
    });
  }

  async until(condition: () => Promise<boolean>): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (await condition()) return;
      await sleep(RETRY_MS);
    }
    throw new Error(`The probe '${this.name}' waited in vain.`);
  }

  /** Creates a topic and returns its id. */
  async createTopic(
    numPartitions = 1,
    settings: Record<string, string> = {},
    name = this.name,
  ): Promise<string> {
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }));
    const topics = [{ name, numPartitions, replicationFactor: 1, configs }];
    const created = await this.call('CreateTopics', 7, { topics, timeoutMs: 30_000 });
    await this.until(async () => {
      const listed = await this.call('ListOffsets', 7, {
        replicaId: -1,
        topics: [{ name, partitions: [{ timestamp: -1 }] }],
      });
      return listed.topics[0]?.partitions[0]?.errorCode === 0;
    });
    return created.topics[0]!.topicId;
  }
}

/** A response as one line, without the fields that are zero or empty. */
function show(value: unknown, aliasOf: (value: unknown) => string, field = ''): string {
  if (/errorCode$/i.test(field)) return errorName(value as number);
  if (OPAQUE.test(field) && !(typeof value === 'number' && value < 0)) return aliasOf(value);
  if (field === 'records') {
    const batches = splitBatches(value as Uint8Array).map(readBatchHeader);
    return batches.map(({ baseOffset, recordCount }) => `${baseOffset}+${recordCount}`).join(',');
  }
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (Array.isArray(value)) return `[${value.map((one) => show(one, aliasOf)).join(' ')}]`;
  if (typeof value !== 'object' || value === null) return String(value);
  // With an error, Kafka sends the log's start offset or -1, depending on how far the request got.
  const hasFailed = 'errorCode' in value && value.errorCode !== 0;
  const fields = Object.entries(value)
    .filter(([key, one]) => !IGNORED.has(key) && !isEmpty(one) && !(hasFailed && key === 'logStartOffset'))
    .map(([key, one]) => (key === 'errorCode' ? '' : `${key}=`) + show(one, aliasOf, key));
  return `{${fields.join(' ')}}`;
}
