import { SNSClient } from '@aws-sdk/client-sns';
import {
  CreateQueueCommand,
  DeleteMessageCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
  type Message,
  type ReceiveMessageCommandInput,
  type SendMessageCommandInput,
  type SendMessageCommandOutput,
} from '@aws-sdk/client-sqs';
import * as v from 'valibot';
import { ClusterRoot } from '../../../src/app/cluster/root.ts';
import type { ManualClock } from '../../../src/base/clock.ts';
import { SystemClock, type Clock } from '../../../src/base/clock.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { awsConfigSchema } from '../../../src/connectors/aws/config/config.ts';
import type { AwsConfig } from '../../../src/connectors/aws/config/config.ts';
import type { Connector, ConnectorStatus } from '../../../src/connectors/kit/connector.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { startConnector, withConnectors } from '../../support/broker/access.ts';
import { clusterUrl, isBalanced, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { startServer } from '../../support/broker/server.ts';
import { MemoryJournal } from '../../../src/journal/memory/memory-journal.ts';

/** The AWS connector on a broker, with Amazon's SDK clients for it. */
export interface AwsServer {
  readonly broker: Broker & Pick<OpenBroker, 'drain'>;
  /** Absent in a cluster. */
  readonly journal?: MemoryJournal;
  /** In a cluster, this is the connector that clients connect to, with the counters of all nodes. */
  readonly connector: Pick<Connector, 'status' | 'drain'>;
  readonly port: number;
  readonly url: string;
  /** Clients of AWS's JavaScript SDK; only the endpoint differs from what talks to AWS. */
  readonly sqs: SQSClient;
  readonly sns: SNSClient;
  stop(): Promise<void>;
}

interface AwsServerOptions {
  readonly clock?: Clock;
  readonly config?: Partial<AwsConfig>;
  readonly log?: Log;
  /** Uses a single broker in memory, even when the tests run against a cluster. */
  readonly alone?: boolean;
}

type Served = Pick<AwsServer, 'broker' | 'journal' | 'connector' | 'port' | 'stop'>;

/** Pass Amazon's clients a copy, because they modify it. */
export const CREDENTIALS = Object.freeze({ accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'secret' });

/** Starts the connector on a broker in memory or, with `npm run test:cluster`, on a node that leads no partition. */
export async function startAwsServer(options: AwsServerOptions = {}): Promise<AwsServer> {
  const served = await (clusterUrl === undefined || options.alone === true
    ? startSingleNode(options)
    : startInCluster(options));
  const url = `http://127.0.0.1:${served.port}`;
  const client = { endpoint: url, region: 'us-east-1', credentials: { ...CREDENTIALS }, maxAttempts: 1 };
  const sqs = new SQSClient(client);
  const sns = new SNSClient(client);
  return {
    ...served,
    url,
    sqs,
    sns,
    stop: async () => {
      sqs.destroy();
      sns.destroy();
      await served.stop();
    },
  };
}

async function startSingleNode(options: AwsServerOptions): Promise<Served> {
  const clock = options.clock ?? new SystemClock();
  const journal = new MemoryJournal();
  const broker = await openBroker({ journal, clock, log: silentLog });
  const aws = v.parse(awsConfigSchema, {
    enable: true,
    port: 0,
    webhookAllow: 'loopback',
    ...options.config,
  });
  const { connector, addresses } = await startConnector('aws', withConnectors({ aws }), {
    broker,
    clock,
    log: options.log ?? silentLog,
    version: '0.0.0',
  });
  return {
    broker,
    journal,
    connector,
    port: addresses[0]?.port ?? 0,
    stop: async () => {
      await connector.drain(0);
      await connector.stop();
      await broker.close();
    },
  };
}

async function startInCluster({ clock, log, config }: AwsServerOptions): Promise<Served> {
  const running = (await startServer({
    connectors: ['aws'],
    config: { connectors: { aws: { ...config } }, nats: { replicas: 1 } },
    ...(clock !== undefined && { clock }),
    ...(log !== undefined && { log }),
  })) as ForwardedBroker;
  const connectors = running.nodes.flatMap((node) => (node instanceof ClusterRoot ? node.connectors : []));
  const [first] = connectors as [Connector];
  const status = (): ConnectorStatus => {
    const { connections, counters } = first.status();
    const sum = (name: string): number =>
      connectors.reduce((all, one) => all + (one.status().counters[name] ?? 0), 0);
    return {
      connections,
      counters: Object.fromEntries(Object.keys(counters).map((name) => [name, sum(name)])),
    };
  };
  const drain = async (graceMs: number): Promise<void> => {
    await Promise.all((isBalanced ? connectors : [first]).map((one) => one.drain(graceMs)));
  };
  return {
    broker: running.broker as AwsServer['broker'],
    connector: { status, drain },
    port: running.address('aws').port,
    stop: () => running.stop(0),
  };
}

/** Advances the clock in steps that are shorter than any of the broker's deadlines, and lets its calls run in between. */
export async function pass(clock: ManualClock, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 100) {
    clock.advance(Math.min(100, left));
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Advances the clock until a call that waits for it has finished. */
export async function whileTimePasses<T>(clock: ManualClock, call: Promise<T>): Promise<T> {
  const state = { answered: false };
  const seen = call.finally(() => (state.answered = true));
  while (!state.answered) {
    await new Promise((resolve) => setTimeout(resolve, 2));
    clock.advance(50);
  }
  return seen;
}

/** The error of a call that must fail: its code in both protocols, and its status. */
export async function refusal(
  call: Promise<unknown>,
): Promise<{ code: string; status: number; message: string }> {
  try {
    await call;
  } catch (error) {
    const { name, message, $metadata } = error as Error & { $metadata?: { httpStatusCode?: number } };
    return { code: name, status: $metadata?.httpStatusCode ?? 0, message };
  }
  throw new Error('the call passed');
}

/** Short forms of the calls most tests make. */
export class Queues {
  readonly #server: Pick<AwsServer, 'sqs'>;
  #names = 0;

  constructor(server: Pick<AwsServer, 'sqs'>) {
    this.#server = server;
  }

  /** Creates a queue and returns its URL. A FIFO queue's name gets its suffix. */
  async create(attributes: Record<string, string> = {}, name = `q${++this.#names}`): Promise<string> {
    const QueueName = attributes['FifoQueue'] === 'true' ? `${name}.fifo` : name;
    const command = new CreateQueueCommand({ QueueName, Attributes: attributes });
    return (await this.#server.sqs.send(command)).QueueUrl ?? '';
  }

  send(
    url: string,
    body: string,
    more: Partial<SendMessageCommandInput> = {},
  ): Promise<SendMessageCommandOutput> {
    return this.#server.sqs.send(new SendMessageCommand({ QueueUrl: url, MessageBody: body, ...more }));
  }

  /** Up to ten messages with all their system attributes. */
  async receive(url: string, more: Partial<ReceiveMessageCommandInput> = {}): Promise<readonly Message[]> {
    const command = new ReceiveMessageCommand({
      QueueUrl: url,
      MaxNumberOfMessages: 10,
      MessageSystemAttributeNames: ['All'],
      ...more,
    });
    return (await this.#server.sqs.send(command)).Messages ?? [];
  }

  async delete(url: string, { ReceiptHandle }: Message): Promise<void> {
    await this.#server.sqs.send(new DeleteMessageCommand({ QueueUrl: url, ReceiptHandle }));
  }
}

export function bodies(messages: readonly Message[]): readonly (string | undefined)[] {
  return messages.map(({ Body }) => Body);
}
