import { expect } from 'vitest';
import { splitBatches } from '../../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords } from '../../../src/connectors/kafka/wire/batch/records.ts';
import { errorName } from '../../../src/connectors/kafka/wire/errors.ts';
import type { ShareFetchRequest } from '../../../src/connectors/kafka/wire/gen/messages.ts';
import type { KafkaWireClient } from '../protocol-helpers/kafka-wire.ts';

const TYPES = ['gap', 'accept', 'release', 'reject', 'renew'] as const;

/** Returns the name of the error code. Null deletes a setting. */
export async function setGroup(
  wire: KafkaWireClient,
  resourceName: string,
  settings: Record<string, string | null>,
): Promise<string> {
  const configs = Object.entries(settings).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? 1 : 0,
  }));
  const { responses } = await wire.call('IncrementalAlterConfigs', 1, {
    resources: [{ resourceType: 32, resourceName, configs }],
  });
  return errorName(responses[0]!.errorCode);
}

/** A member of a share group that reads partition 0 of a topic, one request at a time. */
export class ShareMember {
  readonly wire: KafkaWireClient;
  readonly name: { readonly groupId: string; readonly memberId: string };
  topicId = '';
  /** Of the records in its last fetch, acquired or not. */
  values: string[] = [];
  #sessionEpoch = 0;

  constructor(wire: KafkaWireClient, memberId: string, groupId = 'workers') {
    this.wire = wire;
    this.name = { groupId, memberId };
  }

  async join(topic = 'orders'): Promise<this> {
    const joined = await this.wire.call('ShareGroupHeartbeat', 1, {
      ...this.name,
      subscribedTopicNames: [topic],
    });
    expect(joined).toMatchObject({ errorCode: 0, errorMessage: null });
    this.topicId = joined.assignment!.topicPartitions[0]!.topicId;
    return this;
  }

  async leave(): Promise<void> {
    await this.wire.call('ShareAcknowledge', 2, { ...this.name, shareSessionEpoch: -1 });
    await this.wire.call('ShareGroupHeartbeat', 1, { ...this.name, memberEpoch: -1 });
    this.#sessionEpoch = 0;
  }

  /** Returns ranges as `first-last#deliveries`, or the name of an error. */
  async fetch(options: Partial<ShareFetchRequest> = {}): Promise<string> {
    const limits = { minBytes: 1, maxRecords: 500, batchSize: 500 };
    const { errorCode, responses } = await this.wire.call('ShareFetch', 2, {
      ...this.#request([]),
      ...limits,
      ...options,
    });
    const {
      records = new Uint8Array(0),
      acquiredRecords = [],
      errorCode: code = errorCode,
    } = responses[0]?.partitions[0] ?? {};
    if (code !== 0) return errorName(code);
    this.values = splitBatches(records).flatMap((batch) =>
      Array.from(readRecords(batch), ({ value }) => Buffer.from(value ?? []).toString()),
    );
    return acquiredRecords
      .map((one) => `${one.firstOffset}-${one.lastOffset}#${one.deliveryCount}`)
      .join(' ');
  }

  /** Returns the name of the error code. */
  async ack(firstOffset: number, lastOffset: number, ...types: (typeof TYPES)[number][]): Promise<string> {
    const acknowledgeTypes = types.map((type) => TYPES.indexOf(type));
    const { errorCode, responses } = await this.wire.call('ShareAcknowledge', 2, {
      ...this.#request([{ firstOffset, lastOffset, acknowledgeTypes }]),
      isRenewAck: types.includes('renew'),
    });
    return errorName(responses[0]?.partitions[0]?.errorCode ?? errorCode);
  }

  async progress(): Promise<{ startOffset: number; lag: number }> {
    const topics = [{ topicName: 'orders', partitions: [0] }];
    const { groups } = await this.wire.call('DescribeShareGroupOffsets', 1, {
      groups: [{ ...this.name, topics }],
    });
    const { startOffset, lag } = groups[0]!.topics[0]!.partitions[0]!;
    return { startOffset, lag };
  }

  #request(acknowledgementBatches: readonly object[]) {
    const topics = [{ topicId: this.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
    return { ...this.name, shareSessionEpoch: this.#sessionEpoch++, topics };
  }
}
