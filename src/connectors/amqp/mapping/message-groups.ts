import { createHash } from 'node:crypto';
import type { GroupKeySettings, StoredMessage, Translator } from '../../../core/message.ts';
import type { QueueSettings } from '../../../core/queue-types.ts';
import { decodeString, type FieldTable } from '../wire/field-table.ts';
import { scanHeader } from '../wire/property-scan.ts';
import { foreignParts } from './foreign-message.ts';
import { formatField } from './json-headers.ts';
import { ORIGIN_PROTOCOL, partsOf, decodeRoute } from './message-origin.ts';
import { neutralView } from './neutral-view.ts';

export const GROUP_MODES = ['ordered', 'fair'] as const;

/** The policy keys. The queue arguments have `x-` before them. */
export const GROUP_POLICY_KEYS: readonly string[] = ['group-mode', 'group-header'];

/** A longer key is shortened and ends with its hash, because each group keeps its key in memory. */
const GROUP_KEY_CHARS_MAX = 255;
const HASH_CHARS = 44;

/** Whether AMQP can carry a header with this name. */
export function isHeaderName(name: unknown): boolean {
  return typeof name === 'string' && name !== '' && Buffer.byteLength(name) <= 255;
}

/** The settings for a queue's effective arguments. Invalid ones mean no groups, because earlier releases stored any value. */
export function groupSettings(table: FieldTable, queue: string): Partial<QueueSettings> {
  const mode = GROUP_MODES.find((one) => one === decodeString(table.get('x-group-mode')));
  if (mode === undefined) return {};
  const attribute = decodeString(table.get('x-group-header'));
  const groupKey = {
    protocol: ORIGIN_PROTOCOL,
    defaultKey: queue,
    ...(attribute !== undefined && { attribute }),
  };
  return { subChannels: mode, groupKey };
}

/** The routing key or header as a consumer gets it. Values are compared as text, so STOMP's "7" and AMQP's 7 are one group. */
export function groupKeyOf(
  message: StoredMessage,
  { attribute, defaultKey }: GroupKeySettings,
): string | undefined {
  const { route, properties } = partsOf(message) ?? foreignParts(message, defaultKey);
  if (attribute === undefined) return decodeRoute(route).routingKey;
  const field = scanHeader(properties, attribute);
  if (field === undefined || field.tag === 'V') return undefined;
  const key = field.tag === 'x' ? Buffer.from(field.value).toString() : formatField(field);
  if (key.length <= GROUP_KEY_CHARS_MAX) return key;
  const hash = createHash('sha256').update(key).digest('base64');
  // The copy lets go of the long text, which a slice would keep.
  return Buffer.from(key.slice(0, GROUP_KEY_CHARS_MAX - HASH_CHARS) + hash).toString();
}

export const AMQP_TRANSLATOR: Translator = Object.assign((origin: Uint8Array) => neutralView(origin), {
  groupKeyOf,
});
