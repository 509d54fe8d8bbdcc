import {
  CreateQueueCommand,
  DeleteMessageBatchCommand,
  DeleteMessageCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { runProgram } from '../../../src/app/cli/program.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';

const SENDERS = 4;
const QUEUE = 'orders';

/** Sends messages through any serving node until it is stopped, and records which were confirmed. */
class Load {
  readonly confirmed = new Set<string>();
  /** The longest time without a confirmed send, and the time of the last one. */
  longestPauseMs = 0;
  readonly #client: () => SQSClient;
  #isStopped = false;
  #sent = 0;
  #lastAt = performance.now();
  readonly #name: string;
  readonly #senders: Promise<void>[];

  constructor(name: string, client: () => SQSClient) {
    this.#name = name;
    this.#client = client;
    this.#senders = Array.from({ length: SENDERS }, () => this.#send());
  }

  async until(count: number): Promise<void> {
    while (this.confirmed.size < count) await new Promise((resolve) => setTimeout(resolve, 10));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#senders);
  }

  async #send(): Promise<void> {
    while (!this.#isStopped) {
      const body = `${this.#name}-${this.#sent++}`;
      try {
        await this.#client().send(new SendMessageCommand({ QueueUrl: QUEUE, MessageBody: body }));
        const now = performance.now();
        this.longestPauseMs = Math.max(this.longestPauseMs, now - this.#lastAt);
        this.#lastAt = now;
        this.confirmed.add(body);
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
  }
}

const clients = new Map<number, SQSClient>();

/** The port that the node logged most recently. */
function portOf(broker: BrokerProcess, listener: string): number {
  const line = broker.lines.findLast(({ addresses }) => addresses !== undefined);
  const addresses = line?.['addresses'] as Readonly<Record<string, string>>;
  return Number(addresses[listener]?.split(':').at(-1));
}

/** A client for the node's most recent port. A node that restarts gets new ports. */
function clientOf(broker: BrokerProcess): SQSClient {
  const port = portOf(broker, 'aws');
  const client = clients.get(port) ?? newClient(port);
  clients.set(port, client);
  return client;
}

function newClient(port: number): SQSClient {
  return new SQSClient({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
    maxAttempts: 1,
    useQueueUrlAsEndpoint: false,
    requestHandler: { requestTimeout: 3000 },
  });
}

/** Receives and deletes all messages of the queue. */
async function drain(client: SQSClient): Promise<Set<string>> {
  const found = new Set<string>();
  const take = async (): Promise<void> => {
    for (;;) {
      const { Messages = [] } = await client.send(
        new ReceiveMessageCommand({ QueueUrl: QUEUE, MaxNumberOfMessages: 10, WaitTimeSeconds: 1 }),
      );
      if (Messages.length === 0) return;
      for (const { Body = '' } of Messages) found.add(Body);
      const entries = Messages.map(({ ReceiptHandle }, i) => ({ Id: `${i}`, ReceiptHandle }));
      await client.send(new DeleteMessageBatchCommand({ QueueUrl: QUEUE, Entries: entries }));
    }
  };
  await Promise.all(Array.from({ length: 8 }, take));
  return found;
}

/** Runs a command in this process and returns its output. */
async function runCli(args: readonly string[]): Promise<string> {
  let printed = '';
  const code = await runProgram(args, {
    environment: {},
    out: (text) => (printed += text),
    error: (text) => (printed += text),
    interactive: false,
    input: () => process.stdin,
    clock: new SystemClock(),
  });
  expect(code, printed).toBe(0);
  return printed;
}

describe.skipIf(natsMissing !== undefined)('nodes with one partition on three NATS servers', () => {
  let nats: NatsServers;
  const folder = temporaryFolder();
  const nodes: BrokerProcess[] = [];
  beforeAll(async () => {
    nats = await startNats({ servers: 3 });
  });
  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    await nats.stop();
    folder.remove();
  });

  async function node(line: 'ready' | 'standby'): Promise<BrokerProcess> {
    const started = await spawnBroker({
      folder: folder.path,
      nodeFlags: UNOPTIMIZED,
      line,
      args: [],
      environment: {
        STORE_ENGINE: 'nats',
        NATS_URL: nats.url,
        NATS_PARTITIONS: '1',
        CONNECTORS_AWS_ENABLE: 'true',
        GRPC_ENABLE: 'true',
      },
    });
    nodes.push(started);
    return started;
  }

  /** Whether the node is the leader and its connectors are running. */
  function serves(broker: BrokerProcess): boolean {
    return broker.lines.some((line) => line['message'] === 'ready');
  }

  /** The Unix time in ms at which the node became the leader, according to its log. */
  function whenOwner(broker: BrokerProcess): number {
    const line = broker.lines.findLast((one) => one['message'] === 'This node is now the leader');
    return line === undefined ? 0 : Date.parse(String(line['time']));
  }

  /** The Unix time in ms at which the node had released its leadership, according to its log. */
  function stoppedWallMs(broker: BrokerProcess): number {
    return Date.parse(String(broker.lines.findLast((one) => one['message'] === 'stopped')?.['time']));
  }

  /** Index of the server that leads the journal's stream. */
  async function leader(): Promise<number> {
    const nc = await connect({ servers: nats.url.split(',') });
    try {
      const info = await (await jetstreamManager(nc)).streams.info('polymq-journal-0');
      return nats.names.indexOf(info.cluster?.leader ?? '');
    } finally {
      await nc.close();
    }
  }

  it('serves through every node, and loses no confirmed message when the leader is killed or stopped or a NATS server is killed', async ({
    onTestFailed,
  }) => {
    let stage = 'the start';
    // On failure, print which wait timed out and each node's last log lines.
    onTestFailed(() => {
      const said = nodes.map(({ lines }, i) => `node ${i + 1}: ${JSON.stringify(lines.slice(-8), null, 1)}`);
      console.error(`it failed during ${stage}\n${said.join('\n')}`);
    });
    const first = await node('ready');
    await clientOf(first).send(new CreateQueueCommand({ QueueName: QUEUE }));
    const second = await node('standby');
    const third = await node('standby');

    // A message received through one node is settled through another.
    await clientOf(second).send(new SendMessageCommand({ QueueUrl: QUEUE, MessageBody: 'x' }));
    const receive = new ReceiveMessageCommand({ QueueUrl: QUEUE, WaitTimeSeconds: 5 });
    const { Messages: [taken] = [] } = await clientOf(first).send(receive);
    expect(taken?.Body).toBe('x');
    const { ReceiptHandle } = taken ?? {};
    await clientOf(third).send(new DeleteMessageCommand({ QueueUrl: QUEUE, ReceiptHandle }));
    expect((await drain(clientOf(second))).size).toBe(0);
    const status = (asked: BrokerProcess) =>
      runCli(['cluster', 'status', '--api', `http://127.0.0.1:${portOf(asked, 'api')}`]);
    for (const asked of [first, second])
      await expect.poll(() => status(asked), { timeout: 30_000 }).not.toContain('loading');
    for (const path of ['/ready', '/health'])
      expect((await fetch(`http://127.0.0.1:${portOf(second, 'api')}${path}`)).status).toBe(200);

    // All nodes report the same cluster status, also through the command line.
    for (const asked of [first, second]) {
      const shown = await status(asked);
      expect(shown).toMatch(/ owner +1 +0\n/);
      expect(shown.match(/ standby +0 +\d+\n/g)).toHaveLength(2);
    }
    const readMetrics = async () => (await fetch(`http://127.0.0.1:${portOf(first, 'api')}/metrics`)).text();
    const metrics = await readMetrics();
    expect(metrics).toContain('polymq_cluster_members{role="owner"} 1');
    expect(metrics).toContain('polymq_cluster_members{role="standby"} 2');
    // The gauge is 0 while a renewal is late, and a whole number has no decimal point.
    const leaseLeftSeconds = async () =>
      Number(/^polymq_cluster_lease_left_seconds (\S+)$/m.exec(await readMetrics())?.[1]);
    await expect
      .poll(leaseLeftSeconds, { timeout: 30_000 })
      .toSatisfy((seconds: number) => seconds > 0 && seconds < 2);

    // From here on, nodes stop and start while the clients stay with one surviving node. Its ports change when it
    // becomes the leader.
    const owner = (): BrokerProcess => [second, third].find(serves) ?? second;
    const other = (): BrokerProcess => (owner() === second ? third : second);
    stage = 'the load in front of the kill';
    const killed = new Load('killed', () => clientOf(third));
    await killed.until(300);
    const killedAt = performance.now();
    await first.kill('SIGKILL');
    stage = 'the take-over after the kill';
    while (!serves(second) && !serves(third)) await new Promise((resolve) => setTimeout(resolve, 10));
    stage = 'the load behind the kill';
    const takeoverMs = performance.now() - killedAt;
    await killed.until(killed.confirmed.size + 200);
    await killed.stop();

    stage = 'the hand-over';
    const heir = other();
    const leaving = owner();
    const fourth = await node('standby');
    const polite = new Load('polite', () => clientOf(fourth));
    await polite.until(200);
    const exited = leaving.kill('SIGTERM');
    while (!serves(heir) && !serves(fourth)) await new Promise((resolve) => setTimeout(resolve, 10));
    expect(await exited).toEqual({ code: 0, signal: null });
    const handOverMs = Math.max(whenOwner(heir), whenOwner(fourth)) - stoppedWallMs(leaving);
    await polite.until(polite.confirmed.size + 200);
    await polite.stop();

    stage = 'the loss of a NATS server';
    const server = new Load('server', () => clientOf(fourth));
    await server.until(200);
    const leading = await leader();
    await nats.kill(leading);
    await server.until(server.confirmed.size + 300);
    await nats.restart(leading);
    await server.until(server.confirmed.size + 100);
    await server.stop();

    // The pauses are reported but not asserted, because they depend on the machine.
    const pauses = [killed, polite, server].map(({ longestPauseMs }) => longestPauseMs.toFixed(0));
    console.log(
      `takeover after a crash ${takeoverMs.toFixed(0)} ms, owner ${handOverMs} ms after the other had stopped; longest pause of ` +
        `clients on another node: crash ${pauses[0]} ms, hand-over ${pauses[1]} ms, a NATS server gone ${pauses[2]} ms`,
    );
    stage = 'taking everything out';
    const found = await drain(clientOf(fourth));
    for (const load of [killed, polite, server])
      expect([...load.confirmed].filter((body) => !found.has(body))).toEqual([]);
  });
});
