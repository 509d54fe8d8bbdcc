import { attributeTags, textAttributes } from '../../../connectors/kit/portable/message.ts';
import type { PublishCall } from '../../messages/publish.ts';
import { cannotPublish, type ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import type {
  AdminMessage,
  PublishRequest,
  PublishResult,
  Resource,
} from '../../../connectors/kit/resources/resources.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { BrokerError } from '../../../core/errors.ts';
import { NO_TAGS } from '../../../core/message.ts';
import { vanishedWarning, wouldVanish } from '../../messages/reach.ts';
import { outgoing, type NewMessage } from '../messages/message-json.ts';
import type { Json } from '../responses/json.ts';

/** The publishing client, and the resource manager that it publishes through. */
export interface Sender {
  readonly manager: ResourceManager;
  readonly client: Client;
  readonly senderId: string;
}

/** Runs a publish on the node that serves its resource. */
type Forward = (call: PublishCall) => Promise<unknown>;

/** Publishes the messages of a send request. Throws when none of them could be published. */
export async function sendToTopic(
  { manager, ...sender }: Sender,
  topic: Resource,
  messages: readonly NewMessage[],
  forward: Forward,
): Promise<Json<'SendResults'>> {
  const { takesDelay = false, publish } = manager.collection(topic.kind);
  const isElsewhere = publish === undefined && topic.isImplicit === true;
  if (!isElsewhere) manager.publisherOf(sender.client, topic);
  const converted = messages.map((message) => adminMessageOf(topic, message, takesDelay));
  const { ids, error, vanished } = isElsewhere
    ? await forwardEach(forward, topic, converted)
    : await publishAndWatch(manager, {
        ...sender,
        resource: topic,
        messages: converted,
      });
  if (error !== undefined && ids.length === 0) throw error;
  const results = messages.map((_, index) => {
    const id = ids[index];
    // A topic's messages have no sequence, but clients of the queue route expect the field.
    if (id !== undefined) return { id, sequence: 0 };
    const isCause = index === ids.length && error !== undefined;
    return { error: isCause ? error.message : 'Later messages were not published, to keep the order.' };
  });
  return {
    results,
    topic: { type: topic.type, name: topic.name },
    ...(vanished && { warnings: [vanishedWarning(topic)] }),
  };
}

async function forwardEach(
  forward: Forward,
  { kind, id }: Resource,
  messages: readonly AdminMessage[],
): Promise<PublishResult & { readonly vanished: boolean }> {
  const ids: string[] = [];
  let vanished = false;
  try {
    for (const { body, attributes, groupId, deduplicationId } of messages) {
      const message = {
        body: Buffer.from(body).toString('base64'),
        bodyEncoding: 'base64',
        attributes: Object.fromEntries(attributeTags(attributes)),
        groupId,
        deduplicationId,
        dryRun: false,
      } as const;
      const { messageId, warnings } = (await forward({
        do: 'publish',
        to: { kind, id },
        message,
      })) as Json<'PublishResult'>;
      ids.push(messageId);
      vanished ||= warnings !== undefined;
    }
  } catch (caught) {
    return { ids, error: BrokerError.from(caught), vanished };
  }
  return { ids, vanished };
}

/** `vanished`: a message was published but stored nowhere. */
async function publishAndWatch(
  manager: ResourceManager,
  request: PublishRequest,
): Promise<PublishResult & { readonly vanished: boolean }> {
  // A message in a group may be a duplicate of the one before it, which shows only once that one is published.
  const isOneByOne =
    !request.resource.usesLog && request.messages.some(({ groupId }) => groupId !== undefined);
  const ids: string[] = [];
  let vanished = false;
  for (const messages of isOneByOne ? request.messages.map((one) => [one]) : [request.messages]) {
    for (const message of messages) vanished ||= await wouldVanish(manager, request, message);
    const result = await manager.publish({ ...request, messages });
    ids.push(...result.ids);
    if (result.error !== undefined) return { ids, error: result.error, vanished };
  }
  return { ids, vanished };
}

/** Whether a message has an option that only topics take. */
export function isForTopic({ groupId, deduplicationId }: NewMessage): boolean {
  return (groupId ?? deduplicationId) !== undefined;
}

/** Throws when a message for a queue, a log or a live channel has an option that only topics take. */
export function rejectTopicOptions(channel: string, messages: readonly NewMessage[]): void {
  if (!messages.some(isForTopic)) return;
  throw new BrokerError(
    'invalid-argument',
    `A message group (--group) or deduplication id (--dedup-id) can be set only when publishing to a topic, and '${channel}' is not a topic.`,
  );
}

function adminMessageOf(topic: Resource, message: NewMessage, takesDelay: boolean): AdminMessage {
  const { delayMs = 0, expirationMs, groupId, deduplicationId } = message;
  const refusesDelay = delayMs > 0 && !takesDelay;
  if (refusesDelay || expirationMs !== undefined) {
    const option = refusesDelay ? 'A delay (--delay)' : 'An expiration (--expire)';
    throw cannotPublish(topic, new BrokerError('invalid-argument', `${option} applies only to queues.`));
  }
  const { body, tags = NO_TAGS, metadata } = outgoing(topic.channel, '', message);
  const portable = { body, key: undefined, attributes: textAttributes(tags), properties: { metadata } };
  return { ...portable, groupId, deduplicationId, ...(delayMs > 0 && { delayMs }) };
}
