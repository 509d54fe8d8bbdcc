// Testcontainers' own modules start the dev image through Podman's Docker API, and real clients use the containers.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SQS } from '@aws-sdk/client-sqs';
import { PubSub, type Message } from '@google-cloud/pubsub';
import { connect } from 'amqplib';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { kafkaRoundTrip } from '../../support/protocol-helpers/kafka-round-trip.ts';
import { serviceBusRoundTrip } from '../../support/protocol-helpers/service-bus.ts';
import { podman } from './podman.ts';
import { CLIENTS, DEV_IMAGE, JARS, SCRATCH } from './workspace.ts';

interface Started {
  getConnectionUri(): string;
  getConnectionString(): string;
  getAmqpUrl(): string;
  getEmulatorEndpoint(): string;
  getMappedPort(port: number): number;
  stop(): Promise<unknown>;
}
type Module = Record<string, new (image: string) => { start(): Promise<Started> }>;
interface ServiceBusContainer {
  acceptLicense(): this;
  withConfig(config: string): this;
  withMssqlContainer(container: unknown): this;
  start(): Promise<Started>;
}
interface Generic {
  withCommand(command: string[]): unknown;
}
interface Inspection {
  HostConfig: { PortBindings: Record<string, unknown[] | null> };
}
interface RuntimeClient {
  container: { inspect: (container: unknown) => Promise<Inspection> };
}

const load = createRequire(join(CLIENTS, 'package.json'));
const SOCKET = join(SCRATCH, 'podman.sock');

/** Podman 4.3 lists an image's unpublished ports as bindings without an address, and Testcontainers would wait for them to get one. */
async function hideUnpublishedPorts(): Promise<void> {
  const library = load('testcontainers') as { getContainerRuntimeClient(): Promise<RuntimeClient> };
  const { container } = await library.getContainerRuntimeClient();
  const inspect = container.inspect.bind(container);
  container.inspect = async (which) => {
    const result = await inspect(which);
    const bindings = Object.entries(result.HostConfig.PortBindings);
    result.HostConfig.PortBindings = Object.fromEntries(bindings.filter(([, hosts]) => hosts?.length));
    return result;
  };
}

async function start(module: string, className: string, image = DEV_IMAGE): Promise<Started> {
  const Container = (load(`@testcontainers/${module}`) as Module)[className]!;
  const started = await new Container(image).start();
  onTestFinished(async () => {
    await started.stop();
  });
  return started;
}

describe('Testcontainers', () => {
  beforeAll(async () => {
    const service = spawn('podman', ['system', 'service', '--time=0', `unix://${SOCKET}`], {
      stdio: 'ignore',
    });
    await vi.waitUntil(() => existsSync(SOCKET), { timeout: 60_000 });
    vi.stubEnv('DOCKER_HOST', `unix://${SOCKET}`);
    vi.stubEnv('TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE', SOCKET);
    vi.stubEnv('TESTCONTAINERS_HOST_OVERRIDE', '127.0.0.1');
    // Its clean-up container is an image from a registry.
    vi.stubEnv('TESTCONTAINERS_RYUK_DISABLED', 'true');
    await hideUnpublishedPorts();
    return () => void service.kill();
  });

  it("LocalStack's module: an SQS client sends and receives", async () => {
    const container = await start('localstack', 'LocalstackContainer');
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
    const sqs = new SQS({ endpoint: container.getConnectionUri(), region: 'us-east-1', credentials });
    const { QueueUrl } = await sqs.createQueue({ QueueName: 'orders' });
    await sqs.sendMessage({ QueueUrl, MessageBody: 'hello' });
    const { Messages } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 5 });
    sqs.destroy();
    expect(Messages).toMatchObject([{ Body: 'hello' }]);
  });

  it("RabbitMQ's module: an AMQP client publishes and gets", async () => {
    const connection = await connect((await start('rabbitmq', 'RabbitMQContainer')).getAmqpUrl());
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('jobs');
    channel.sendToQueue('jobs', Buffer.from('hello'));
    await channel.waitForConfirms();
    const message = await channel.get('jobs', { noAck: true });
    await connection.close();
    expect(message).toMatchObject({ content: Buffer.from('hello') });
  });

  it("Kafka's module: a client produces and consumes in a group", async () => {
    // The module reads the tag as a version of Confluent's image.
    await podman('tag', DEV_IMAGE, 'polymq:8.0.0');
    const container = await start('kafka', 'KafkaContainer', 'polymq:8.0.0');
    await podman('untag', DEV_IMAGE, 'polymq:8.0.0');
    expect(await kafkaRoundTrip(`127.0.0.1:${container.getMappedPort(9093)}`, 'hello')).toBe('hello');
  });

  it.skipIf(!existsSync(JARS))(
    "Kafka's two modules for Java: the Java client produces and consumes",
    async () => {
      const options = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', join(JARS, '*')];
      const program = join(import.meta.dirname, 'KafkaModules.java');
      const { stdout } = await promisify(execFile)('java', [...options, program, DEV_IMAGE]);
      expect(stdout).toBe('apache\nconfluent\n');
    },
  );

  it("Service Bus's module: the SDK uses a queue of its Config.json", async () => {
    const { GenericContainer } = load('testcontainers') as {
      GenericContainer: new (image: string) => Generic;
    };
    const { AzureServiceBusContainer } = load('@testcontainers/azureservicebus') as {
      AzureServiceBusContainer: new (image: string) => ServiceBusContainer;
    };
    const container = await new AzureServiceBusContainer(DEV_IMAGE)
      .acceptLicense()
      // The module insists on starting a container for SQL Server.
      .withMssqlContainer(new GenericContainer(DEV_IMAGE).withCommand(['sleep', 'infinity']))
      .withConfig(JSON.stringify({ UserConfig: { Namespaces: [{ Queues: [{ Name: 'orders' }] }] } }))
      .start();
    onTestFinished(async () => {
      await container.stop();
    });
    expect(await serviceBusRoundTrip(container.getConnectionString(), 'hello')).toBe('hello');
  });

  it("the Pub/Sub emulator's module: a client publishes and streams", async () => {
    const container = await start('gcloud', 'PubSubEmulatorContainer');
    const client = new PubSub({
      projectId: 'shop',
      apiEndpoint: container.getEmulatorEndpoint(),
      emulatorMode: true,
    });
    const [topic] = await client.createTopic('orders');
    const [subscription] = await topic.createSubscription('billing');
    await topic.publishMessage({ data: Buffer.from('hello') });
    const [message] = (await once(subscription, 'message')) as [Message];
    message.ack();
    await subscription.close();
    await client.close();
    expect(message.data.toString()).toBe('hello');
  });
});
