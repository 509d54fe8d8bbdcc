import { ErrorCode } from '../wire/errors.ts';
import type { ToolClient } from './client.ts';
import { ownConfigs } from './configs.ts';
import { actionOf, check, CONNECTION, FLAG, TEXT, TEXTS, parseOptions, type ToolContext } from './options.ts';

const OPTIONS = {
  ...CONNECTION,
  create: FLAG,
  list: FLAG,
  describe: FLAG,
  alter: FLAG,
  delete: FLAG,
  topic: TEXT,
  partitions: TEXT,
  'replication-factor': TEXT,
  config: TEXTS,
  'if-not-exists': FLAG,
  'if-exists': FLAG,
  'exclude-internal': FLAG,
} as const;
const ACTIONS = ['create', 'list', 'describe', 'alter', 'delete'] as const;
const TIMEOUT_MS = 30_000;

type Options = ReturnType<typeof parseOptions<{ options: typeof OPTIONS }>>['values'];

/** The common uses of `kafka-topics`. */
export async function kafkaTopics(args: string[], { connect, print }: ToolContext): Promise<void> {
  const options = parseOptions({ args, options: OPTIONS }).values;
  const action = actionOf(options, ACTIONS);
  if (options.topic === undefined && action !== 'list' && action !== 'describe')
    throw new Error(`--${action} needs --topic`);
  if (action === 'alter' && options.partitions === undefined) throw new Error('--alter needs --partitions');
  if (action !== 'create' && (options.config ?? options['replication-factor']) !== undefined)
    throw new Error('--config and --replication-factor can be used only with --create');
  const client = await connect(options);
  if (action === 'create') return create(client, options, print);

  // As in Kafka's tool, --topic is a regular expression here, in which a comma means "or".
  const pattern = new RegExp(`^(?:${options.topic?.replaceAll(',', '|') ?? '.*'})$`);
  const topics = (await client.call('Metadata', 8, { topics: null })).topics
    .map((topic) => ({ ...topic, name: topic.name ?? '' }))
    .filter(({ name }) => pattern.test(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  if (
    topics.length === 0 &&
    action !== 'list' &&
    options.topic !== undefined &&
    options['if-exists'] !== true
  )
    throw new Error(`Topic '${options.topic}' does not exist`);
  for (const { name, partitions } of topics) {
    if (action === 'list') print(name);
    else if (action === 'delete')
      check((await client.call('DeleteTopics', 5, { topicNames: [name], timeoutMs: TIMEOUT_MS })).responses);
    else if (action === 'alter') {
      const wanted = [{ name, count: countOf(options, 'partitions'), assignments: null }];
      check((await client.call('CreatePartitions', 2, { topics: wanted, timeoutMs: TIMEOUT_MS })).results);
    } else {
      const replicas = partitions[0]?.replicaNodes.length ?? 0;
      const configs = (await ownConfigs(client, 'topics', name)).join();
      print(
        `Topic: ${name}\tPartitionCount: ${partitions.length}\tReplicationFactor: ${replicas}\tConfigs: ${configs}`,
      );
      for (const { partitionIndex, leaderId, replicaNodes, isrNodes } of partitions)
        print(
          `\tTopic: ${name}\tPartition: ${partitionIndex}\tLeader: ${leaderId}\tReplicas: ${replicaNodes.join()}\tIsr: ${isrNodes.join()}`,
        );
    }
  }
}

async function create(client: ToolClient, options: Options, print: ToolContext['print']): Promise<void> {
  const { topic: name = '', config = [] } = options;
  const configs = config.map((pair) => {
    const [, key, value = ''] = /^([^=]+)=(.*)$/.exec(pair) ?? [];
    if (key === undefined) throw new Error(`--config must have the form name=value, not '${pair}'`);
    return { name: key, value };
  });
  const counts = {
    numPartitions: countOf(options, 'partitions'),
    replicationFactor: countOf(options, 'replication-factor'),
  };
  const { topics } = await client.call('CreateTopics', 5, {
    topics: [{ name, configs, ...counts }],
    timeoutMs: TIMEOUT_MS,
  });
  if (topics[0]?.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && options['if-not-exists'] === true) return;
  check(topics);
  print(`Created topic ${name}.`);
}

/** -1 asks for the broker's default. */
function countOf(options: Options, name: 'partitions' | 'replication-factor'): number {
  const text = options[name];
  if (text === undefined) return -1;
  if (!/^[1-9]\d{0,3}$/.test(text))
    throw new Error(`--${name} must be a number from 1 to 9999, not '${text}'`);
  return Number(text);
}
