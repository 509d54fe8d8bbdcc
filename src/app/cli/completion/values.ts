import type { Command } from 'commander';
import * as v from 'valibot';
import type { ProtocolDescription } from '../../../connectors/kit/presentation.ts';
import { ApiClient, withQuery } from '../client/api-client.ts';
import { CommandFailure, type Terminal } from '../terminal/output.ts';

/** How long a press of Tab waits for the broker. */
export const BROKER_WAIT_MS = 1_500;
/** The largest page of the admin API. */
const NAMES_MAX = '1000';

export interface Candidate {
  readonly value: string;
  readonly description?: string;
}

/** Words, or the request that the shell complete the names of files or folders. */
export type Completion = readonly Candidate[] | 'files' | 'folders';

/** An argument, or the value of an option. */
export interface Slot {
  /** Its name in the help, such as `queue` for `<queue>`. */
  readonly placeholder: string;
  readonly flag?: string | undefined;
  readonly choices: readonly string[] | undefined;
}

interface Question extends Slot {
  readonly command: Command;
  readonly operands: readonly string[];
  readonly typed: string;
  readonly terminal: Terminal;
}

type Source = (question: Question) => Promise<Completion>;

const files: Source = async () => 'files';

const channelList = v.object({ channels: v.array(v.object({ channel: v.string(), kind: v.string() })) });
const aliasList = v.object({ aliases: v.array(v.object({ alias: v.string(), channel: v.string() })) });
const connectionList = v.object({ connections: v.array(v.object({ id: v.string(), peer: v.string() })) });
const kindList = v.object({ kinds: v.array(v.object({ kind: v.string(), type: v.string() })) });
const resourceList = v.object({
  resources: v.array(
    v.object({
      kind: v.string(),
      id: v.string(),
      name: v.string(),
      type: v.string(),
      channel: v.optional(v.string()),
    }),
  ),
});

/** The source of a slot is found by its command and placeholder, then by its flag, then by its placeholder alone. */
const SOURCES: Readonly<Record<string, Source | undefined>> = {
  file: files,
  path: files,
  directory: async () => 'folders',
  protocols: listOf(async () =>
    (await protocols()).map(({ name, title }) => ({ value: name, description: title })),
  ),
  kind: kinds,
  kinds: listOf(kinds),
  queue: queues,
  channel: channels,
  prefix: channels,
  alias: aliases,
  node: async (question) =>
    (await resources(question, {})).map(({ kind, id, type }) => ({
      value: `${kind}:${id}`,
      description: type,
    })),
  '--channel': channels,
  'move from': queues,
  'move to': channels,
  'add alias': async () => [],
  'get name': resourceNames,
  'history name': resourceNames,
  'update name': resourceNames,
  'purge name': resourceNames,
  'delete name': resourceNames,
  'close id': async (question) =>
    ((await ask(question, connectionList, `connections?max=${NAMES_MAX}`))?.connections ?? []).map(
      ({ id, peer }) => ({ value: id, description: peer }),
    ),
};

/** The values for a slot that start with what is typed. */
export async function valuesOf(question: Question): Promise<Completion> {
  const found = await sourceOf(question)?.(question);
  if (typeof found === 'string') return found;
  const matching = (found ?? []).filter(({ value }) => value.startsWith(question.typed));
  return [...new Map(matching.map((one) => [one.value, one])).values()];
}

function sourceOf({ placeholder, flag, choices, command }: Question): Source | undefined {
  // The flags of settings list their choices in the placeholder, and call any other text `<text>`.
  const listed = choices ?? (placeholder.includes('|') ? placeholder.split('|') : undefined);
  if (listed !== undefined) return async () => listed.map((value) => ({ value }));
  if (placeholder === 'text' && /-(file|filename|path)$/.test(flag ?? '')) return files;
  return SOURCES[flag ?? `${command.name()} ${placeholder}`] ?? SOURCES[placeholder];
}

/** Completes the last item of a list that is separated by commas. */
function listOf(items: (question: Question) => Promise<readonly Candidate[]>): Source {
  return async (question) => {
    const earlier = question.typed.split(',').slice(0, -1);
    return (await items(question))
      .filter(({ value }) => !earlier.includes(value))
      .map((one) => ({ ...one, value: [...earlier, one.value].join(',') }));
  };
}

async function protocols(): Promise<readonly ProtocolDescription[]> {
  return (await import('../../serving/connectors.ts')).DESCRIPTORS.flatMap((one) => one.protocols);
}

/** The broker also knows kinds that belong to no protocol. */
async function kinds(question: Question): Promise<readonly Candidate[]> {
  const answer = await ask(question, kindList, 'resource-kinds');
  if (answer !== undefined) return answer.kinds.map(({ kind, type }) => ({ value: kind, description: type }));
  return (await protocols()).flatMap((protocol) => protocol.kinds.map(({ kind }) => ({ value: kind })));
}

async function queues(question: Question): Promise<readonly Candidate[]> {
  return (await Promise.all([storedChannels(question, 'queue'), aliases(question)])).flat();
}

/** Some topics store nothing, so only the list of resources has their channel names. */
async function channels(question: Question): Promise<readonly Candidate[]> {
  const topics = resources(question, { role: 'topic' }).then((all) =>
    all.flatMap(({ channel, type }) =>
      channel === undefined ? [] : [{ value: channel, description: type }],
    ),
  );
  return (await Promise.all([storedChannels(question), topics, aliases(question)])).flat();
}

async function storedChannels(question: Question, kind?: string): Promise<readonly Candidate[]> {
  const answer = await ask(question, channelList, withQuery('channels', { prefix: question.typed, kind }));
  return (answer?.channels ?? []).map((one) => ({ value: one.channel, description: one.kind }));
}

async function aliases(question: Question): Promise<readonly Candidate[]> {
  const answer = await ask(question, aliasList, 'aliases');
  return (answer?.aliases ?? []).map(({ alias, channel }) => ({
    value: alias,
    description: `alias of ${channel}`,
  }));
}

/** A name that several resources have is of no use to a command, so these are offered by their ids. */
async function resourceNames(question: Question): Promise<readonly Candidate[]> {
  const { operands, typed } = question;
  const all = await resources(question, { kind: operands[0], search: typed === '' ? undefined : typed });
  return all.map(({ id, name, type }) => ({
    value: all.some((other) => other.name === name && other.id !== id) ? id : name,
    description: type,
  }));
}

async function resources(
  question: Question,
  query: Readonly<Record<string, string | undefined>>,
): Promise<v.InferOutput<typeof resourceList>['resources']> {
  const path = withQuery('resources', { ...query, sort: 'name', max: NAMES_MAX });
  return (await ask(question, resourceList, path))?.resources ?? [];
}

/** Undefined if the broker does not run, refuses or is slow. An error message would land in the middle of the user's line. */
async function ask<Schema extends v.GenericSchema>(
  { command, terminal }: Question,
  schema: Schema,
  path: string,
): Promise<v.InferOutput<Schema> | undefined> {
  if (command.getOptionValue('api') === undefined) return undefined;
  const expired = new AbortController();
  const timer = terminal.clock.after(BROKER_WAIT_MS, () => expired.abort());
  try {
    return await new ApiClient(command).get(schema, path, { signal: expired.signal });
  } catch (error) {
    if (error instanceof CommandFailure) return undefined;
    throw error;
  } finally {
    timer.cancel();
  }
}
