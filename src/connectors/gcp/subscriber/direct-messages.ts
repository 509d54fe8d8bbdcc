import type { MessageRef } from '../../../core/browse-types.ts';
import { groupChannelOf } from '../../../core/group-names.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { precondition } from '../errors.ts';
import { compileFilter } from '../messages/filter.ts';
import { deliveredFields, GCP_PROTOCOL } from '../messages/message-mapping.ts';
import type { SubscriptionInfo } from '../registry/records.ts';
import { orderingKeySuffix, subscriptionChannel, topicChannel } from '../names/resource-names.ts';
import { decodeMessageFields } from '../wire/message-fields.ts';
import type { ReplayGrant } from '../../../core/access/grants.ts';

/*
 * A direct message has entered a subscription without its topic: it was redriven, or another protocol sent it to the subscription's
 * queue. The topic's log cannot restore it, so a snapshot holds a copy.
 */

/** Limits on the direct messages of one snapshot, which the registry keeps in memory. */
const MESSAGES_MAX = 10_000;
const BYTES_MAX = 16 * 1024 * 1024;
/** Most messages and bytes in one read. */
const PAGE_MESSAGES = 1_000;
const PAGE_BYTES = 4 * 1024 * 1024;

interface DirectMessage {
  /** Its id, attributes, ordering key and publish time, as subscribers get them. */
  readonly fields: Uint8Array;
  readonly body: Uint8Array;
}

/** Encodes a subscription's direct messages as ASCII text, which is empty if there are none. Throws `precondition` above the limits. */
export async function saveDirectMessages(
  broker: ReplayGrant,
  info: SubscriptionInfo,
  refs: readonly MessageRef[],
): Promise<string> {
  if (refs.length > MESSAGES_MAX) throw tooMuch(`${MESSAGES_MAX} messages`);
  const texts: string[] = [];
  let bytes = 0;
  for await (const { fields, body } of read(broker, info, refs)) {
    bytes += fields.length + body.length;
    if (bytes > BYTES_MAX) throw tooMuch(`${BYTES_MAX} bytes of messages`);
    texts.push([fields, body].map((part) => Buffer.from(part).toString('base64')).join(':'));
  }
  return texts.join(' ');
}

/** Enqueues the saved messages that pass the subscription's filter, unless it still holds them. */
export async function restoreDirectMessages(
  broker: ReplayGrant,
  info: SubscriptionInfo,
  saved: string,
): Promise<void> {
  const { filter, enableMessageOrdering } = info.resource;
  const queue = subscriptionChannel(info.id);
  const held = await heldById(broker, info);
  const matches = compileFilter(filter);
  const messages = saved.split(' ').flatMap((text): OutgoingMessage[] => {
    const [bytes, body] = text.split(':').map((part) => Buffer.from(part, 'base64')) as [Buffer, Buffer];
    const { messageId: id, attributes, orderingKey } = decodeMessageFields(bytes);
    const count = held.get(id) ?? 0;
    held.set(id, count - 1);
    if (count > 0 || !matches(attributes)) return [];
    const isOrdered = enableMessageOrdering && orderingKey !== '';
    const channel = isOrdered ? groupChannelOf(broker, queue, queue + orderingKeySuffix(orderingKey)) : queue;
    return [{ channel, id, body, origin: { protocol: GCP_PROTOCOL, bytes } }];
  });
  if (messages.length === 0) return;
  for (const outcome of await broker.send(messages, { form: 'send', allOrNothing: true }))
    if (!outcome.ok) throw outcome.error;
}

/** How many direct messages the subscription holds with each message id. */
async function heldById(broker: ReplayGrant, info: SubscriptionInfo): Promise<Map<string, number>> {
  const { others = [] } = await broker.copiesLeft(
    subscriptionChannel(info.id),
    topicChannel(info.record.topicId),
  );
  const counts = new Map<string, number>();
  for await (const { fields } of read(broker, info, others)) {
    const { messageId } = decodeMessageFields(fields);
    counts.set(messageId, (counts.get(messageId) ?? 0) + 1);
  }
  return counts;
}

/** `refs` are in sequence order. Messages that have been acknowledged meanwhile are left out. */
async function* read(
  broker: ReplayGrant,
  { id }: SubscriptionInfo,
  refs: readonly MessageRef[],
): AsyncGenerator<DirectMessage> {
  const channel = subscriptionChannel(id);
  for (let from = 0; from < refs.length;) {
    const page = refs.slice(from, from + PAGE_MESSAGES);
    const request = { channel, select: { refs: page }, max: PAGE_MESSAGES, maxBytes: PAGE_BYTES };
    const { messages, last = Infinity } = await broker.browse(request);
    for (const one of messages) yield { fields: deliveredFields(id, one), body: one.message.body };
    from += page.filter(({ sequence }) => sequence <= last).length;
  }
}

function tooMuch(limit: string): Error {
  return precondition(
    `The subscription holds more than ${limit} that did not come through its topic, such as redriven ones, and a snapshot cannot keep more. Acknowledge some of them first.`,
  );
}
