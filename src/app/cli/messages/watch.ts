// What `tail --watch` does.
import * as v from 'valibot';
import { tryParseJson } from '../../../base/json.js';
import type { ApiClient } from '../client/api-client.js';
import { fieldsOf, responses } from '../client/response-fields.js';
import { CommandFailure, EXIT, written, type Terminal } from '../terminal/output.js';
import { readableBody } from '../terminal/readable-body.js';
import { oneLine } from '../../../base/terminal-text.js';

/** Why the broker ended a stream. */
const ending = v.object(fieldsOf(responses.Error, 'error', 'message'));

/** The values of a stream of JSON lines, until the user interrupts it. Any other end is a failure. */
export async function* streamedValues(
  api: ApiClient,
  terminal: Terminal,
  path: string,
): AsyncIterable<unknown> {
  const interrupted = terminal.interruption?.();
  for await (const line of api.lines(path, interrupted)) {
    const value = tryParseJson(line);
    if (v.is(ending, value)) throw new CommandFailure(EXIT.failed, [value.message]);
    yield value;
    await written(terminal);
  }
  if (interrupted?.aborted !== true)
    throw new CommandFailure(EXIT.failed, ['The broker closed the event stream.']);
}

/** Prints messages on standard output, and everything else on standard error. */
export async function watchMessages(
  api: ApiClient,
  terminal: Terminal,
  channel: string,
  { json = false, max = Infinity }: { readonly json?: boolean; readonly max?: number },
): Promise<void> {
  let count = 0;
  for await (const value of streamedValues(api, terminal, `watch?channel=${encodeURIComponent(channel)}`)) {
    if (v.is(responses.WatchedMessage, value)) {
      terminal.out(`${json ? JSON.stringify(value) : formatMessage(value)}\n`);
      if (++count === max) return;
      continue;
    }
    const notice = v.is(responses.WatchNotice, value) ? formatNotice(value) : undefined;
    if (notice === undefined) throw api.strange();
    terminal.error(`polymq: ${oneLine(notice, Infinity)}\n`);
  }
}

function formatMessage(message: v.InferOutput<typeof responses.WatchedMessage>): string {
  const { at, channel, properties, note, truncated, decoded, bodyEncoding } = message;
  const key = decoded?.key?.text ?? properties['routingKey'] ?? properties['key'] ?? '';
  const place = oneLine(key === '' ? channel : `${channel} (${key})`, Infinity);
  const isRaw = decoded?.body === undefined;
  const body =
    (isRaw && bodyEncoding === 'base64' ? '[base64] ' : '') +
    readableBody(message, Infinity) +
    (isRaw && truncated === true ? '…' : '');
  return `${new Date(at).toISOString()}  ${place}  ${note === undefined ? body : `[${note}]`}`;
}

function formatNotice({
  watching,
  missed,
  warning,
}: v.InferOutput<typeof responses.WatchNotice>): string | undefined {
  if (watching !== undefined) return `Watching '${watching}' for new messages. Press Ctrl+C to stop.`;
  if (missed !== undefined)
    return `warning: Missed ${missed} ${missed === 1 ? 'message' : 'messages'} that came faster than the output was read.`;
  return warning && `warning: ${warning}`;
}
