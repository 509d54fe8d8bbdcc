import * as v from 'valibot';
import { tryParseJson } from '../../../base/json.ts';
import { readShape } from '../../../input/schemas/read.ts';
import { oneOf, structure, tableOf } from '../../../input/schemas/shapes.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import type { Outgoing } from './send-input.ts';

/** These fields describe the message's stay in its old queue, or are derived from its body, so they are not restored. */
const PLACE_FIELDS = new Set(
  'ref state bytes decoded priority deliveryCount enqueuedAt delayedUntil expiresAt deadLetter sequence receiveCount storedAt sentAt channel partition offset timestamp key keyEncoding tombstone headers'.split(
    ' ',
  ),
);

const text = v.optional(v.string());
const texts = v.optional(tableOf(v.string()));
const FIELDS = {
  messageId: text,
  body: v.string(),
  bodyEncoding: v.optional(oneOf(['text', 'base64']), 'text'),
  truncated: v.optional(v.literal(false, 'the body is cut, so save the message with `polymq search --json`')),
  protocol: text,
  attributes: texts,
  attributeTypes: texts,
  properties: texts,
  encodedProperties: text,
  groupId: text,
  routingKey: text,
  // `receive`, `peek` and `tail` print a message as the native API shows it.
  id: text,
  clientId: text,
  tags: texts,
  metadata: text,
};
const savedMessage = structure(FIELDS);

/** What one line of `send --jsonl` becomes in a request. */
export interface SavedMessage extends Outgoing {
  readonly groupId?: string | undefined;
  readonly routingKey?: string | undefined;
  readonly saved?: object;
}

/** Reads a line of `polymq search --json` or of the console's download. `number` counts the messages from 1. */
export function readSavedMessage(line: string, number: number, warn: (text: string) => void): SavedMessage {
  const json = tryParseJson(line);
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    throw unreadable(number, `it is not a JSON object on one line, and begins with ${line.slice(0, 40)}`);
  const given = Object.entries(json).filter(([name, value]) => value !== null && !PLACE_FIELDS.has(name));
  for (const [name] of given)
    if (!Object.hasOwn(FIELDS, name)) warn(`--jsonl ignores the unknown field '${name}'.`);
  const read = readShape(
    savedMessage,
    Object.fromEntries(given.filter(([name]) => Object.hasOwn(FIELDS, name))),
  );
  if (!('value' in read))
    throw unreadable(number, `${read.problems[0].path.join('.')}: ${read.problems[0].text}`);
  const { body, bodyEncoding, groupId, routingKey, tags, metadata, clientId, ...rest } = read.value;
  const types = new Map(Object.entries(rest.attributeTypes ?? {}));
  const saved = {
    protocol: rest.protocol ?? (tags === undefined ? undefined : 'native'),
    messageId: rest.messageId ?? rest.id,
    attributes: Object.entries({ ...tags, ...rest.attributes }).map(([name, value]) => ({
      name,
      value,
      type: types.get(name),
    })),
    properties: { ...(metadata && { metadata }), ...(clientId && { clientId }), ...rest.properties },
    encodedProperties: rest.encodedProperties,
    routingKey,
  };
  return { body, bodyEncoding, groupId, routingKey, saved };
}

function unreadable(number: number, why: string): CommandFailure {
  return new CommandFailure(EXIT.failed, [
    `Cannot read message ${number}: ${why}`,
    '--jsonl needs one whole message per line, as `polymq search --json` prints them. Use -c with jq.',
  ]);
}
