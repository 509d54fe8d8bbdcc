// Fits a message to a target. What the target has no field for becomes an attribute, or is left out if there is no room for that.
import { ADDED, Additions } from '../../connectors/kit/portable/additions.ts';
import {
  PROPERTY_NAMES,
  type Attribute,
  type PortableMessage,
  type PropertyName,
} from '../../connectors/kit/portable/message.ts';
import type { PortableWriter } from '../../connectors/kit/portable/writer.ts';
import type { RouteDefinition } from './definition.ts';
import { encodeRefused } from './encoding.ts';
import type { Taken } from './endpoints.ts';
import { replaceKey } from './key-template.ts';
import { writeNote } from './note.ts';

export interface Fitting {
  readonly definition: RouteDefinition & { readonly name: string };
  readonly writer: PortableWriter;
  readonly showsHops: boolean;
}

export interface Fitted {
  readonly message: PortableMessage;
  readonly note: string;
  /** What its receivers will not see. */
  readonly omitted: readonly string[];
}

/** With `isBare`, nothing is added that the message can do without, for a second attempt with one that was too large. */
export function fit({ definition, writer, showsHops }: Fitting, taken: Taken, isBare: boolean): Fitted {
  const { message: given, seen } = taken;
  const hops = taken.hops + 1;
  const own = given.own?.protocol === writer.protocol ? given.own : undefined;
  const required = given.attributes.filter(({ isOptional }) => isOptional !== true);
  const attributes = own ? required : crossing(required, definition.keepTypes === true);
  const encodes = definition.encode === true;
  const { attributesMax = Infinity } = writer;
  // Once the sender's attributes exceed the limit, further ones cost no receiver.
  const max = encodes || attributes.length > attributesMax ? Infinity : attributesMax;
  const rules = encodes ? { ...writer, takesAttribute: () => true } : writer;
  const additions = new Additions(rules, attributes, isBare ? 0 : max);
  const { omitted } = additions;
  if (attributes.length < required.length) omitted.push('repeated attributes');
  const key =
    (definition.key ? replaceKey(definition.key, given.key) : given.key) ??
    (writer.needsKey === true ? Buffer.from(definition.name) : undefined);
  const showsKey = key === undefined || additions.addKey(key);
  // The note has the hops, so they are no reason to encode.
  if (showsHops && additions.attributes.length !== attributesMax) additions.add(ADDED.hops, String(hops));
  let recordType: string | undefined;
  for (const { name, value, isOptional } of given.attributes) {
    if (isOptional !== true) continue;
    if (name === ADDED.recordType) recordType = value;
    else if (!additions.add(name, value)) omitted.push(name);
  }
  const properties: Partial<Record<PropertyName, string>> = {};
  // A new key chooses the partition again, as it does for a topic with another number of partitions.
  const partition = definition.key && given.partition ? ([0, 0] as const) : given.partition;
  const message = {
    body: given.body,
    key,
    attributes: additions.attributes,
    properties,
    time: given.time,
    partition,
    own,
  };
  for (const name of Object.values(given.properties).some(Boolean) ? PROPERTY_NAMES : []) {
    const value = given.properties[name];
    if (!value) continue;
    if ((!isBare || own) && writer.holds?.(name, value, message) === true) properties[name] = value;
    else additions.addProperty(name, value);
  }
  // It comes last, so that decoding displaces nothing.
  if (recordType !== undefined && !additions.add(ADDED.recordType, recordType))
    omitted.push(ADDED.recordType);
  const note = writeNote(message, { hops, seen }, showsKey ? 'nothing' : 'key');
  return { message: encodes ? { ...message, ...encodeRefused(message, writer) } : message, omitted, note };
}

/** In another protocol, the last value of a name counts. */
function crossing(attributes: readonly Attribute[], keepsTypes: boolean): readonly Attribute[] {
  if (attributes.length === 0) return attributes;
  const byName = new Map<string, Attribute>();
  for (const { name, value, type } of attributes)
    byName.set(name, { name, value, type: keepsTypes ? type : undefined });
  return [...byName.values()];
}
