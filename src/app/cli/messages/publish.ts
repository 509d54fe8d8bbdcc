import * as v from 'valibot';
import { SystemIds } from '../../../base/ids.ts';
import { percentEncode } from '../../../base/percent.ts';
import { inPath, type ApiClient } from '../client/api-client.ts';
import { channelOptionsOf } from '../channel-options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { readSavedMessage, type SavedMessage } from './saved-message.ts';
import { bodies, type SendOptions } from './send-input.ts';
import { countOf, table } from '../terminal/table.ts';
import { Warnings, warningsField } from '../broker/warnings.ts';

/** A longer text is sent as base64, because JSON may need six bytes for a character and exceed the size of a request. */
const TEXT_LENGTH_MAX = 1024 * 1024;

const published = v.object({ messageId: v.string(), ...warningsField });
const routed = v.looseObject(fieldsOf(responses.Destinations, 'destinations'));

/** Whether a send has an option that only the resource's own protocol can carry out. */
export async function needsProtocol(
  channel: string,
  { to, dryRun, jsonl, routingKey, group, dedupId, property, tagType, schema, keySchema }: SendOptions,
): Promise<boolean> {
  if ((schema ?? keySchema) !== undefined) return true;
  if (to === 'exchange' || (dryRun ?? jsonl ?? routingKey ?? property ?? tagType) !== undefined) return true;
  if (to !== 'queue' || (group ?? dedupId) === undefined) return false;
  // The route for batches takes these two options only for topics.
  const { isQueue = false, fields = [] } = (await channelOptionsOf(channel)) ?? {};
  return isQueue && (fields.includes('groupId') || fields.includes('deduplicationId'));
}

/** Publishes one message at a time to a resource that exists, or shows where each would go. */
export async function publish(
  api: ApiClient,
  terminal: Terminal,
  { channel, message, options }: { channel: string; message: string | undefined; options: SendOptions },
): Promise<void> {
  const path = pathOf(channel, options);
  const deduplicates =
    options.jsonl === true && (await channelOptionsOf(channel))?.fields.includes('deduplicationId') === true;
  const progress = new Progress(terminal, 'sent');
  const warnings = new Warnings(terminal);
  const ids: string[] = [];
  try {
    for await (const given of messagesOf(terminal, message, options, warnings)) {
      const request = requestOf(given, deduplicates, options);
      if (options.dryRun === true) {
        printRoutes(terminal, await api.post(routed, path, { ...request, dryRun: true }), options);
        continue;
      }
      const answer = await api.post(published, path, request);
      warnings.print(answer.warnings);
      progress.show(ids.push(answer.messageId), terminal.clock.now());
    }
  } catch (error) {
    if (!(error instanceof CommandFailure) || ids.length === 0) throw error;
    throw new CommandFailure(error.code, [`Stopped after ${countOf(ids.length)}:`, ...error.lines]);
  } finally {
    progress.end();
  }
  if (options.dryRun === true) return;
  terminal.out(
    `${options.json === true ? JSON.stringify({ sent: ids.length, ids, ...warnings.json }) : `${countOf(ids.length)} sent to ${channel}`}\n`,
  );
}

async function* messagesOf(
  terminal: Terminal,
  message: string | undefined,
  options: SendOptions,
  warnings: Warnings,
): AsyncGenerator<SavedMessage> {
  if (options.jsonl !== true) {
    yield* bodies(terminal, message, options);
    return;
  }
  let number = 0;
  for await (const { body } of bodies(terminal, message, { ...options, lines: true })) {
    // A JSON string cannot hold a bare carriage return, so one ends a line.
    for (const line of body.split('\r').filter((one) => one.trim() !== ''))
      yield readSavedMessage(line, ++number, (text) => warnings.print([text]));
  }
}

function pathOf(channel: string, { to, vhost, metadata, expire }: SendOptions): string {
  if ((metadata ?? expire) !== undefined || to === 'log' || to === 'events')
    throw new CommandFailure(EXIT.usage, [
      "--metadata, --expire, --to log and --to events cannot be used with --dry-run, --jsonl, --property, --tag-type, a schema, an exchange or a queue's message group.",
    ]);
  if (to === 'queue') return `queues/${inPath(channel)}/publish`;
  return `resources/amqp-exchange/${inPath(`${percentEncode(vhost)}/${percentEncode(channel)}`)}/publish`;
}

/** Options take precedence over what was saved with a message. */
function requestOf(
  { body, bodyEncoding, saved, ...given }: SavedMessage,
  deduplicates: boolean,
  {
    to,
    tag,
    tagType,
    property,
    group,
    dedupId,
    routingKey,
    delay,
    schema,
    schemaVersion,
    schemaMessage,
    keySchema,
  }: SendOptions,
): object {
  const isLong = bodyEncoding === 'text' && body.length > TEXT_LENGTH_MAX;
  return {
    ...(isLong
      ? { body: Buffer.from(body).toString('base64'), bodyEncoding: 'base64' }
      : { body, bodyEncoding }),
    attributes: tag,
    attributeTypes: tagType,
    properties: property,
    schema:
      schema === undefined ? undefined : { subject: schema, version: schemaVersion, message: schemaMessage },
    keySchema: keySchema === undefined ? undefined : { subject: keySchema },
    saved,
    groupId: group ?? given.groupId,
    // For a saved message whose own deduplication id could get it dropped as a duplicate of itself.
    deduplicationId: dedupId ?? (saved && deduplicates ? new SystemIds().uuid() : undefined),
    routingKey: routingKey ?? (to === 'exchange' ? given.routingKey : undefined),
    delayMs: delay === undefined ? undefined : Math.round(delay * 1000),
  };
}

function printRoutes(terminal: Terminal, answer: v.InferOutput<typeof routed>, { json }: SendOptions): void {
  if (json === true) terminal.out(`${JSON.stringify(answer)}\n`);
  else if (answer.destinations.length === 0)
    terminal.out('The message would be dropped: there is no subscription or binding.\n');
  else
    terminal.out(
      table(answer.destinations, [
        { heading: 'TARGET', value: (row) => row.target },
        { heading: 'DELIVERED', value: (row) => (row.delivered ? 'yes' : `no: ${row.reason ?? ''}`) },
      ]),
    );
}
