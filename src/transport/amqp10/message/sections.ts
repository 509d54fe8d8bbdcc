import { CODES, codeOf } from '../types/composite.ts';
import { Decoder } from '../types/decoder.ts';
import { decodeError } from '../types/errors.ts';

/** A batch has one data section for each of its messages. */
export const BODY_SECTIONS_MAX = 65_536;

export type BodyKind = 'data' | 'sequence' | 'value';

/** The encoded sections of a message, each with its descriptor. They are views of the message's bytes. */
export interface Sections {
  readonly header: Buffer | undefined;
  readonly deliveryAnnotations: Buffer | undefined;
  readonly messageAnnotations: Buffer | undefined;
  readonly properties: Buffer | undefined;
  readonly applicationProperties: Buffer | undefined;
  /** All body sections together. */
  readonly body: Buffer | undefined;
  readonly bodyKind: BodyKind | undefined;
  readonly footer: Buffer | undefined;
  /** The properties, application properties and body, which the standard forbids a broker to change. */
  readonly bare: Buffer;
}

type SectionName = Exclude<keyof Sections, 'bodyKind' | 'bare'>;

const LIST = [0x45, 0xc0, 0xd0];
/** Some clients write a null in place of an empty map. */
const MAP = [0xc1, 0xd1, 0x40];

/** By descriptor code, beginning with the header's. `formats` are the format codes that the section's value may have. */
const KINDS: readonly { name: SectionName; formats?: readonly number[]; bodyKind?: BodyKind }[] = [
  { name: 'header', formats: LIST },
  { name: 'deliveryAnnotations', formats: MAP },
  { name: 'messageAnnotations', formats: MAP },
  { name: 'properties', formats: LIST },
  { name: 'applicationProperties', formats: MAP },
  { name: 'body', formats: [0xa0, 0xb0, 0x40], bodyKind: 'data' },
  { name: 'body', formats: LIST, bodyKind: 'sequence' },
  { name: 'body', bodyKind: 'value' },
  { name: 'footer', formats: MAP },
];

/** Reads the descriptor that begins a section or a frame's body. Undefined: it is none of the standard's. */
export function readDescriptor(decoder: Decoder): number | undefined {
  if (decoder.byte() !== 0) return undefined;
  if (decoder.bytes[decoder.offset] !== 0x53) return codeOf(decoder.value());
  decoder.take(1);
  return decoder.byte();
}

/** Finds the sections of an encoded message. It checks their kinds and sizes, but neither decodes nor copies their contents. */
export function splitMessage(bytes: Buffer): Sections {
  const sections: { -readonly [Name in keyof Sections]: Sections[Name] } = {
    header: undefined,
    deliveryAnnotations: undefined,
    messageAnnotations: undefined,
    properties: undefined,
    applicationProperties: undefined,
    body: undefined,
    bodyKind: undefined,
    footer: undefined,
    bare: bytes,
  };
  const decoder = new Decoder(bytes);
  let bodyStart = 0;
  let bodyEnd = -1;
  let bodySections = 0;
  while (decoder.offset < bytes.length) {
    const start = decoder.offset;
    const kind = KINDS[(readDescriptor(decoder) ?? 0) - CODES.header];
    if (kind === undefined) throw decodeError(`The message has no known section at byte ${start}`);
    const { name, formats, bodyKind } = kind;
    if (formats?.includes(bytes[decoder.offset] ?? 0) === false)
      throw decodeError(`The message's section '${name}' holds a value of the wrong type`);
    decoder.skip();
    if (bodyKind === undefined) {
      if (sections[name] !== undefined) throw decodeError(`The message has the section '${name}' twice`);
      sections[name] = bytes.subarray(start, decoder.offset);
      continue;
    }
    if (bodySections++ === 0) bodyStart = start;
    else if (start !== bodyEnd || bodyKind !== sections.bodyKind || bodyKind === 'value')
      throw decodeError('A body must be one value, consecutive data sections or consecutive sequences');
    if (bodySections > BODY_SECTIONS_MAX)
      throw decodeError(`The message has more than ${BODY_SECTIONS_MAX} body sections`);
    sections.bodyKind = bodyKind;
    bodyEnd = decoder.offset;
  }
  if (bodySections > 0) sections.body = bytes.subarray(bodyStart, bodyEnd);
  sections.bare = joined(bytes, [sections.properties, sections.applicationProperties, sections.body]);
  return sections;
}

/** A view if the parts follow each other in `bytes`. They are copied only for a client that sends sections out of order. */
function joined(bytes: Buffer, parts: readonly (Buffer | undefined)[]): Buffer {
  let start = 0;
  let end = 0;
  for (const part of parts) {
    if (part === undefined) continue;
    const at = part.byteOffset - bytes.byteOffset;
    if (end === 0) start = at;
    else if (at !== end) return Buffer.concat(parts.filter((one) => one !== undefined));
    end = at + part.length;
  }
  return bytes.subarray(start, end);
}
