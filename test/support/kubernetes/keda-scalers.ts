// The calls that KEDA's scalers and KubeMQ's external scaler make for a trigger.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SQS } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import kafkajs, { type SASLOptions } from 'kafkajs';
import { expect } from 'vitest';
import { openAws } from '../uniform-clients/aws.ts';
import type { Endpoint } from '../uniform-clients/client.ts';
import { NO_RETRY } from '../uniform-clients/kafka-cluster.ts';
import { native } from '../uniform-clients/native.ts';
import { addressOf, Lifetime, openSocket } from '../uniform-clients/parts.ts';
import { seriesOf } from '../deploy-files/monitoring.ts';
import { temporaryFolder } from '../harness/folder.ts';
import { callApi, endpointAt, type Texts } from './examples.ts';

export interface Trigger {
  readonly type: string;
  readonly metadata: Texts;
  /** What its TriggerAuthentication supplies. */
  readonly parameters: Texts;
}

interface Scaler {
  /** The fields of `metadata` that `read` models, or that do not change the number. KEDA ignores a misspelt one. */
  readonly fields: string;
  read(trigger: Trigger, broker: Endpoint): Promise<number>;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** RabbitMQ's and Kafka's scalers have the same parameters. */
function endpointOf({ parameters }: Trigger, broker: Endpoint, address: string): Endpoint {
  const { tls, ca, username: user, password: token = '' } = parameters;
  return endpointAt(
    broker,
    address,
    tls === 'enable' ? ca : undefined,
    user === undefined ? undefined : { user, token },
  );
}

const rabbitmq: Scaler = {
  fields: 'host queueName mode value useRegex operation',
  async read(trigger, broker) {
    const { host = '', queueName = '', mode, useRegex, operation = 'sum' } = trigger.metadata;
    const { protocol, pathname } = new URL(host);
    const endpoint = endpointOf(trigger, broker, host);
    expect([mode, operation, pathname]).toEqual(['QueueLength', 'sum', '/']);
    expect(protocol.endsWith('s:')).toBe(endpoint.authority !== undefined);
    if (protocol.startsWith('amqp')) {
      const { host: hostname, port } = addressOf(endpoint, { listener: 'amqp' });
      const connection = await connect(
        {
          protocol: protocol.slice(0, -1),
          hostname,
          port,
          username: endpoint.login?.user,
          password: endpoint.login?.token,
        },
        { ca: endpoint.authority, servername: 'localhost' },
      );
      try {
        const channel = await connection.createChannel();
        return (await channel.on('error', () => undefined).checkQueue(queueName)).messageCount;
      } finally {
        await connection.close();
      }
    }
    const get = <T>(rest: string): Promise<T> =>
      callApi(endpoint, 'amqp-management', `GET /api/queues/%2F${rest}`);
    const name = encodeURIComponent(queueName);
    if (useRegex !== 'true') return (await get<{ messages: number }>(`/${name}`)).messages;
    const page = await get<{ items: { messages: number }[]; page_count: number }>(
      `?page=1&use_regex=true&pagination=false&name=${name}&page_size=100`,
    );
    expect(page.page_count).toBeLessThanOrEqual(1);
    return sum(page.items.map(({ messages }) => messages));
  },
};

const sqs: Scaler = {
  fields: 'awsEndpoint queueURL awsRegion queueLength',
  async read({ metadata, parameters }, broker) {
    const { awsEndpoint = '', queueURL, awsRegion = '' } = metadata;
    const login = { user: parameters['awsAccessKeyID']!, token: parameters['awsSecretAccessKey']! };
    // The authority is one of those that KEDA's pod trusts.
    const authority = awsEndpoint.startsWith('https:') ? broker.authority : undefined;
    const { config, cut } = openAws(endpointAt(broker, awsEndpoint, authority, login));
    const names = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'] as const;
    const { Attributes } = await new SQS({ ...config, region: awsRegion })
      .getQueueAttributes({ QueueUrl: queueURL, AttributeNames: [...names] })
      .finally(cut);
    return sum(names.map((name) => Number(Attributes?.[name])));
  },
};

const MECHANISMS: Texts = {
  plaintext: 'plain',
  scram_sha256: 'scram-sha-256',
  scram_sha512: 'scram-sha-512',
};

const kafka: Scaler = {
  fields: 'bootstrapServers sasl topic consumerGroup offsetResetPolicy lagThreshold',
  async read(trigger, broker) {
    const {
      bootstrapServers = '',
      sasl,
      topic = '',
      consumerGroup = '',
      offsetResetPolicy,
    } = trigger.metadata;
    const endpoint = endpointOf(trigger, broker, bootstrapServers);
    const login = {
      mechanism: MECHANISMS[sasl ?? ''],
      username: endpoint.login?.user,
      password: endpoint.login?.token,
    };
    const admin = new kafkajs.Kafka({
      brokers: [bootstrapServers],
      logLevel: kafkajs.logLevel.NOTHING,
      retry: NO_RETRY,
      connectionTimeout: 60_000,
      authenticationTimeout: 60_000,
      ...(sasl !== undefined && { sasl: login as SASLOptions }),
      // The broker advertises the Service, so every connection goes there.
      socketFactory: ({ onConnect }) =>
        openSocket(endpoint, { listener: 'kafka' }, new Lifetime()).once(
          endpoint.authority === undefined ? 'connect' : 'secureConnect',
          onConnect,
        ),
    }).admin();
    try {
      await admin.connect();
      const ends = await admin.fetchTopicOffsets(topic);
      const [committed] = await admin.fetchOffsets({ groupId: consumerGroup, topics: [topic] });
      return sum(
        ends.map(({ partition, high }) => {
          const offset = Number(committed?.partitions.find((one) => one.partition === partition)?.offset);
          if (offset !== -1) return Number(high) - offset;
          return offsetResetPolicy === 'earliest' ? Number(high) : 1;
        }),
      );
    } finally {
      await admin.disconnect();
    }
  },
};

const external: Scaler = {
  fields: 'scalerAddress kubemqAddress queueName targetWaiting tls certFile authToken',
  async read({ metadata }, broker) {
    const { kubemqAddress = '', queueName = '', tls, authToken } = metadata;
    const ClientID = 'kubemq-keda-scaler';
    const login = authToken === undefined ? undefined : { user: ClientID, token: authToken };
    const client = await native.connect(
      endpointAt(broker, kubemqAddress, tls === 'true' ? broker.authority : undefined, login),
    );
    try {
      await client.native.call('Ping', {});
      const reply = await client.native.ask({
        RequestID: '',
        ClientID,
        Channel: 'kubemq.cluster.internal.requests',
        Metadata: 'list-channels',
        Tags: { channel_type: 'queues', client_id: ClientID, search: queueName },
        Timeout: 10_000,
      });
      expect(reply.Error).toBe('');
      const channels = JSON.parse(reply.Body.toString()) as { name: string; outgoing: { waiting: number } }[];
      return channels.find(({ name }) => name === queueName)?.outgoing.waiting ?? 0;
    } finally {
      client.cut();
    }
  },
};

const SCALERS: Readonly<Record<string, Scaler>> = { rabbitmq, 'aws-sqs-queue': sqs, kafka, external };

/** The number by which KEDA would scale. */
export function readTrigger(trigger: Trigger, broker: Endpoint): Promise<number> {
  const scaler = SCALERS[trigger.type];
  if (scaler === undefined) throw new Error(`The scaler ${trigger.type} is not modelled`);
  expect(scaler.fields.split(' ')).toEqual(expect.arrayContaining(Object.keys(trigger.metadata)));
  return scaler.read(trigger, broker);
}

/** Has promtool evaluate a query on each node's `/metrics`, with the labels that a ServiceMonitor adds. It must give one sample. */
export function expectQueryResult(
  promtool: string,
  query: string,
  pages: readonly string[],
  value: number,
): void {
  const input = pages.flatMap((page, pod) =>
    seriesOf(page)
      .filter(({ name }) => query.includes(name))
      .map((series) => {
        const labels = { ...series.labels, namespace: 'default', service: 'polymq', pod: `polymq-${pod}` };
        const pairs = Object.entries(labels).map(([label, is]) => `${label}="${is}"`);
        return { series: `${series.name}{${pairs.join()}}`, values: String(series.value) };
      }),
  );
  const test = { expr: query, eval_time: '0m', exp_samples: [{ labels: '{}', value }] };
  const folder = temporaryFolder();
  try {
    const file = join(folder.path, 'query.yaml');
    writeFileSync(
      file,
      JSON.stringify({ tests: [{ interval: '1m', input_series: input, promql_expr_test: [test] }] }),
    );
    const { status, stdout, stderr } = spawnSync(promtool, ['test', 'rules', file], { encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
  } finally {
    folder.remove();
  }
}
