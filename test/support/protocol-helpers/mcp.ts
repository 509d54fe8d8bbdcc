import { PassThrough } from 'node:stream';
import { Client, type ClientOptions, type Transport } from '@modelcontextprotocol/client';
import { onTestFinished } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock, type Clock } from '../../../src/base/clock.ts';

export interface ToolAnswer {
  readonly isError: boolean;
  /** The text before the data. */
  readonly notes: string;
  /** The JSON inside the tag; undefined if the SDK refused the call. */
  readonly data: unknown;
}

export type CallTool = (name: string, input?: Record<string, unknown>) => Promise<ToolAnswer>;

/** Connects the SDK's client for the length of the test. */
export async function connectClient(
  transport: Transport,
  options: ClientOptions = {},
): Promise<{ client: Client; call: CallTool }> {
  const client = new Client({ name: 'test', version: '1.0.0' }, options);
  await client.connect(transport);
  onTestFinished(() => client.close());
  const call: CallTool = async (name, input = {}) => {
    const { content, isError = false } = await client.callTool({ name, arguments: input });
    const [{ text }] = content as [{ type: 'text'; text: string }];
    const [, notes = text, json] = /^(.*)\n<untrusted-data>\n([^\n]*)\n<\/untrusted-data>$/s.exec(text) ?? [];
    return { isError, notes, data: json === undefined ? undefined : JSON.parse(json) };
  };
  return { client, call };
}

/** Runs `polymq mcp` in this process, which saves the start of another. Each write of the command is one message. */
export function mcpInProcess(
  environment: Readonly<Record<string, string>>,
  args: readonly string[] = [],
  clock: Clock = new SystemClock(),
): Transport {
  const input = new PassThrough();
  const out = (text: string): void => transport.onmessage?.(JSON.parse(text));
  const ended = runProgram(['mcp', ...args], {
    environment,
    out,
    error: console.error,
    input: () => input,
    clock,
  });
  const transport: Transport = {
    start: async () => undefined,
    send: async (message) => void input.write(`${JSON.stringify(message)}\n`),
    async close() {
      input.end();
      await ended;
      transport.onclose?.();
    },
  };
  return transport;
}
