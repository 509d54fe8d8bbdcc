import type {
  CallToolResult,
  McpServer,
  StandardSchemaWithJSON,
  ToolAnnotations,
} from '@modelcontextprotocol/server';
import { toStandardJsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';
import type { Clock } from '../../../base/clock.ts';
import { ApiRefusal, type ApiClient } from '../client/api-client.ts';
import { CommandFailure } from '../terminal/output.ts';
import { dataResult } from './results.ts';

export interface ToolContext {
  readonly api: ApiClient;
  readonly clock: Clock;
  /** Aborted when the client cancels the call or goes away. */
  readonly signal: AbortSignal;
}

/** Adds one tool to a server. */
export type Tool = (server: McpServer, context: Omit<ToolContext, 'signal'>) => void;

type InputOf<Entries extends v.ObjectEntries> = v.InferOutput<v.StrictObjectSchema<Entries, undefined>>;

interface Definition<Entries extends v.ObjectEntries> {
  readonly title: string;
  readonly description: string;
  readonly annotations: ToolAnnotations;
  readonly input: Entries;
  readonly run: (input: InputOf<Entries>, context: ToolContext) => Promise<CallToolResult>;
}

export const READ_ONLY: ToolAnnotations = { readOnlyHint: true, openWorldHint: false };

/** The tools pass on whatever fields the broker's version has. */
export const anyAnswer = v.looseObject({});

const ADVICE: Readonly<Record<number, string>> = {
  401: 'The broker did not accept the token. The user must start `polymq mcp` with a valid one in POLYMQ_TOKEN.',
  403: "The broker's access rules deny this to the identity that `polymq mcp` was started with.",
  404: 'The broker did not find it. list_resources shows what exists.',
  503: 'The broker is not available at the moment. Try again.',
};

export function tool<Entries extends v.ObjectEntries>(name: string, definition: Definition<Entries>): Tool {
  const { input, run, ...shown } = definition;
  return (server, context) => {
    server.registerTool(name, { ...shown, inputSchema: schemaOf(input) }, (given, { mcpReq }) =>
      run(given as InputOf<Entries>, { ...context, signal: mcpReq.signal }).catch(errorResult),
    );
  };
}

/** The broker's errors quote names and messages, so they are marked as data too. */
function errorResult(error: unknown): CallToolResult {
  if (!(error instanceof CommandFailure)) throw error;
  const note =
    error instanceof ApiRefusal
      ? (ADVICE[error.status] ?? `The broker answered with the status ${error.status}.`)
      : 'The call failed.';
  return { ...dataResult({ error: error.lines.join(' ') }, [note]), isError: true };
}

function schemaOf(entries: v.ObjectEntries): StandardSchemaWithJSON {
  const fields = Object.keys(entries).join(', ');
  const schema = v.strictObject(entries, ({ expected }) =>
    expected === 'never' ? `is not a field of this tool. Its fields are: ${fields}` : 'is required',
  );
  const validate = async (given: unknown) => {
    const read = await schema['~standard'].validate(given);
    // Only the defaults come from the output, because Valibot drops keys such as `constructor` from a record.
    return read.issues === undefined ? { value: { ...read.value, ...(given as object) } } : read;
  };
  return { '~standard': { ...toStandardJsonSchema(schema)['~standard'], validate } };
}
