import { isUtf8 } from 'node:buffer';
import { holdParsed, readBodyObject, withoutByteOrderMark } from '../../../../base/body-json.ts';
import { isObject } from '../../../../base/json.ts';
import type { Tags } from '../../../../core/message.ts';
import { compactJson, jsonAt } from '../../shared/json-path.ts';
import type { AwsContext } from '../../shared/context.ts';

/** The limit on the entries of one PutEvents together, and on an event that arrives in another way. */
export const EVENT_BYTES_MAX = 1024 * 1024;

/** An event on a bus. */
export interface BusEvent {
  readonly id: string;
  /** As a target gets it: compact JSON. */
  readonly text: string;
  /** The parsed text. */
  readonly fields: () => Readonly<Record<string, unknown>>;
  /** The X-Ray trace header. */
  readonly traceHeader?: string | undefined;
}

/** A JSON object as valid text, and parsed. */
export interface Detail {
  readonly text: string;
  readonly value: object;
}

export interface EventParts {
  readonly source: string;
  readonly detailType: string;
  readonly detail: Detail;
  readonly resources?: readonly string[] | undefined;
  /** Unix ms. Default: now. */
  readonly time?: number | undefined;
  readonly traceHeader?: string | undefined;
  /** The tags of a message from another protocol. */
  readonly attributes?: Readonly<Record<string, string>> | undefined;
}

/** Undefined unless the text is a JSON object within the limit on nesting. */
export function readDetail(text: string): Detail | undefined {
  const value = readBodyObject(text);
  return value && { text: compactJson(text), value };
}

export function detailOf(value: object): Detail {
  return { text: JSON.stringify(value), value };
}

/** Builds an event in the account and region of `config`. */
export function newEvent({ config, ids, clock }: AwsContext, parts: EventParts): BusEvent {
  const { region, accountId } = config;
  const fields = {
    version: '0',
    id: ids.uuid(),
    'detail-type': parts.detailType,
    source: parts.source,
    account: accountId,
    time: `${new Date(parts.time ?? clock.now()).toISOString().slice(0, -5)}Z`,
    region,
    resources: parts.resources ?? [],
    ...(parts.attributes && { attributes: parts.attributes }),
    detail: undefined as object | undefined,
  };
  const text = `${JSON.stringify(fields).slice(0, -1)},"detail":${parts.detail.text}}`;
  fields.detail = parts.detail.value;
  return { id: fields.id, text, fields: holdFields(fields, text), traceHeader: parts.traceHeader };
}

/** Reads the text of an event, as a bus or an archive has stored it. Undefined for other text. */
export function readEvent(text: string): BusEvent | undefined {
  const fields = readBodyObject(text);
  const id = fields?.['id'];
  return fields === undefined || typeof id !== 'string'
    ? undefined
    : { id, text: compactJson(text), fields: holdFields(fields, text) };
}

/** `fields` is what parsing `text` gives. */
export function holdFields(fields: Readonly<Record<string, unknown>>, text: string): BusEvent['fields'] {
  return holdParsed(fields, text, parseAgain);
}

/** The parts of the text have passed the limits before. */
function parseAgain(text: string): Readonly<Record<string, unknown>> {
  return JSON.parse(text) as Record<string, unknown>;
}

/** The same event under another id. */
export function withId(event: BusEvent, id: string): BusEvent {
  const text = event.text.replace(`"id":"${event.id}"`, `"id":"${id}"`);
  return { ...event, id, text, fields: holdFields({ ...event.fields(), id }, text) };
}

/**
 * The parts of the event for a message of the admin API or of another protocol. A body in the form of an event gives its source, type and
 * detail. Another JSON object is the detail, and any other body is put into `detail.body` or `detail.bodyBase64`.
 */
export function partsOfMessage(
  { body, tags }: { readonly body: Uint8Array; readonly tags: Tags },
  properties: Readonly<Record<string, string>> = {},
): EventParts {
  const bytes = Buffer.from(body);
  const text = isUtf8(bytes) ? bytes.toString('utf8') : undefined;
  const json = text === undefined ? undefined : readDetail(withoutByteOrderMark(text));
  const {
    source,
    'detail-type': type,
    detail,
    resources,
  } = (json?.value ?? {}) as Readonly<Record<string, unknown>>;
  const isEvent =
    json !== undefined && typeof source === 'string' && typeof type === 'string' && isObject(detail);
  return {
    source: properties['Source'] ?? (isEvent ? source : (tags.get('Source') ?? 'polymq')),
    detailType: properties['DetailType'] ?? (isEvent ? type : (tags.get('DetailType') ?? 'Message')),
    resources: isEvent && Array.isArray(resources) ? resources.filter((one) => typeof one === 'string') : [],
    attributes: tags.size === 0 ? undefined : Object.fromEntries(tags),
    detail: isEvent
      ? { text: jsonAt(json.text, '$.detail', () => undefined) ?? '{}', value: detail }
      : (json ?? detailOf(text === undefined ? { bodyBase64: bytes.toString('base64') } : { body: text })),
  };
}
