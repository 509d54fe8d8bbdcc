import { isUtf8 } from 'node:buffer';
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import { FieldDescriptorProto_Label } from '@bufbuild/protobuf/wkt';
import type { StepBudget } from '../../../base/step-budget.ts';
import { SCHEMA_LIMITS } from './limits.ts';
import type { MessageData } from './message-data.ts';
import { SchemaError } from './schema-error.ts';

const VARINT_BYTES_MAX = 10;
/** Steps to check that a string with non-ASCII bytes is UTF-8, and to track the required fields of one message. */
const UTF8_STEPS = 10;
const REQUIRED_STEPS = 10;

const WIRE_TYPES: Readonly<Partial<Record<ScalarType, WireType>>> = {
  [ScalarType.DOUBLE]: WireType.Bit64,
  [ScalarType.FIXED64]: WireType.Bit64,
  [ScalarType.SFIXED64]: WireType.Bit64,
  [ScalarType.FLOAT]: WireType.Bit32,
  [ScalarType.FIXED32]: WireType.Bit32,
  [ScalarType.SFIXED32]: WireType.Bit32,
  [ScalarType.STRING]: WireType.LengthDelimited,
  [ScalarType.BYTES]: WireType.LengthDelimited,
};

const WIRE_TYPE_BY_NUMBER = [
  WireType.Varint,
  WireType.Bit64,
  WireType.LengthDelimited,
  WireType.StartGroup,
  WireType.EndGroup,
  WireType.Bit32,
];

function wireTypeOf(tag: number): WireType {
  const wireType = WIRE_TYPE_BY_NUMBER[tag & 7];
  if (wireType === undefined) throw new SchemaError('the data has an invalid wire type');
  return wireType;
}

interface FieldLayout {
  readonly wireType: WireType;
  readonly isUtf8: boolean;
  readonly isList: boolean;
  /** Set for messages, groups and map entries. A function, because messages can be recursive. */
  readonly inner: (() => Layout) | undefined;
}

interface Layout {
  readonly fields: ReadonlyMap<number, FieldLayout>;
  readonly required: readonly DescField[];
}

/** The fields seen in a message. Several occurrences of a singular message field are merged, so they share one of these. */
interface Presence {
  readonly layout: Layout;
  readonly fields: Map<number, Presence | undefined>;
}

function checkRequired({ layout, fields }: Presence): void {
  const missing = layout.required.find(({ number }) => !fields.has(number));
  if (missing !== undefined) throw new SchemaError(`required field '${missing.name}' is not set`);
  for (const inner of fields.values()) if (inner !== undefined) checkRequired(inner);
}

const UNKNOWN_GROUP: Layout = { fields: new Map(), required: [] };
const layouts = new WeakMap<DescMessage, Layout>();

export function isRequired(field: DescField): boolean {
  return field.proto.label === FieldDescriptorProto_Label.REQUIRED;
}

function layoutOf(message: DescMessage): Layout {
  let layout = layouts.get(message);
  if (layout === undefined) {
    const fields = new Map(message.fields.map((field) => [field.number, fieldLayout(field)]));
    layouts.set(message, (layout = { fields, required: message.fields.filter(isRequired) }));
  }
  return layout;
}

function fieldLayout(field: DescField): FieldLayout {
  const value = (scalar: ScalarType | undefined, message?: DescMessage): FieldLayout => ({
    wireType:
      WIRE_TYPES[message === undefined ? (scalar ?? ScalarType.INT32) : ScalarType.BYTES] ?? WireType.Varint,
    isUtf8: scalar === ScalarType.STRING && field.utf8Validation,
    isList: field.fieldKind === 'list',
    inner: message === undefined ? undefined : () => layoutOf(message),
  });
  const own = value(field.scalar, field.message);
  if (field.fieldKind !== 'map') {
    return 'delimitedEncoding' in field && field.delimitedEncoding
      ? { ...own, wireType: WireType.StartGroup }
      : own;
  }
  const entry = {
    fields: new Map<number, FieldLayout>().set(1, value(field.mapKey)).set(2, own),
    required: [],
  };
  return { ...value(ScalarType.BYTES), isList: true, inner: () => entry };
}

/**
 * Checks a message in the binary encoding without building it; throws `SchemaError`. Building it would cost as much as its
 * type has fields, even for two bytes of data.
 */
