import { createHash } from 'node:crypto';
import { labelOf } from '../../connectors/kit/resources/resource-manager.js';
import type { Resource, TopicMessage } from '../../connectors/kit/resources/resources.js';
import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import type { Delivery } from '../../core/queue-types.js';
import { ANSWER_BYTES_MAX } from './limits.js';
import type { Sender } from './topics.js';

/** Lease of the messages that are being moved. It runs out only when the move fails halfway. */
const MOVE_LEASE_MS = 30_000;
/** Most messages that one request moves to a topic, so that publishing them takes far less time than the lease lasts. */
const TOPIC_MOVE_MESSAGES_MAX = 100;

const MOVE_REASON = 'moved through the admin API';

export interface Move extends Sender {
  readonly from: ChannelName;
  readonly max: number;
}

export interface Moved {
  readonly moved: number;
  readonly warnings: readonly string[];
}

/** Moves each message atomically. Messages that cannot be moved return to their place, with no delivery counted. */
export async function moveToQueue({ client, senderId, from, max }: Move, to: ChannelName): Promise<number> {
  const { broker } = client;
  // Both permissions are checked before any message is leased.
  client.require('queue', 'read', from);
  client.require('queue', 'write', to);
  if (broker.baseOf(to) === broker.baseOf(from))
    throw new BrokerError(
      'invalid-argument',
      `Cannot move messages: '${from}' and '${to}' are the same queue.`,
    );
  const tokens = await lease(broker, from, max);
  if (tokens.length === 0) return 0;
  try {
    const settlement = { kind: 'move', channel: to } as const;
    const report = { reason: MOVE_REASON, client: senderId };
    const { refused } = await broker.settle({ tokens, settlement, durable: true, report });
    return tokens.length - refused.length;
  } catch (error) {
    await release(broker, tokens);
    throw error;
  }
}

/** Publishes the messages and then removes them from the queue. A crash in between duplicates them and loses none. */
export async function moveToTopic({ from, max, manager, ...sender }: Move, topic: Resource): Promise<Moved> {
  const { broker } = sender.client;
  manager.publisherOf(sender.client, topic);
  const deliveries = await lease(broker, from, Math.min(max, TOPIC_MOVE_MESSAGES_MAX));
  if (deliveries.length === 0) return { moved: 0, warnings: [] };
  const request = { ...sender, resource: topic, messages: deliveries.map(topicMessageOf) };
  const { ids, error } = await manager.publish(request).catch(async (caught: unknown) => {
    await release(broker, deliveries);
    throw caught;
  });
  const published = deliveries.slice(0, ids.length);
  if (published.length > 0) {
    const copyIds = Object.fromEntries(published.map(({ sequence }, i) => [sequence, ids[i] ?? '']));
    const report = {
      event: 'moved',
      reason: MOVE_REASON,
      client: sender.senderId,
      target: topic.channel,
      targetKind: topic.usesLog ? 'log' : undefined,
      copyIds,
    } as const;
    await broker.settle({ tokens: published, settlement: { kind: 'ack' }, durable: true, report });
  }
  await release(broker, deliveries.slice(ids.length));
  if (error !== undefined) {
    const text = `${error.message} (That message and those behind it are still in '${from}'.)`;
    throw new BrokerError(error.kind, text, { cause: error });
  }
  const lostMetadata =
    topic.keepsMetadata !== true && published.some(({ message }) => message.metadata !== '');
  const warning = `Some messages had metadata, which ${labelOf(topic)} cannot carry. Their bodies and tags were moved.`;
  return { moved: published.length, warnings: lostMetadata ? [warning] : [] };
}

function topicMessageOf({ message, channel, sequence, enqueuedAt }: Delivery): TopicMessage {
  const moveId = createHash('sha256').update(`${channel} ${sequence} ${enqueuedAt}`).digest('hex');
  return { body: message.body, tags: message.tags, metadata: message.metadata, moveId };
}

function lease(broker: Broker, channel: ChannelName, max: number): Promise<readonly Delivery[]> {
  const dispatchMode = { kind: 'lease', leaseMs: MOVE_LEASE_MS } as const;
  return broker.receive({
    channel,
    max,
    waitMs: 0,
    maxBytes: ANSWER_BYTES_MAX,
    dispatchMode,
    isIntermediary: true,
  });
}

async function release(broker: Broker, tokens: readonly Delivery[]): Promise<void> {
  if (tokens.length === 0) return;
  await broker.settle({ tokens, settlement: { kind: 'nack', to: 'origin', uncounted: true } });
}
