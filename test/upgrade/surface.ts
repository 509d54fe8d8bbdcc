import { Readable } from 'node:stream';
import { connect } from 'amqplib';
import type { PortOf } from '../support/stored-samples/contents.ts';
import { ask, call, type Call } from './http.ts';

/* Everything that a program can depend on, as one line of text for each name. A release's lines must never disappear. */

/** Imports a module of the version that is described, by its path below `src` or `dist`. */
export type Load = (path: string) => Promise<Record<string, never>>;

const messages = [{ body: 'x', tags: { tag: 'x' }, metadata: 'x' }];
const native = { ClientID: 'c', Channel: 'n', Body: 'eA==' };

/** Run in this order against an empty broker. */
const CALLS: readonly Call[] = [
  ['api', 'POST /api/v1/queues/q/messages', { messages: [...messages, ...messages, ...messages] }],
  ['api', 'POST /api/v1/queues/to/messages', { messages }],
  ['api', 'POST /api/v1/logs/l/events', { messages }],
  ['api', 'POST /api/v1/events/e', { messages }],
  ['api', 'POST /api/v1/aliases', { alias: 'a', channel: 'q' }],
  ...['health', 'ready'].map((path): Call => ['api', `GET /${path}`]),
  ...[
    'overview',
    'queues',
    'queues/q',
    'queues/q/messages',
    'queues/missing',
    'logs',
    'logs/l/events',
    'channels',
    'aliases',
  ].map((path): Call => ['api', `GET /api/v1/${path}`]),
  ['api', 'POST /api/v1/queues/q/receive', {}],
  ['api', 'POST /api/v1/queues/q/move', { to: 'to' }],
  ['api', 'POST /api/v1/queues/to/purge', {}],
  ['api', 'DELETE /api/v1/aliases/a'],
  ['native-rest', 'GET /ping'],
  ['native-rest', 'POST /queue/send', native],
  ['native-rest', 'GET /queue/info'],
  [
    'native-rest',
    'POST /queue/receive',
    { ClientID: 'c', Channel: 'n', MaxNumberOfMessages: 1, WaitTimeSeconds: 1 },
  ],
  ['native-rest', 'POST /send/event', native],
  ...[
    'overview',
    'nodes',
    'vhosts',
    'queues',
    'exchanges',
    'bindings',
    'connections',
    'channels',
    'consumers',
    'definitions',
    'whoami',
  ].map((path): Call => ['amqp-management', `GET /api/${path}`]),
];

function fieldsOf(value: unknown, at = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldsOf(item, `${at}[]`));
  if (typeof value !== 'object' || value === null) return [value === null ? at : `${at}: ${typeof value}`];
  return Object.entries(value).flatMap(([key, inner]) => fieldsOf(inner, `${at}.${key}`));
}

async function answerLines(portOf: PortOf, asked: Call): Promise<string[]> {
  const { status, body } = await call(portOf, asked);
  return fieldsOf(body).map((field) => `${asked[0]} ${asked[1]} ${status} ${field}`);
}

async function metricLines(portOf: PortOf): Promise<string[]> {
  const text = (await ask(portOf, ['api', 'GET /metrics'])) as string;
  // Label values that name the machine or the version are left out.
  const samples =
    text
      .replaceAll(/\b(version|node|member|host)="[^"]*"/g, '$1')
      .match(/^(# TYPE .*|polymq_.*(?= \S+$))/gm) ?? [];
  return samples.map((sample) => `metric ${sample}`);
}

async function commandLines(load: Load, words: readonly string[] = []): Promise<string[]> {
  const { runProgram } = (await load('app/cli/program')) as unknown as {
    runProgram: (...args: unknown[]) => Promise<number>;
  };
  let help = '';
  const write = (text: string): string => (help += text);
  const terminal = { environment: {}, out: write, error: write, input: () => Readable.from([]) };
  await runProgram([...words, '--help'], terminal);
  if (help.includes('--help-all')) {
    help = '';
    await runProgram([...words, '--help-all'], terminal);
  }
  // An unknown command gets the help of its parent, which would lead to the same command without end.
  const command = ['polymq', ...words].join(' ');
  if (!help.includes(`Usage: ${command}`)) throw new Error(`'${command}' has no help of its own:\n${help}`);
  const [options = '', commands = ''] = help.split('\nCommands:\n');
  const flags = [...options.matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)/gm)].flatMap(([, ...names]) =>
    names.filter(Boolean),
  );
  const lines = flags.map((flag) => `command ${command} ${flag}`);
  for (const [, word = ''] of commands.matchAll(/^ {2}(?!help)([a-z][\w-]*)/gm))
    lines.push(...(await commandLines(load, [...words, word])));
  return lines;
}

