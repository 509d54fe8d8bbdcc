import { Option, type Command } from 'commander';
import * as v from 'valibot';
import { addApi, ApiClient, inPath } from '../client/api-client.ts';
import { seconds } from './message-commands.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { needsProtocol, publish } from './publish.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { bodies, pairs, type Outgoing, type SendOptions } from './send-input.ts';
import { versionNumber } from '../resources/schemas.ts';
import { countOf } from '../terminal/table.ts';
import { Warnings, warningsField } from '../broker/warnings.ts';

const stored = v.object({ ...fieldsOf(responses.SendResults, 'results', 'topic'), ...warningsField });
const published = v.object(fieldsOf(responses.LivePublishResult, 'subscribers'));

type SendResponse = v.InferOutput<typeof stored> & v.InferOutput<typeof published>;

/** What the requests of one command add up to. */
interface Total {
  sent: number;
  subscribers: number;
  topic: SendResponse['topic'];
}

/** The broker has refused some messages of a request. */
class Rejection extends CommandFailure {}

/** Messages and characters of one call of the API. */
const CALL_MESSAGES_MAX = 1000;
const CALL_CHARACTERS_MAX = 8 * 1024 * 1024;

/** `polymq send <channel> [message]`. */
export function sendCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('send <channel> [message]'), terminal)
    .description(
      'send a message to a queue or publish it to a topic; the body is the argument, a file or standard input',
    )
    .addOption(
      new Option('--to <kind>', 'kind of channel; topics are recognized by their names')
        .choices(['queue', 'log', 'events', 'exchange'])
        .default('queue'),
    )
    .option('--file <path>', 'read the body from this file (- for standard input)')
    .option('-l, --lines', 'send each line of the file or of standard input as a separate message')
    .option(
      '-t, --tag <name=value>',
      'add a tag, which becomes an attribute on a topic (repeatable)',
      pairs,
      {},
    )
    .option('--tag-type <name=type>', 'give a tag a type (repeatable)', pairs)
    .option('--property <name=value>', "set a property of the protocol's messages (repeatable)", pairs)
    .addOption(
      new Option('--schema <subject>', "encode the JSON body with this subject's schema").conflicts('jsonl'),
    )
    .option(
      '--schema-version <number>',
      'with --schema: use this version in place of the latest',
      versionNumber,
    )
    .option('--schema-message <name>', 'with --schema: the Protobuf message type, if not the first')
    .addOption(
      new Option(
        '--key-schema <subject>',
        "encode the property key with this subject's latest schema",
      ).conflicts('jsonl'),
    )
    .option('-m, --metadata <text>', 'set the metadata field of the native API')
    .option('--delay <seconds>', 'queues only: delay the delivery by this long', seconds)
    .option(
      '--expire <seconds>',
      'queues only: discard the message if it is not received within this time',
      seconds,
    )
    .option('--group <id>', 'the group in which the message keeps its order')
    .option('--dedup-id <id>', 'drop the message if it repeats this id')
    .option('--routing-key <key>', 'with --to exchange: the routing key')
    .option('--vhost <name>', 'with --to exchange: the virtual host', '/')
    .option(
      '--jsonl',
      'send the messages that `polymq search --json` printed, from the file or standard input',
    )
    .option('--dry-run', 'show where the message would go and where it would not, and store nothing')
    .option('--json', 'print the result as JSON')
    .action(async (channel: string, message: string | undefined) => {
      const options = command.opts<SendOptions>();
      if (options.to !== 'queue' && (options.delay ?? options.expire) !== undefined)
        throw new CommandFailure(EXIT.usage, ['--delay and --expire can be used only with queues.']);
      if (options.schema === undefined && (options.schemaVersion ?? options.schemaMessage) !== undefined)
        throw new CommandFailure(EXIT.usage, ['--schema-version and --schema-message need --schema.']);
      if (options.dedupId !== undefined && (options.lines ?? options.jsonl) === true)
        throw new CommandFailure(EXIT.usage, [
          '--dedup-id cannot be used with --lines or --jsonl: every line after the first would be dropped as a duplicate.',
        ]);
      await ((await needsProtocol(channel, options)) ? publish : send)(new ApiClient(command), terminal, {
        channel,
        message,
        options,
      });
    });
}

