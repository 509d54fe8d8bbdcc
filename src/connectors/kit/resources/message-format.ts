import type { Broker } from '../../../core/broker-api.ts';
import type { BrowsedMessage, Replacement } from '../../../core/browse-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { StoredMessage, Tags } from '../../../core/message.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';
import type { Resource } from './resources.ts';

/** A queue under its real name, with the resource that it belongs to, if any. */
export interface QueuePlace {
  /** Without access checks. It is only used to look up names and settings. */
  readonly broker: Broker;
  readonly channel: ChannelName;
  readonly resource: Resource | undefined;
}

export interface DeadLetterOrigin {
  /** The queue that a redrive returns the message to. */
  readonly source: ChannelName | undefined;
  readonly reason: string;
  /** Deliveries from the source. Undefined where the protocol does not record them. */
  readonly deliveryCount: number | undefined;
}

/** A stored message as the clients of its queue see it. */
export interface ShownMessage extends MessageContent {
  readonly messageId: string;
  /** Further fields, under the protocol's names. */
  readonly properties: Readonly<Record<string, string | undefined>>;
  /** What a text search reads of the properties: texts that the sender chose. Times and counts would match by accident. */
  readonly searchTexts?: readonly (string | undefined)[];
  /** The data type of each attribute, where the protocol names them. */
  readonly attributeTypes?: Tags;
  /** The attributes and properties as the protocol encodes them, where their texts do not say everything. */
  readonly encodedProperties?: Uint8Array | undefined;
  /** The message group or ordering key. */
  readonly groupId?: string | undefined;
  readonly routingKey?: string | undefined;
  readonly deadLetter: DeadLetterOrigin | undefined;
}

export interface MessageEdit {
  readonly body?: Uint8Array | undefined;
  /** Replaces all attributes. */
  readonly attributes?: Tags | undefined;
}

export interface Redrive {
  readonly shown: ShownMessage;
  readonly target: QueuePlace;
  readonly edit: MessageEdit | undefined;
  readonly newId: () => string;
}

/** How one protocol's queues show their messages to operators, and redrive them. It needs no running connector. */
export interface MessageFormat {
  /** The protocol's name, as in the `Origin` of its messages. */
  readonly protocol: string;
  show(message: BrowsedMessage, queue: QueuePlace): ShownMessage;
  /** The content of a message that leaves a queue of this protocol. Undefined: unchanged. Throws `invalid-argument` for a bad edit. */
  rewrite(message: BrowsedMessage, redrive: Redrive): Replacement | undefined;
  /** The priority that the sender gave a message of this protocol. The stored priority is 0 for both 0 and none. */
  priorityOf?(message: StoredMessage): number | undefined;
  /** The channel that a message with this group goes to in a queue of this protocol. Absent: the queue has no groups. */
  placeOf?(queue: QueuePlace, groupId: string): ChannelName;
  /** A sentence that says why no receiver of this queue gets a message without a group. Undefined if they do get it. */
  ungroupedProblem?(queue: QueuePlace): string | undefined;
}

/** The format of native queues, and of queues that no connector claims. */
export const PLAIN_FORMAT: MessageFormat = {
  protocol: 'native',
  show: (browsed, queue) => {
    const { id, body, tags, metadata, clientId, policy } = browsed.message;
    const properties = {
      clientId: clientId || undefined,
      metadata: metadata || undefined,
      expirationMs: browsed.expiresAt > 0 ? policy.expirationMs?.toString() : undefined,
      maxReceiveCount: policy.maxReceiveCount?.toString(),
      maxReceiveQueue: policy.maxReceiveQueue,
    };
    const deadLetter = deadLetterOf(browsed, queue, 'its maximum receive count');
    return { messageId: id, body, attributes: tags, properties, searchTexts: [metadata], deadLetter };
  },
  rewrite: editTags,
};

/** The origin of a message that the core dead-lettered straight to this queue. `limitTerm` names the delivery limit. */
export function deadLetterOf(
  { reRoutedFrom, attempt, receiveCount, message }: BrowsedMessage,
  { broker, channel }: QueuePlace,
  limitTerm: string,
): DeadLetterOrigin | undefined {
  if (reRoutedFrom === '') return undefined;
  const source = broker.baseOf(reRoutedFrom as ChannelName);
  const isHere = (name: ChannelName | undefined): boolean =>
    name !== undefined && broker.baseOf(name) === channel;
  const reason = `it reached ${limitTerm}`;
  const { maxReceiveQueue, maxReceiveCount } = message.policy;
  if (isHere(maxReceiveQueue)) return { source, reason, deliveryCount: maxReceiveCount };
  const target = broker.queueStats(source)?.settings.deadLetter?.target;
  // Any other message with a source was moved here by an operator or a client.
  if (target !== undefined && 'route' in target)
    return { source, reason: 'it was dead-lettered or moved', deliveryCount: undefined };
  if (attempt > receiveCount) return { source, reason, deliveryCount: attempt - receiveCount };
  return isHere(target?.channel)
    ? { source, reason: 'it was moved here', deliveryCount: undefined }
    : undefined;
}

/** The fields that every replacement keeps. */
export function keptFields({ message }: BrowsedMessage): Replacement {
  const { body, id, clientId, policy, priority } = message;
  // A stored priority of 0 may mean that the message has none.
  return { body, id, clientId, policy, priority: priority || undefined };
}

/** The attributes that an edit adds or changes, with their new text, and those that it removes, with undefined. */
export function changesOf(before: Tags, after: Tags = before): ReadonlyMap<string, string | undefined> {
  const names = [...new Set([...before.keys(), ...after.keys()])];
  return new Map(
    names.filter((name) => before.get(name) !== after.get(name)).map((name) => [name, after.get(name)]),
  );
}

export function withChanges(tags: Tags, changes: ReadonlyMap<string, string | undefined>): Tags {
  return new Map(
    [...new Map([...tags, ...changes])].filter((entry): entry is [string, string] => entry[1] !== undefined),
  );
}

/** The name that an attribute had before an edit. A new attribute with the text of a removed one was renamed, and keeps its type. */
export function formerName(name: string, before: Tags, after: Tags): string {
  if (before.has(name)) return name;
  const text = after.get(name);
  for (const [former, formerText] of before) if (formerText === text && !after.has(former)) return former;
  return name;
}

/**
 * Edits a message that the queue's protocol reads from its tags. The copy has no origin, which would describe the old content.
 * `changes` are those of the tags, where they differ from those of the attributes.
 */
export function editTags(
  browsed: BrowsedMessage,
  { shown, edit }: Redrive,
  changes = changesOf(shown.attributes, edit?.attributes),
): Replacement | undefined {
  if (edit === undefined) return undefined;
  const { body, tags, metadata } = browsed.message;
  return { ...keptFields(browsed), body: edit.body ?? body, metadata, tags: withChanges(tags, changes) };
}
