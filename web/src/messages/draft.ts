import type { KindPresentation, Message, Pairs, Resource, SendOption } from '../api/types.ts';
import { editableLines, escaped, hasUnsafe, unescaped, type EditableText } from '../lib/editable-text.ts';
import { presentationOf } from '../lib/protocols.ts';

export type SendTarget = Pick<Resource, 'kind' | 'id' | 'name'>;

/** A text area with more than this makes the page unresponsive. It is the size of the largest SQS message. */
export const EDITED_BYTES_MAX = 1024 * 1024;

export interface AttributeRow {
  readonly name: string;
  readonly value: string;
  /** Absent: the protocol's default. */
  readonly type?: string | undefined;
}

/** A body that is sent as it is, and not shown in the text area. */
export interface Attachment extends Pick<Message, 'body' | 'bodyEncoding' | 'bytes'> {
  readonly name: string;
}

/** A whole message or record, of which the form can send a copy. */
export type Original = Pick<
  Message,
  | 'body'
  | 'bodyEncoding'
  | 'bytes'
  | 'attributes'
  | 'attributeTypes'
  | 'properties'
  | 'groupId'
  | 'routingKey'
  | 'protocol'
  | 'encodedProperties'
>;

/** What the send form holds. */
export interface Draft {
  readonly text: string;
  /** How `text` stands for a body that a text area would change. */
  readonly editable?: EditableText;
  readonly attachment?: Attachment | undefined;
  readonly attributes: readonly AttributeRow[];
  /** The attributes have control characters, which a text field would drop, so they are shown with escapes. */
  readonly hasEscapes?: boolean;
  /** By the `field` of a send option. */
  readonly options: Pairs;
  readonly properties: Pairs;
  /** The subjects with which the body and the key are encoded. */
  readonly schemas?: Readonly<Partial<Record<'subject' | 'version' | 'message' | 'keySubject', string>>>;
  /** The message that this one is a copy of. */
  readonly original?: Original;
}

export const EMPTY_DRAFT: Draft = { text: '', attributes: [], options: {}, properties: {} };

/** The optional fields that a resource takes. */
export function optionsOf({ kind, name }: SendTarget): readonly SendOption[] {
  return (presentationOf(kind)?.sendOptions ?? []).filter(
    ({ withSuffix = '', withoutSuffix }) =>
      name.endsWith(withSuffix) && (withoutSuffix === undefined || !name.endsWith(withoutSuffix)),
  );
}

export function propertiesOf({ kind }: SendTarget): NonNullable<KindPresentation['sendProperties']> {
  return presentationOf(kind)?.sendProperties ?? [];
}

/** The draft of a copy of a whole message. */
export function copyOf(original: Original, target: SendTarget): Draft {
  const {
    body,
    bodyEncoding,
    bytes,
    attributes,
    attributeTypes = {},
    properties,
    groupId,
    routingKey,
  } = original;
  const editable = bodyEncoding === 'text' && bytes <= EDITED_BYTES_MAX ? editableLines(body) : undefined;
  const own: Readonly<Record<string, string | undefined>> = { groupId, routingKey };
  const types = new Map(Object.entries(attributeTypes));
  const rows = Object.entries(attributes).map(([name, value]) => ({ name, value, type: types.get(name) }));
  const hasEscapes = rows.some(({ name, value }) => hasUnsafe(name + value));
  return {
    ...(editable === undefined
      ? { text: '', attachment: { name: 'The original body', body, bodyEncoding, bytes } }
      : { text: editable.shown, editable }),
    attributes: hasEscapes ? converted(rows, escaped) : rows,
    hasEscapes,
    options: Object.fromEntries(optionsOf(target).map(({ field }) => [field, own[field] ?? ''])),
    properties: Object.fromEntries(propertiesOf(target).map(({ name }) => [name, properties[name] ?? ''])),
    original,
  };
}

/** The body of the publish request. Throws for input that cannot be sent. */
export function requestOf(draft: Draft): object {
  const { text, editable, attachment, original } = draft;
  const rows = checkedRows(draft);
  const types = rows.flatMap(({ name, type }) => (type === undefined ? [] : [[name, type] as const]));
  const { delayMs: delay, ...options } = filled(draft.options);
  // An empty property of the original is not the same as none.
  const properties = Object.entries(draft.properties).filter(
    ([name, value]) => value !== '' || original?.properties[name] === '',
  );
  // The user types the delay in seconds.
  const delayMs = delay === undefined ? undefined : Math.round(Number(delay) * 1000);
  if (delayMs !== undefined && !(delayMs >= 0))
    throw new Error('The delay must be a number of seconds, 0 or more.');
  return {
    body: attachment?.body ?? editable?.read(text) ?? text,
    bodyEncoding: attachment?.bodyEncoding,
    attributes: Object.fromEntries(rows.map(({ name, value }) => [name, value])),
    ...(types.length > 0 && { attributeTypes: Object.fromEntries(types) }),
    ...(properties.length > 0 && { properties: Object.fromEntries(properties) }),
    ...options,
    ...schemaChoices(draft),
    delayMs,
    saved: original && hiddenFields(original, draft),
  };
}

function schemaChoices({ schemas = {}, properties }: Draft): object {
  const { subject = '', version = '', message = '', keySubject = '' } = schemas;
  const hasValue = subject !== '' && properties['tombstone'] !== 'true';
  if (hasValue && !/^\d*$/.test(version)) throw new Error('The schema version must be a whole number.');
  return {
    ...(hasValue && {
      schema: {
        subject,
        ...(version !== '' && { version: Number(version) }),
        ...(message !== '' && { message }),
      },
    }),
    ...(keySubject !== '' && (properties['key'] ?? '') !== '' && { keySchema: { subject: keySubject } }),
  };
}

function filled(pairs: Pairs): Pairs {
  return Object.fromEntries(Object.entries(pairs).filter(([, value]) => value !== ''));
}

function converted(
  rows: readonly AttributeRow[],
  convert: (text: string) => string,
): readonly AttributeRow[] {
  return rows.map(({ name, value, type }) => ({ name: convert(name), value: convert(value), type }));
}

function checkedRows({ attributes: shown, hasEscapes, original }: Draft): readonly AttributeRow[] {
  const attributes = hasEscapes === true ? converted(shown, unescaped) : shown;
  const isOriginal = ({ name, value }: AttributeRow): boolean => original?.attributes[name] === value;
  const rows = attributes.filter((row) => row.name + row.value !== '' || isOriginal(row));
  const names = new Set<string>();
  for (const row of rows) {
    if (row.name === '' && !isOriginal(row)) throw new Error('An attribute has a value but no name.');
    if (names.has(row.name)) throw new Error(`Two attributes have the name '${row.name}'.`);
    names.add(row.name);
  }
  return rows;
}

/** What the original has besides the fields of the form. The protocol restores it as it does for a saved message. */
function hiddenFields(original: Original, { properties: shown, options }: Draft): object {
  const { protocol, encodedProperties, routingKey } = original;
  const others = Object.entries(original.properties).filter(([name]) => !Object.hasOwn(shown, name));
  // The original's deduplication id is among these properties, and would take precedence over a new one.
  const properties = (options['deduplicationId'] ?? '') === '' ? Object.fromEntries(others) : {};
  return { protocol, encodedProperties, routingKey, properties };
}
