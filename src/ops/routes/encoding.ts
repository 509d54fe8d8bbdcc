// The option `encode`. docs/reference/routes.md describes the format, so that receivers can decode it too.
import { crc32 } from 'node:zlib';
import * as v from 'valibot';
import { readBodyObject } from '../../base/body-json.ts';
import { bufferOf } from '../../base/bytes.ts';
import { ADDED } from '../../connectors/kit/portable/additions.ts';
import {
  attributeTags,
  NO_BODY,
  type Attribute,
  type PortableMessage,
} from '../../connectors/kit/portable/message.ts';
import type { PortableWriter } from '../../connectors/kit/portable/writer.ts';
import { attributeList } from './note.ts';

/** Stands for an empty body. */
const EMPTY = '=';
/** A text that is too long for one attribute is cut into parts of the size that Pub/Sub allows. */
const PART_CHARS = 1_024;

const encodedShape = v.object({
  body: v.optional(v.literal('base64')),
  // Of the original body. Earlier releases wrote none.
  crc32: v.optional(v.number()),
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
    crc32: isBodyRefused ? crc32(body) : undefined,
    attributes: packed.length > 0 ? packed : undefined,
  });
  // Every target takes printable ASCII.
  const value = json.replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return {
    body: isBodyRefused ? Buffer.from(Buffer.from(body).toString('base64') || EMPTY) : content.body,
    attributes: [...kept, ...partsOf(value, writer)],
  };
}

function partsOf(value: string, writer: PortableWriter): readonly Attribute[] {
  const whole = { name: ADDED.encoded, value };
  if (writer.takesAttribute?.(whole) !== false) return [whole];
  return Array.from({ length: Math.ceil(value.length / PART_CHARS) }, (_, i) => ({
    name: partName(i),
    value: value.slice(i * PART_CHARS, (i + 1) * PART_CHARS),
  }));
}

function partName(index: number): string {
  return index === 0 ? ADDED.encoded : `${ADDED.encoded}-${index + 1}`;
}

/** The reverse of `encodeRefused`. Content that it did not make stays as it is. Unless `isRouted`, a client may have copied the attribute from another message. */
export function decodeRefused(content: Content, isRouted: boolean): Content {
  const tags = attributeTags(content.attributes);
  if (!tags.has(ADDED.encoded)) return content;
  const parts = new Set<string>();
  while (tags.has(partName(parts.size))) parts.add(partName(parts.size));
  const read = v.safeParse(
    encodedShape,
    readBodyObject(Array.from(parts, (name) => tags.get(name)).join('')),
    { abortEarly: true },
  );
  if (!read.success) return content;
  const attributes = [
    ...content.attributes.filter(({ name }) => !parts.has(name)),
    ...(read.output.attributes ?? []).filter(({ name }) => isRouted || !tags.has(name)),
  ];
  if (read.output.body === undefined) return { body: content.body, attributes };
  const text = bufferOf(content.body ?? NO_BODY).toString('latin1');
  const body = Buffer.from(text, 'base64');
  if (read.output.crc32 !== undefined && read.output.crc32 !== crc32(body))
    return { body: content.body, attributes };
  return (body.toString('base64') || EMPTY) === text ? { body, attributes } : content;
}
