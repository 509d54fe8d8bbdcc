// The option `encode`. docs/routes.md describes the format, so that receivers can decode it too.
import * as v from 'valibot';
import { tryParseJson } from '../../base/json.js';
import { ADDED } from '../../connectors/kit/portable/additions.js';
import { NO_BODY, type Attribute, type PortableMessage } from '../../connectors/kit/portable/message.js';
import type { PortableWriter } from '../../connectors/kit/portable/writer.js';
import { attributeList } from './note.js';

/** Stands for an empty body. */
const EMPTY = '=';

const encodedShape = v.object({
  body: v.optional(v.literal('base64')),
  attributes: v.optional(attributeList),
});

type Content = Pick<PortableMessage, 'body' | 'attributes'>;

/** Puts a body that the target refuses into Base64, and the attributes that it refuses or has no room for into one attribute. */
export function encodeRefused(content: Content, writer: PortableWriter): Content {
  const { attributesMax = Infinity } = writer;
  const body = content.body ?? NO_BODY;
  const isBodyRefused = writer.takesBody?.(body) === false;
  const taken = content.attributes.filter((one) => writer.takesAttribute?.(one) !== false);
  if (!isBodyRefused && taken.length === content.attributes.length && taken.length <= attributesMax)
    return content;
  const kept = new Set(taken.slice(0, attributesMax - 1));
  const packed = content.attributes
    .filter((one) => !kept.has(one))
    .map(({ name, value, type }): Attribute => ({ name, value, type }));
  const json = JSON.stringify({
    body: isBodyRefused ? 'base64' : undefined,
    attributes: packed.length > 0 ? packed : undefined,
  });
  // Every target takes printable ASCII.
  const value = json.replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return {
    body: isBodyRefused ? Buffer.from(Buffer.from(body).toString('base64') || EMPTY) : content.body,
    attributes: [...kept, { name: ADDED.encoded, value }],
  };
}

/** The reverse of `encodeRefused`. Content that it did not make stays as it is. */
export function decodeRefused(content: Content): Content {
  const marker = content.attributes.find(({ name }) => name === ADDED.encoded);
  const read = marker && v.safeParse(encodedShape, tryParseJson(marker.value));
  if (read?.success !== true) return content;
  const attributes = [
    ...content.attributes.filter((one) => one !== marker),
    ...(read.output.attributes ?? []),
  ];
  if (read.output.body === undefined) return { body: content.body, attributes };
  const text = Buffer.from(content.body ?? NO_BODY).toString();
  const body = Buffer.from(text, 'base64');
  return (body.toString('base64') || EMPTY) === text ? { body, attributes } : content;
}