async function send(
  api: ApiClient,
  terminal: Terminal,
  { channel, message, options }: { channel: string; message: string | undefined; options: SendOptions },
): Promise<void> {
  const progress = new Progress(terminal, 'sent');
  const warnings = new Warnings(terminal);
  const total: Total = { sent: 0, subscribers: 0, topic: undefined };
  let batch: Outgoing[] = [];
  let characters = 0;
  const flush = async (): Promise<void> => {
    if (batch.length === 0) return;
    const response = await sendBatch(api, channel, batch, options);
    warnings.print(response.warnings);
    throwIfRejected(response, total.sent);
    total.sent += batch.length;
    total.subscribers = Math.max(total.subscribers, response.subscribers);
    total.topic = response.topic;
    batch = [];
    characters = 0;
    progress.show(total.sent, terminal.clock.now());
  };
  try {
    for await (const one of bodies(terminal, message, options)) {
      batch.push(one);
      characters += one.body.length;
      if (batch.length >= CALL_MESSAGES_MAX || characters >= CALL_CHARACTERS_MAX) await flush();
    }
    await flush();
  } catch (error) {
    // A rejection has its own count, which includes the accepted messages of its request.
    if (!(error instanceof CommandFailure) || error instanceof Rejection || total.sent === 0) throw error;
    throw new CommandFailure(error.code, [`Stopped after ${countOf(total.sent)}:`, ...error.lines]);
  } finally {
    progress.end();
  }
  const { sent, subscribers, topic } = total;
  const json = { sent, ...(options.to === 'events' && { subscribers }), topic, ...warnings.json };
  terminal.out(`${options.json === true ? JSON.stringify(json) : summaryOf(total, channel, options)}\n`);
}

function summaryOf({ sent, subscribers, topic }: Total, channel: string, { to }: SendOptions): string {
  if (topic !== undefined) return `${countOf(sent)} published to ${topic.type} ${topic.name}`;
  const text = `${countOf(sent)} sent to ${channel}`;
  // Live events are not stored, so it matters whether anyone was listening.
  return to === 'events' ? `${text}, for ${subscribers} subscriber${subscribers === 1 ? '' : 's'}` : text;
}

async function sendBatch(
  api: ApiClient,
  channel: string,
  batch: readonly Outgoing[],
  { to, tag, metadata, delay, expire, group, dedupId }: SendOptions,
): Promise<SendResponse> {
  const messages = batch.map((one) => ({
    ...one,
    ...(Object.keys(tag).length === 0 ? {} : { tags: tag }),
    ...(delay === undefined ? {} : { delayMs: Math.round(delay * 1000) }),
    ...(expire === undefined ? {} : { expirationMs: Math.max(1, Math.round(expire * 1000)) }),
    metadata,
    groupId: group,
    deduplicationId: dedupId,
  }));
  if (to === 'events') {
    const { subscribers } = await api.post(published, `events/${inPath(channel)}`, { messages });
    return { results: [], warnings: [], subscribers };
  }
  const path = to === 'queue' ? `queues/${inPath(channel)}/messages` : `logs/${inPath(channel)}/events`;
  return { ...(await api.post(stored, path, { messages })), subscribers: 0 };
}

/** `before`: the number of messages that earlier requests of this command have sent. */
function throwIfRejected({ results }: SendResponse, before: number): void {
  const errors = results.flatMap((result) => ('error' in result ? [result.error] : []));
  if (errors.length === 0) return;
  const first = before + results.findIndex((result) => 'error' in result) + 1;
  throw new Rejection(EXIT.failed, [
    `${errors.length} of ${before + results.length} messages were rejected, starting with message ${first}:`,
    ...new Set(errors),
  ]);
}
