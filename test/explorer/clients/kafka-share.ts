/* A member of a share group. kafkajs has no share consumer, so this sends Kafka's requests itself. */
import { randomUUID } from 'node:crypto';
import { splitBatches, readBatchHeader } from '../../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords, type KafkaRecord } from '../../../src/connectors/kafka/wire/batch/records.ts';
import { errorName } from '../../../src/connectors/kafka/wire/errors.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { toDelivery, type KafkaDelivery } from '../../support/uniform-clients/kafka-cluster.ts';
import { logInWithPlain } from '../../support/protocol-helpers/kafka-logins.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { setGroup } from '../../support/kafka/share-member.ts';
import { Violation } from '../compare.ts';
import type { World } from '../world/world.ts';

/** By Kafka's number. */
const ACKNOWLEDGE_TYPES = ['gap', 'accept', 'release', 'reject', 'renew'] as const;
const RECORD_LIMIT_MODE = 1;
const LEAVING = -1;
/** A client tries these again. */
const RETRIABLE = /^(NOT_LEADER_OR_FOLLOWER|NOT_COORDINATOR|COORDINATOR_(NOT_AVAILABLE|LOAD_IN_PROGRESS))$/;

type Place = Pick<KafkaDelivery, 'partition' | 'position'>;
export type AcknowledgeType = (typeof ACKNOWLEDGE_TYPES)[number];

export const kafkaWire = {
  async connect(endpoint: Endpoint) {
    const wire = await KafkaWireClient.connect(endpoint.port('kafka'));
    if (endpoint.login) await logInWithPlain(wire, endpoint.login.user, endpoint.login.token);
    return { wire, cut: () => void wire.socket.destroy() };
  },
};

/** Returns false for an error that a client tries again, and throws for any other. */
function succeeded(what: string, ...codes: readonly number[]): boolean {
  const errors = codes.map(errorName).filter((name) => name !== 'NONE');
  const fatal = errors.find((name) => !RETRIABLE.test(name));
  if (fatal !== undefined) throw new Violation('error', `${what} failed with ${fatal}`);
  return errors.length === 0;
}

function toShared(partition: number, record: KafkaRecord, deliveries: number): KafkaDelivery {
  const bytes = (value: Uint8Array | null): Buffer | null => value && Buffer.from(value);
  const names = [...new Set(record.headers.map(({ name }) => name))];
  const headers = names.map((name) => {
    const values = record.headers.filter((one) => one.name === name).map(({ value }) => bytes(value));
    return [name, values.length > 1 ? values : values[0]];
  });
  const delivery = toDelivery(partition, {
    key: bytes(record.key),
    value: bytes(record.value),
    timestamp: String(record.timestamp),
    offset: String(record.offset),
    attributes: 0,
    headers: Object.fromEntries(headers),
  });
  return { ...delivery, deliveryCount: deliveries - 1 };
}

export class ShareConsumer {
  readonly #wire: KafkaWireClient;
  readonly #name: { readonly groupId: string; readonly memberId: string };
  #topicId = '';
  #epoch = 0;
  #partitions: readonly number[] = [];

  constructor(wire: KafkaWireClient, groupId: string) {
    this.#wire = wire;
    this.#name = { groupId, memberId: randomUUID() };
  }

