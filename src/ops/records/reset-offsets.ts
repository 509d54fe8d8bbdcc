import {
  labelOf,
  notRunning,
  type ResourceManager,
} from '../../connectors/kit/resources/resource-manager.ts';
import type { Actor, Resource } from '../../connectors/kit/resources/resources.ts';
import { BROKER_ITSELF } from '../../core/access/own-authority.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import { offsetAt, partitionedTopic, partitionsOf, type Partition, type PartitionedTopic } from './topic.ts';

interface Reset {
  readonly to?: 'earliest' | 'latest' | undefined;
  readonly offset?: number | undefined;
  readonly time?: number | undefined;
  readonly shift?: number | undefined;
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  readonly dryRun: boolean;
}

/** Moves a reader's offsets, all at once. An offset outside a partition becomes its start or its end. */
export async function resetOffsets(
  manager: ResourceManager,
  actor: Actor & { readonly client: Client },
  reader: Resource,
  reset: Reset,
): Promise<Json<'OffsetReset'>> {
  const refusal = (text: string): BrokerError =>
    new BrokerError('invalid-argument', `Cannot reset the offsets of ${labelOf(reader)}: ${text}`);
  const { readers, description } = manager.collection(reader.kind);
  const [kind] = description.linksTo;
  if (reader.progress === undefined || kind === undefined) throw refusal('it is not a consumer group.');
  if (readers === undefined) throw notRunning();
  if ([reset.to, reset.offset, reset.time, reset.shift].filter((one) => one !== undefined).length !== 1)
    throw refusal('give exactly one of to, offset, time and shift.');
  const { offsets: committed } = reader.progress();
  const ids = reset.topic === undefined ? [...new Set(committed.map(({ id }) => id))] : [reset.topic];
  // This also refuses a reader that has members before anything else is said about it.
  await readers.setOffsets(actor, reader, { offsets: [], dryRun: true });
  if (ids.length === 0) throw refusal('it has none yet. Name a topic.');
  if (ids.length > 1 && reset.partition !== undefined)
    throw refusal('it reads several topics, so a partition needs a topic.');

  const rows: Json<'OffsetReset'>['offsets'][number][] = [];
  for (const id of ids) {
    const resource = manager.get(reset.topic === undefined ? BROKER_ITSELF : actor.client, { kind, id });
    if (!actor.client.sees('log', resource.channel))
      throw refusal('it reads a topic that you may not see. Name a topic.');
    const topic = partitionedTopic(manager, actor.client, resource);
    const known = new Map(committed.filter((one) => one.id === id).map((one) => [one.partition, one.offset]));
    const numbers =
      reset.partition === undefined
        ? reset.shift === undefined
          ? undefined
          : known.keys()
        : [reset.partition];
    for (const partition of await partitionsOf(topic, numbers)) {
      const before = known.get(partition.number);
      if (reset.shift !== undefined && before === undefined) continue;
      const after = Math.max(
        partition.start,
        Math.min(await wanted(topic, partition, before ?? 0, reset), partition.end),
      );
      rows.push({ topic: id, partition: partition.number, before, after, lag: partition.end - after });
    }
  }
  if (rows.length === 0) throw refusal('it has no offset there that could be shifted.');
  const offsets = rows.map(({ topic: id, partition, after: offset }) => ({ kind, id, partition, offset }));
  await readers.setOffsets(actor, reader, { offsets, dryRun: reset.dryRun });
  return { dryRun: reset.dryRun, offsets: rows };
}

async function wanted(
  topic: PartitionedTopic,
  partition: Partition,
  before: number,
  { to, offset, time, shift }: Reset,
): Promise<number> {
  if (time !== undefined) return offsetAt(topic, partition, time);
  if (shift !== undefined) return before + shift;
  return offset ?? (to === 'earliest' ? partition.start : partition.end);
}
