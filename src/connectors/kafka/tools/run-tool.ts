// Small stand-ins for the Kafka commands that compose files run in health checks and init containers. Only the dev image has them.
import { basename } from 'node:path';
import { APIS } from '../wire/codec.ts';
import { kafkaAcls } from './acls.ts';
import { ToolClient } from './client.ts';
import { kafkaConfigs } from './configs.ts';
import { logIn, readLogin } from './login.ts';
import { CONNECTION, parseOptions, type ToolContext } from './options.ts';
import { kafkaTopics } from './topics.ts';

/** How long a command waits for the broker and its answers, as in Kafka's tools. */
const WAIT_MS = 60_000;

const TOOLS: Readonly<Record<string, (args: string[], context: ToolContext) => Promise<void>>> = {
  'kafka-topics': kafkaTopics,
  'kafka-acls': kafkaAcls,
  'kafka-configs': kafkaConfigs,

  async 'kafka-broker-api-versions'(args, { connect, print }) {
    const client = await connect(parseOptions({ args, options: CONNECTION }).values);
    const { apiKeys } = await client.call('ApiVersions', 0, {});
    const lines = apiKeys.map(({ apiKey, minVersion, maxVersion }) => {
      const name = Object.values(APIS).find(({ key }) => key === apiKey)?.name ?? 'UNKNOWN';
      return `\t${name}(${apiKey}): ${minVersion} to ${maxVersion}`;
    });
    for (const { host, port, nodeId } of (await clusterOf(client)).brokers)
      print(`${host}:${port} (id: ${nodeId} rack: null) -> (\n${lines.join(',\n')}\n)`);
  },

  async 'kafka-cluster'(args, { connect, print }) {
    const { values, positionals } = parseOptions({ args, options: CONNECTION, allowPositionals: true });
    if (positionals.join(' ') !== 'cluster-id')
      throw new Error("Polymq's dev image supports only `cluster-id`");
    print(`Cluster ID: ${(await clusterOf(await connect(values))).clusterId ?? ''}`);
  },

  /** Confluent's command for waiting. */
  async cub(args, { connect }) {
    const { values, positionals } = parseOptions({ args, options: CONNECTION, allowPositionals: true });
    const [, count, seconds] = /^kafka-ready (\d+) (\d{1,6})$/.exec(positionals.join(' ')) ?? [];
    if (count === undefined)
      throw new Error("Polymq's dev image supports only `kafka-ready -b HOST:PORT BROKERS SECONDS`");
    const { brokers } = await clusterOf(await connect(values, Number(seconds) * 1000));
    if (brokers.length < Number(count))
      throw new Error(`Expected ${count} brokers, but found ${brokers.length}`);
  },
};

const clusterOf = (client: ToolClient) => client.call('Metadata', 8, { topics: [] });

/** Runs the command that `program` names, with or without `.sh`, and resolves with its exit code. */
export async function runTool(
  [program = '', ...args]: readonly string[],
  { out, error }: Readonly<Record<'out' | 'error', (text: string) => void>>,
): Promise<number> {
  const name = basename(program, '.sh');
  let client: ToolClient | undefined;
  const connect: ToolContext['connect'] = async (options, waitMs = WAIT_MS) => {
    const { 'bootstrap-server': servers, 'command-config': path } = options;
    if (servers === undefined) throw new Error('Give the broker as --bootstrap-server HOST:PORT');
    const login = path === undefined ? undefined : readLogin(path);
    client = await ToolClient.connect(servers, AbortSignal.timeout(waitMs));
    if (login !== undefined) await logIn(client, login);
    return client;
  };
  try {
    const tool = TOOLS[name];
    if (tool === undefined) throw new Error(`Polymq's dev image has only ${Object.keys(TOOLS).join(', ')}`);
    await tool(args, { connect, print: (line) => out(`${line}\n`) });
    return 0;
  } catch (caught) {
    const { code, message } = caught as NodeJS.ErrnoException;
    const option = code === 'ERR_PARSE_ARGS_UNKNOWN_OPTION' ? /'.+?'/.exec(message)?.[0] : undefined;
    const isForZooKeeper = option === "'--zookeeper'" || option === "'--authorizer-properties'";
    const advice = isForZooKeeper
      ? 'Polymq has no ZooKeeper, so give the broker as --bootstrap-server'
      : "Run Kafka's own command from Kafka's image";
    const unsupported = `The stand-in in Polymq's dev image does not support the option ${option ?? ''}. ${advice}`;
    error(`${name}: ${option === undefined ? message : unsupported}\n`);
    return 1;
  } finally {
    client?.close();
  }
}