export function checkProtobufBinary(
  message: DescMessage,
  data: MessageData,
  mayRequireFields: boolean,
): void {
  new Walk(data, mayRequireFields).message(layoutOf(message), data.bytes.length, 0);
}

class Walk {
  readonly #bytes: Uint8Array;
  readonly #budget: StepBudget;
  readonly #mayRequireFields: boolean;
  #at = 0;
  #depth = 0;

  constructor({ bytes, budget }: MessageData, mayRequireFields: boolean) {
    this.#mayRequireFields = mayRequireFields;
    this.#bytes = bytes;
    this.#budget = budget;
  }

  /** Reads fields up to `end`, or up to the end tag of the group with the number `group` if that is not 0. */
  message(layout: Layout, end: number, group: number, merged?: Presence): void {
    if (++this.#depth > 2 * SCHEMA_LIMITS.depthMax) {
      throw new SchemaError(`the data is nested deeper than ${2 * SCHEMA_LIMITS.depthMax} levels`);
    }
    const presence = merged ?? this.#newPresence(layout);
    while (group !== 0 || this.#at < end) {
      const tag = this.#varint(end);
      const number = tag >>> 3;
      if (number === 0 || tag >= 2 ** 32) throw new SchemaError('the data has an invalid field number');
      const wireType = wireTypeOf(tag);
      if (wireType === WireType.EndGroup && number === group) break;
      const field = layout.fields.get(number);
      if (field !== undefined && presence?.fields.has(number) === false) {
        presence.fields.set(number, field.isList ? undefined : this.#newPresence(field.inner?.()));
      }
      this.#field(field, tag, end, presence?.fields.get(number));
    }
    this.#depth--;
    if (merged === undefined && presence !== undefined) checkRequired(presence);
  }

  #newPresence(layout: Layout | undefined): Presence | undefined {
    if (!this.#mayRequireFields || layout === undefined) return undefined;
    this.#budget.spend(REQUIRED_STEPS);
    return { layout, fields: new Map() };
  }

  #field(field: FieldLayout | undefined, tag: number, end: number, merged: Presence | undefined): void {
    const number = tag >>> 3;
    const wireType = wireTypeOf(tag);
    const isPacked = field?.isList === true && field.inner === undefined && field.wireType !== wireType;
    if (field !== undefined && wireType !== (isPacked ? WireType.LengthDelimited : field.wireType)) {
      throw new SchemaError(`field ${number} has the wrong wire type`);
    }
    if (wireType === WireType.StartGroup)
      this.message(field?.inner?.() ?? UNKNOWN_GROUP, end, number, merged);
    else if (wireType === WireType.LengthDelimited)
      this.#delimited(field, this.#after(this.#varint(end), end), merged);
    else this.#number(wireType, end);
  }

  #delimited(field: FieldLayout | undefined, end: number, merged: Presence | undefined): void {
    if (field?.inner !== undefined) this.message(field.inner(), end, 0, merged);
    else if (field?.isUtf8 === true) this.#text(end);
    else if (field !== undefined && field.wireType !== WireType.LengthDelimited) {
      while (this.#at < end) this.#number(field.wireType, end);
    }
    this.#at = end;
  }

  #text(end: number): void {
    this.#budget.spend((end - this.#at) >> 3);
    while (this.#at < end && (this.#bytes[this.#at] as number) < 0x80) this.#at++;
    if (this.#at === end) return;
    this.#budget.spend(UTF8_STEPS);
    if (!isUtf8(this.#bytes.subarray(this.#at, end))) throw new SchemaError('a string is not valid UTF-8');
  }

  #number(wireType: WireType, end: number): void {
    this.#budget.spend(1);
    if (wireType === WireType.Varint) this.#varint(end);
    else if (wireType === WireType.Bit32) this.#at = this.#after(4, end);
    else if (wireType === WireType.Bit64) this.#at = this.#after(8, end);
    else throw new SchemaError('the data has an invalid wire type');
  }

  #after(length: number, end: number): number {
    if (length > end - this.#at) throw new SchemaError('the data is truncated');
    return this.#at + length;
  }

  #varint(end: number): number {
    this.#budget.spend(1);
    let value = 0;
    for (let i = 0, scale = 1; i < VARINT_BYTES_MAX; i++, scale *= 128) {
      if (this.#at >= end) throw new SchemaError('the data is truncated');
      const byte = this.#bytes[this.#at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new SchemaError('the data has a number of more than 64 bits');
  }
}