/** Stands in for a running connector where only the table of its routes is wanted. */
const anything: object = new Proxy(() => undefined, { get: () => anything, apply: () => anything });

/** An unknown name in `STRICT_POINTS` stops the start. Releases before 0.5.0 have no such names. */
async function strictPointLines(load: Load): Promise<string[]> {
  const names = await load('ops/config/gen/strict-names').then(
    (module): string[] => module['STRICT_POINT_NAMES']!,
    () => [],
  );
  return names.map((name) => `strict point ${name}`);
}

async function declaredLines(load: Load): Promise<string[]> {
  type Row = Record<string, string> & Record<'choices' | 'otherKeys' | 'otherEnvironments', string[]>;
  const table = async (path: string, name: string): Promise<Row[]> => (await load(path))[name]!;
  // The second path is that of the releases, from which the fixtures are recorded.
  const management = load('connectors/amqp/management/routes/index').catch(() =>
    load('connectors/amqp/management/all-routes'),
  );
  const { allRoutes } = (await management) as unknown as {
    allRoutes: (api: object) => { method: string; path: string[] }[];
  };
  return [
    ...(await strictPointLines(load)),
    ...Object.keys(await load('app/index')).map((name) => `export ${name}`),
    ...(await table('app/settings', 'SETTINGS')).flatMap((one) =>
      [one['key'], one['environment'], one['flag'], ...one.otherKeys, ...one.otherEnvironments]
        .concat(
          `${one['key']} = ${JSON.stringify(one['defaultValue'])}`,
          one.choices.map((choice) => `${one['key']} takes ${choice}`),
        )
        .map((name) => `setting ${name}`),
    ),
    ...(await table('connectors/native/rest/routes', 'ROUTES')).map(
      (one) => `route native-rest ${one['verb']} ${one['path']}`,
    ),
    ...(await table('connectors/gcp/rest/routes', 'REST_ROUTES')).map(
      (one) => `route gcp ${one['verb']} ${one['path']}`,
    ),
    ...allRoutes(anything).map(
      ({ method, path }) => `route amqp-management ${method} /api/${path.join('/')}`,
    ),
  ];
}

const sorted = (lines: readonly string[]): string[] => [...new Set(lines)].sort();

export async function surface(load: Load, portOf: PortOf): Promise<string[]> {
  const lines = [...(await declaredLines(load)), ...(await commandLines(load))];
  const connection = await connect(`amqp://127.0.0.1:${portOf('amqp')}`, { clientProperties: {} });
  const channel = await connection.createChannel();
  await channel.assertQueue('jobs');
  await channel.consume('jobs', () => undefined);
  // The properties of a client are its own.
  for (const asked of CALLS)
    lines.push(...(await answerLines(portOf, asked)).filter((line) => !line.includes('.client_properties.')));
  lines.push(...(await metricLines(portOf)));
  await connection.close();
  return sorted(lines);
}

export async function clusterSurface(portOf: PortOf): Promise<string[]> {
  const metrics = (await metricLines(portOf)).filter((line) => /polymq_(cluster|partition)/.test(line));
  return sorted([...(await answerLines(portOf, ['api', 'GET /api/v1/cluster'])), ...metrics]);
}

export function missingFrom(now: readonly string[], released: unknown): string[] {
  const present = new Set(now);
  return (released as string[]).filter((line) => !present.has(line));
}
