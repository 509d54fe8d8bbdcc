import { hash } from 'node:crypto';
import { hashKey, type TargetRules, type WriterRequest } from '../../connectors/kit/portable/writer.ts';
import { ADDED, ADDED_PREFIX, Additions } from '../../connectors/kit/portable/additions.ts';
import {
  attributeTags,
  formatBytes,
  PROPERTY_NAMES,
  textAttributes,
  type PortableMessage,
  type PropertyName,
} from '../../connectors/kit/portable/message.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { AdminMessage, Resource } from '../../connectors/kit/resources/resources.ts';
import type { StoredMessage, Tags } from '../../core/message.ts';
import type { Delivery } from '../../core/queue-types.ts';

/** In the topic's own fields, these could get the message dropped as a duplicate or as expired. */
const ATTRIBUTE_ONLY: ReadonlySet<PropertyName> = new Set(['id', 'expiry']);

export interface MovedMessage extends AdminMessage {
  /** What its receivers will not see. */
  readonly omitted: readonly string[];
}

/** With `isBare`, no attribute or property is added, for a second attempt with a message that the topic has refused. */
export type MoveConverter = (
  delivery: Pick<Delivery, 'message' | 'channel' | 'sequence' | 'enqueuedAt'>,
  isBare: boolean,
) => MovedMessage;

/** Converts the messages of a queue for a topic. They keep their tags, and gain the key and the properties that the queue's clients see. */
export async function moveConverter(
  manager: ResourceManager,
  source: Resource | undefined,
  request: WriterRequest,
): Promise<MoveConverter> {
  const { kind } = request.resource;
  const read = source && (await manager.collection(source.kind).routeEndpoint?.reader?.());
  const target: TargetRules =
    (read &&
      (await manager
        .collection(kind)
        .routeEndpoint?.writer?.(request)
        .catch((caught: unknown) => {
          throw manager.brokerErrorOf(kind, caught);
        }))) ??
    {};
  return ({ message, channel, sequence, enqueuedAt: storedAt }, isBare) => {
    const { body, tags, metadata } = message;
    const moveId = hash('sha256', `${channel} ${sequence} ${storedAt}`);
    const plain = {
      body,
      key: undefined,
      attributes: textAttributes(tags),
      properties: { metadata },
      moveId,
      omitted: [],
    };
    const shown = source && read?.(message, { resource: source, channel, storedAt });
    return shown === undefined ? plain : { ...plain, ...fit(message, shown, target, isBare) };
  };
}

function fit(
  stored: StoredMessage,
  shown: PortableMessage,
  target: TargetRules,
  isBare: boolean,
): Omit<MovedMessage, 'body'> {
  const { metadata, origin } = stored;
  const tags = stored.note === undefined ? withoutCopiedTags(stored.tags, shown) : stored.tags;
  const { key } = shown;
  const own = origin?.protocol === target.protocol ? origin : undefined;
  // Tags that are no attributes, such as `amqp.content-type`, already show a part of the message.
  const attributes = attributeTags(shown.attributes);
  const additions = new Additions(
    target,
    // An empty one, such as the name of AMQP's default exchange, says nothing, and SNS would refuse the message for it.
    textAttributes(tags).filter(
      (one) => one.value !== '' || attributes.has(one.name) || target.takesAttribute?.(one) !== false,
    ),
    isBare ? 0 : (target.attributesMax ?? Infinity),
  );
  const inTags = new Set([...tags].filter(([name]) => !attributes.has(name)).map(([, value]) => value));
  if (key !== undefined && !inTags.has(formatBytes(key)) && !tags.has(ADDED.key)) additions.addKey(key);
  const properties: Partial<Record<PropertyName, string>> = { metadata };
  for (const name of PROPERTY_NAMES) {
    const value = shown.properties[name];
    // A native message has no id in the queue's protocol.
    if (!value || name === 'metadata' || (name === 'id' && origin === undefined)) continue;
    const isHeld =
      (!isBare || own) && !ATTRIBUTE_ONLY.has(name) && target.holds?.(name, value, { ...shown, own });
    if (isHeld === true) properties[name] = value;
    else if (!inTags.has(value) && !tags.has(ADDED_PREFIX + name)) additions.addProperty(name, value);
  }
  return { key, attributes: additions.attributes, properties, own, omitted: additions.omitted };
}

/** A client may have copied what a route added to another message. That must not stand for this one's own key or properties. */
function withoutCopiedTags(tags: Tags, { key, properties }: PortableMessage): Tags {
  const own = PROPERTY_NAMES.filter((name) => properties[name]).map((name) => ADDED_PREFIX + name);
  if (key !== undefined && formatBytes(key) !== hashKey(tags.get(ADDED.key) ?? ''))
    own.push(ADDED.key, ADDED.binaryKey);
  return new Map([...tags].filter(([name]) => !own.includes(name)));
}
