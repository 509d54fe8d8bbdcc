import type { CallToolResult } from '@modelcontextprotocol/server';
import * as v from 'valibot';
import { MESSAGE_EVENT_KINDS } from '../../../core/ports/observer.ts';
import { ApiRefusal } from '../client/api-client.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { optionalText, segment, texts, whole } from './inputs.ts';
import { dataResult } from './results.ts';
import { anyAnswer, READ_ONLY, tool, type ToolContext } from './tool.ts';
import { pollsFor, type Conditions } from './wait-polls.ts';

/** MCP clients usually give up on a call after 60 seconds. */
const TIMEOUT_MS_MAX = 50_000;
const POLL_MS = 250;
const TIMED_OUT = 408;

/** Why the test API's wait cannot be used, by the status of its answer. */
const OBSTACLES: Readonly<Record<number, string>> = {
  403: 'only administrators may use the test API',
  404: 'the test API is off (TEST_API_ENABLE)',
  412: 'tracing is off (TRACE_ENABLE)',
};

const input = {
  channel: v.optional(segment('The `channel` of a queue or topic. `*` matches any text.')),
  text: optionalText('Text that the body contains.'),
  attributes: texts('The message has these attributes or headers.'),
  messageId: optionalText('The id of the message. Its copies match too.'),
  event: v.optional(
    v.pipe(v.picklist(MESSAGE_EVENT_KINDS), v.description('What must happen to it. Default: it arrives.')),
  ),
  timeoutMs: v.optional(whole(0, TIMEOUT_MS_MAX, 'How long to wait.'), 10_000),
};

export const waitForMessage = tool('wait_for_message', {
  title: 'Wait for a message',
  description:
    "Waits until a matching message has arrived, or has had the given event, and consumes nothing. One that came before the call matches too. Without the broker's test API, it polls the queue and the trace, and says what that can miss.",
  annotations: READ_ONLY,
  input,
  async run(wait, context) {
    const { api, signal } = context;
    try {
      // `json` repeats the body, and its large integers would lose digits here.
      const { json: _json, ...message } = await api.post(anyAnswer, 'test/wait', wait, {
        waitMs: wait.timeoutMs,
        signal,
      });
      return dataResult({ found: true, message });
    } catch (error) {
      if (!(error instanceof ApiRefusal)) throw error;
      if (error.status === TIMED_OUT) return dataResult({ found: false, reason: error.message });
      const obstacle = OBSTACLES[error.status];
      if (obstacle === undefined) throw error;
      return waitByPolling(wait, obstacle, context);
    }
  },
});

async function waitByPolling(
  wait: Conditions & { readonly timeoutMs: number },
  obstacle: string,
  context: ToolContext,
): Promise<CallToolResult> {
  const { clock, signal } = context;
  const polls = await pollsFor(wait, context);
  if (polls.length === 0)
    throw new CommandFailure(EXIT.usage, [
      `Cannot wait for these conditions, because ${obstacle}.`,
      'Give the exact `channel` of a queue, with `text` or `attributes` if you like.',
      'While tracing is on, a `messageId` works too, and so does `text` or `attributes` if the trace keeps content (TRACE_CONTENT).',
    ]);
  const notes = [`The full wait is not available, because ${obstacle}.`, ...polls.map(({ note }) => note)];
  const deadline = clock.now() + wait.timeoutMs;
  for (;;) {
    for (const poll of polls) {
      const message = await poll.find();
      if (message !== undefined) return dataResult({ found: true, message }, notes);
    }
    const leftMs = deadline - clock.now();
    if (leftMs <= 0 || signal.aborted) return dataResult({ found: false }, notes);
    await new Promise<void>((resolve) => clock.after(Math.min(POLL_MS, leftMs), resolve));
  }
}