  /** It reads all partitions, whichever it is assigned. Earlier members may still be in the group, and they fetch nothing more. */
  async join(world: World, topic: string): Promise<this> {
    await world.until('the membership', async () => {
      const request = { ...this.#name, subscribedTopicNames: [topic] };
      return succeeded('Joining', (await this.#wire.call('ShareGroupHeartbeat', 1, request)).errorCode);
    });
    const [found] = (await this.#wire.call('Metadata', 12, { topics: [{ name: topic }] })).topics;
    this.#topicId = found!.topicId;
    this.#partitions = found!.partitions.map(({ partitionIndex }) => partitionIndex);
    return this;
  }

  /** Offsets without a record are acknowledged as gaps, as a real consumer does. */
  async fetch(maxRecords: number, isExact: boolean): Promise<{ records: KafkaDelivery[]; isAtEnd: boolean }> {
    const { errorCode, responses } = await this.#wire.call('ShareFetch', 2, {
      ...this.#name,
      shareSessionEpoch: this.#epoch++,
      // It returns at once. A response that is later than `maxWaitMs` would count differently.
      minBytes: 0,
      maxWaitMs: 300_000,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: isExact ? RECORD_LIMIT_MODE : 0,
      topics: [
        {
          topicId: this.#topicId,
          partitions: this.#partitions.map((partitionIndex) => ({ partitionIndex })),
        },
      ],
    });
    const results = responses.flatMap(({ partitions }) => partitions);
    const isWhole = succeeded('A fetch', errorCode, ...results.map((one) => one.errorCode));
    const records: KafkaDelivery[] = [];
    const gaps: Place[] = [];
    for (const { partitionIndex: partition, acquiredRecords, records: bytes } of results) {
      const batches = splitBatches(bytes ?? new Uint8Array());
      const all = batches.flatMap((batch) =>
        readBatchHeader(batch).isControl ? [] : [...readRecords(batch)],
      );
      for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords)
        for (let position = firstOffset; position <= lastOffset; position++) {
          const record = all.find(({ offset }) => offset === position);
          if (record === undefined) gaps.push({ partition, position });
          else records.push(toShared(partition, record, deliveryCount));
        }
    }
    await this.acknowledge(gaps, () => 'gap');
    return { records, isAtEnd: isWhole && records.length + gaps.length === 0 };
  }

  /** Fetches until at least `count` records have come, and then until no more do. With `isPartial`, it asks for no more than `count`. */
  async take(
    world: World,
    count: number,
    isPartial: boolean,
    taken: KafkaDelivery[] = [],
  ): Promise<KafkaDelivery[]> {
    await world.until('records', async () => {
      const { records, isAtEnd } = await this.fetch(isPartial ? count - taken.length : 500, isPartial);
      return taken.push(...records) >= count && (isPartial || isAtEnd);
    });
    return taken;
  }

  async acknowledge<P extends Place>(
    places: readonly P[],
    typeOf: (place: P) => AcknowledgeType,
  ): Promise<void> {
    if (places.length === 0) return;
    const partitions = this.#partitions.map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: places
        .filter(({ partition }) => partition === partitionIndex)
        .sort((a, b) => a.position - b.position)
        .map((one) => ({
          firstOffset: one.position,
          lastOffset: one.position,
          acknowledgeTypes: [ACKNOWLEDGE_TYPES.indexOf(typeOf(one))],
        })),
    }));
    const { errorCode, responses } = await this.#wire.call('ShareAcknowledge', 2, {
      ...this.#name,
      shareSessionEpoch: this.#epoch++,
      isRenewAck: places.some((one) => typeOf(one) === 'renew'),
      topics: [{ topicId: this.#topicId, partitions }],
    });
    const codes = [errorCode, ...responses.flatMap((topic) => topic.partitions.map((one) => one.errorCode))];
    const error = codes.map(errorName).find((name) => name !== 'NONE');
    if (error !== undefined) throw new Violation('error', `An acknowledgement failed with ${error}`);
  }

  /** Closing the session releases the records that it still holds. */
  async leave(): Promise<void> {
    await this.#wire.call('ShareAcknowledge', 2, { ...this.#name, shareSessionEpoch: LEAVING });
    await this.#wire.call('ShareGroupHeartbeat', 1, { ...this.#name, memberEpoch: LEAVING });
  }
}

/** Sets these settings of a group, and returns those that are undefined to their defaults. */
export async function configureGroup(world: World, groupId: string, configs: object): Promise<void> {
  const values = Object.entries(configs).map(([name, value]) => [
    name,
    value === undefined ? null : String(value),
  ]);
  const result = await world.use(kafkaWire, ({ wire }) =>
    setGroup(wire, groupId, Object.fromEntries(values)),
  );
  if (result !== 'NONE')
    throw new Violation('error', `The settings of ${groupId} were refused with ${result}`);
}

/** Members that were cut are still in the group, which cannot be deleted until they have left. */
export function deleteGroup(world: World, groupId: string): Promise<void> {
  return world.use(kafkaWire, ({ wire }) =>
    world.until(`the deletion of ${groupId}`, async () => {
      const { groups } = await wire.call('ShareGroupDescribe', 1, { groupIds: [groupId] });
      for (const { memberId } of groups[0]!.members)
        await wire.call('ShareGroupHeartbeat', 1, { groupId, memberId, memberEpoch: LEAVING });
      const { results } = await wire.call('DeleteGroups', 2, { groupsNames: [groupId] });
      return /^(NONE|GROUP_ID_NOT_FOUND)$/.test(errorName(results[0]!.errorCode));
    }),
  );
}
