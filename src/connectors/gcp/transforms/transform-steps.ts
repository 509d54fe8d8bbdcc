import { invalidArgument } from '../errors.ts';
import type { DeliveryStep, PublishStep } from '../extensions.ts';
import { attributeView } from '../wire/attribute-view.ts';
import { decodeMessageFields, encodeMessageFields } from '../wire/message-fields.ts';
import type { AttributeView, PublishedMessage } from '../wire/publish.ts';
import type { MessageTransform } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { transformSteps, type TransformedParts } from './message-transformer.ts';
import type { Sandbox } from './sandbox.ts';
import { transformsOff } from './transforms-off.ts';

/**
 * Transforms the messages of a Publish. One failure refuses the whole request. A filtered message
 * is dropped, but still gets an id.
 */
export function transformPublished(sandbox: Sandbox, bytesMax: number): PublishStep {
  return async ({ id, resource }, messages) => {
    const transforms = resource.messageTransforms;
    if (transforms.every(({ disabled }) => disabled)) return messages;
    if (!sandbox.enabled) throw transformsOff(`Cannot publish to topic '${id}'`);
    const transformed: (PublishedMessage | undefined)[] = [];
    let bytes = 0;
    for (const message of messages) {
      const result = message === undefined ? undefined : await published(sandbox, transforms, message);
      bytes += result?.data.length ?? 0;
      if (bytes > bytesMax) {
        throw invalidArgument(
          `The transformed messages have ${bytes} bytes, more than ${bytesMax}. See CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES.`,
        );
      }
      transformed.push(result);
    }
    return transformed;
  };
}

async function published(
  sandbox: Sandbox,
  transforms: readonly MessageTransform[],
  message: PublishedMessage,
): Promise<PublishedMessage | undefined> {
  const { data, attributes, orderingKey } = message;
  const last = (
    await transformSteps(sandbox, transforms, {
      message: { data, attributes: attributeMap(attributes) },
      metadata: { orderingKey: decodeUtf8(orderingKey) },
    })
  ).at(-1);
  switch (last?.kind) {
    case 'message':
      return { ...message, data: last.message.data, attributes: attributeViews(last.message) };
    case 'filtered':
      return undefined;
    case 'failed':
      throw invalidArgument(`Failed to transform a message: ${last.reason}.`);
    case undefined:
      return message;
  }
}

/**
 * Transforms a message for delivery. A filtered message is acknowledged, and one that fails is
 * requeued.
 */
export function transformDelivered(sandbox: Sandbox): DeliveryStep {
  return async ({ resource }, message) => {
    const fields = decodeMessageFields(message.fields);
    const { attributes, messageId, publishTime, orderingKey } = fields;
    const outcomes = await transformSteps(sandbox, resource.messageTransforms, {
      message: { data: message.data, attributes },
      metadata: { messageId, publishTime, orderingKey },
    });
    const last = outcomes.at(-1);
    switch (last?.kind) {
      case 'message': {
        const { data, attributes: changed } = last.message;
        return { data, fields: encodeMessageFields({ ...fields, attributes: changed }) };
      }
      case 'filtered':
        return 'drop';
      case 'failed':
        return 'refuse';
      case undefined:
        return message;
    }
  };
}

function attributeMap(attributes: readonly AttributeView[]): ReadonlyMap<string, string> {
  return new Map(attributes.map(({ key, value }) => [decodeUtf8(key), decodeUtf8(value)]));
}

function attributeViews({ attributes }: TransformedParts): readonly AttributeView[] {
  return [...attributes].map(([key, value]) => attributeView(key, value));
}

function decodeUtf8(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString();
}
