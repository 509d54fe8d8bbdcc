// What one route tells the next one about a message. It is stored as the message's note, so later releases must be able to read it.
import * as v from 'valibot';
import { tryParseJson } from '../../base/json.ts';
import { PROPERTY_NAMES, type PortableMessage } from '../../connectors/kit/portable/message.ts';

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

export const attributeList = v.array(
  v.object({
    name: v.string(),
    value: v.string(),
    type: v.optional(v.picklist(['integer', 'number', 'boolean', 'binary'])),
    isOptional: v.optional(v.boolean()),
  }),
);

const noteShape = v.object({
  hops: count,
  seen: v.optional(v.array(v.string())),
  // In Base64. Present if the message does not show its exact key.
  key: v.optional(v.string()),
  tombstone: v.optional(v.boolean()),
  time: v.optional(v.number()),
  partition: v.optional(v.tuple([count, count])),
  // The id that the message has is its sender's, and not one that a route has made.
  hasId: v.optional(v.boolean()),
  // The rest of a dead letter, so that it is whole when it is routed again.
  letter: v.optional(
    v.object({
      attributes: attributeList,
      properties: v.record(v.picklist(PROPERTY_NAMES), v.optional(v.string())),
      own: v.optional(v.tuple([v.string(), v.string()])),
    }),
  ),
});

export type Note = v.InferOutput<typeof noteShape>;

/** Undefined for a text that is no note of a route. */
export function readNote(text: string | undefined): Note | undefined {
  if (text === undefined) return undefined;
  const read = v.safeParse(noteShape, tryParseJson(text));
  return read.success ? read.output : undefined;
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

/** `message` is what the target gets. */
export function writeNote(
  { body, key, time, partition, attributes, properties, own }: PortableMessage,
  { hops, seen }: { readonly hops: number; readonly seen: readonly string[] },
  keeps: 'nothing' | 'key' | 'everything',
): string {
  return JSON.stringify({
    hops,
    seen: seen.length === 0 ? undefined : seen,
    key: keeps === 'nothing' ? undefined : key && base64(key),
    tombstone: body === null || undefined,
    time,
    partition,
    hasId: properties.id !== undefined || undefined,
    letter:
      keeps === 'everything'
        ? { attributes, properties, own: own && [own.protocol, base64(own.bytes)] }
        : undefined,
  } satisfies Record<keyof Note, unknown>);
}
