import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import type { LogSettings } from '../../../../core/log-types.ts';
import type { OutgoingMessage, StoredMessage } from '../../../../core/message.ts';
import type { Change } from '../../../../core/registry/types.ts';
import type { AwsConfig } from '../../config/config.ts';
import { archiveChannel, ledgerChannel } from '../../shared/names.ts';
import { contentOf, webhookCopy } from '../webhooks/webhook-copy.ts';
import { AttributeError } from '../attribute-error.ts';
import type { Content } from '../publishing/publication.ts';

/** A FIFO topic's archive is a log of its published messages, kept for the days in its ArchivePolicy. */

const DAYS_MAX = 365;
const DAY_MS = 24 * 60 * 60 * 1000;
const PERIOD = 'MessageRetentionPeriod';

/** Validates and normalizes an ArchivePolicy. Returns '' for an empty one. Throws AttributeError. */
export function readArchivePolicy(value: string): string {
  const policy = tryParseBoundedObject(value);
  if (policy === undefined) throw new AttributeError('failed to parse JSON.');
  const unknown = Object.keys(policy).find((key) => key !== PERIOD);
  if (unknown !== undefined) throw new AttributeError(`Attribute ${unknown.slice(0, 100)} is unknown.`);
  if (Object.keys(policy).length === 0) return '';
  const days = daysOf(policy[PERIOD]);
  if (days === undefined) {
    throw new AttributeError(`${PERIOD} must be a whole number of days from 1 to ${DAYS_MAX}.`);
  }
  return JSON.stringify({ [PERIOD]: policy[PERIOD] });
}

/** Like AWS, accepts the days as a number or a string. */
function daysOf(value: unknown): number | undefined {
  const text = typeof value === 'number' ? String(value) : value;
  if (typeof text !== 'string' || !/^[1-9]\d{0,2}$/.test(text)) return undefined;
  return Number(text) <= DAYS_MAX ? Number(text) : undefined;
}

/** The retention period of a topic's archive, or undefined if it has no archive. */
export function archivedMs(attributes: Readonly<Record<string, string>>): number | undefined {
  const policy = attributes['ArchivePolicy'];
  const days = policy === undefined ? undefined : daysOf(tryParseBoundedObject(policy)?.[PERIOD]);
  return days === undefined ? undefined : days * DAY_MS;
}

/** The changes that create, update or delete a topic's archive to match its new attributes. */
export function archiveChanges(
  topic: string,
  before: Readonly<Record<string, string>>,
  after: Readonly<Record<string, string>>,
): readonly Change[] {
  const channel = archiveChannel(topic);
  const [was, is] = [archivedMs(before), archivedMs(after)];
  if (was === is) return [];
  if (is === undefined) return [{ do: 'delete-log', channel }];
  const settings: Partial<LogSettings> = { retentionMs: is };
  return was === undefined
    ? [{ do: 'create-log', channel, settings, at: { queue: ledgerChannel(topic) } }]
    : [{ do: 'update-log', channel, settings }];
}

/** A message's archived form: its notification, with the sequence number and deduplication id as metadata. */
export function archivedEvent(config: AwsConfig, topic: string, content: Content): OutgoingMessage {
  const event = webhookCopy(archiveChannel(topic), config, topic, content);
  return { ...event, metadata: `${content.sequenceNumber ?? ''} ${content.dedupId ?? ''}` };
}

/** Decodes an `archivedEvent`. Returns undefined for a message that something else wrote to the log. */
export function archivedContent(message: StoredMessage): Content | undefined {
  const content = contentOf(message);
  const [sequenceNumber, dedupId] = message.metadata.split(' ');
  if (content === undefined || sequenceNumber === undefined || dedupId === undefined) return undefined;
  return { ...content, sequenceNumber, dedupId, replayed: true };
}
