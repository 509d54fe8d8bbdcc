/*
 * A protocol whose topics need no creating claims every name under its prefix, and programs that are older than that protocol use such
 * names for queues and logs. So a plain send goes to the topic only while a subscriber would get it, and is stored otherwise.
 */
import { labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Resources } from '../api/resources/resources.ts';
import type { Json } from '../api/responses/json.ts';

/** Makes a dry run of an empty message. */
export type Probe = (topic: Resource) => Promise<Json<'Destinations'>>;

interface SendTarget {
  /** The topic to publish to. Undefined: the send is stored in the queue or log of its name. */
  readonly topic?: Resource | undefined;
  /** The implicit topic that was passed over. */
  readonly unheard?: Resource;
}

export async function sendTargetOf(
  resources: Resources,
  channel: ChannelName,
  probe: Probe,
): Promise<SendTarget> {
  const topic = resources.implicitTopicOf(channel);
  if (topic === undefined) return { topic: resources.topicOf(channel) };
  try {
    const { destinations } = await probe(topic);
    if (destinations.some(({ delivered }) => delivered)) return { topic };
  } catch (error) {
    // The name is no valid topic, its connector is off, or the client may not publish there. Storing makes its own checks.
    if (BrokerError.from(error).kind === 'internal') throw error;
  }
  return { unheard: topic };
}

/** Unlike any other native queue, this one does not hide its topic from later sends. */
export async function createStandIn({ broker }: Client, { channel, kind, id }: Resource): Promise<void> {
  if (broker.queueStats(channel) === undefined)
    await broker.change([
      { do: 'create-queue', channel, settings: { standsInFor: { kind, id } }, ifMissing: true },
    ]);
}

export function unheardWarning(topic: Resource, kind: 'queue' | 'log'): string {
  return `No subscriber of ${labelOf(topic)} would get the messages, so they were stored in the plain ${kind} '${topic.channel}'.`;
}
