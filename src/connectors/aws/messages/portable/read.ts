import { readBodyObject } from '../../../../base/body-json.ts';
import {
  encodeKey,
  formatBytes,
  numberTypeOf,
  textAttributes,
  type Attribute,
} from '../../../kit/portable/message.ts';
import type { PortableReader } from '../../../kit/resources/route-endpoints.ts';
import { isTable } from '../../../../input/schemas/read.ts';
import { groupOfChannel } from '../../shared/names.ts';
import { sqsViewOf } from '../../sqs/messages/sqs-view.ts';
import { decodeAttributes, type MessageAttribute } from '../../wire/message-attributes.ts';
import { decodeOrigin } from '../../wire/origin.ts';
import { BOOLEAN_TYPE } from './input.ts';

/** Reads the message of a queue, or the raw copy of a topic's. */
export const readPortable: PortableReader = (message, { resource, channel }) => {
  const { origin, body } = message;
  const own = origin?.protocol === 'aws' ? decodeOrigin(origin.bytes) : undefined;
  const view = own === undefined ? sqsViewOf(message) : undefined;
  const attributes = own?.attributes === undefined ? view?.attributes?.() : decodeAttributes(own.attributes);
  return {
    body: view === undefined ? body : Buffer.from(view.body),
    key: encodeKey((own ?? view)?.groupId ?? groupOfChannel(resource.channel, channel)),
    attributes: attributes?.map(readAttribute) ?? [],
    properties: { subject: own?.subject, 'trace-context': (own ?? view)?.traceHeader },
    own: own && origin,
  };
};

/** An event's attributes are its source and type, and those that a message of another protocol has brought to the bus. */
export const readEvent: PortableReader = (message, place) => {
  const {
    source,
    'detail-type': type,
    attributes,
  } = readBodyObject(formatBytes(message.body), { depthMax: Infinity }) ?? {};
  const texts = (table: object): Attribute[] =>
    textAttributes(
      Object.entries(table).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
    );
  // The content type and encoding that a route has added describe the event's detail, and not the event.
  const brought = texts(isTable(attributes) ? attributes : {}).filter(
    ({ name }) => !name.startsWith('polymq-content-'),
  );
  const added = texts({ source, 'detail-type': type })
    .filter(({ name }) => !brought.some((one) => one.name === name))
    .map((one) => ({ ...one, isOptional: true }));
  return { ...readPortable(message, place), attributes: [...added, ...brought] };
};

function readAttribute({ name, dataType, value }: MessageAttribute): Attribute {
  if (typeof value !== 'string')
    return { name, value: Buffer.from(value).toString('base64'), type: 'binary' };
  if (dataType === BOOLEAN_TYPE && (value === 'true' || value === 'false'))
    return { name, value, type: 'boolean' };
  return { name, value, type: dataType.startsWith('Number') ? numberTypeOf(value) : undefined };
}
