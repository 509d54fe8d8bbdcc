import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect as dial, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import {
  programArguments,
  spawnBroker,
  UNOPTIMIZED,
  type BrokerProcess,
} from '../../support/broker/process.ts';

const PATIENTLY = { timeout: 60_000 };
const CREATE = 'Action=CreateQueue&QueueName=late';

/** Sends the headers of a request without its body, so that the leader has begun to read it. */
async function halfRequest(node: BrokerProcess): Promise<Socket> {
  const socket = dial(node.port('aws'), '127.0.0.1').on('error', () => undefined);
  socket.write(
    `POST / HTTP/1.1\r\nhost: a\r\nexpect: 100-continue\r\ncontent-length: ${CREATE.length}\r\n\r\n`,
  );
  await once(socket, 'data');
  return socket;
}

const ask = (node: BrokerProcess, path: string): Promise<Response> =>
  fetch(`http://127.0.0.1:${node.port('api')}${path}`);

describe.skipIf(natsMissing !== undefined).each([1, 3])(
  'a node of a cluster with %i partition(s)',
  (partitions) => {
    let nats: NatsServers;
    let folder: ReturnType<typeof temporaryFolder>;
    const nodes: BrokerProcess[] = [];
    beforeEach(async () => {
      nats = await startNats();
      folder = temporaryFolder();
    });
    afterEach(async () => {
      await Promise.all(nodes.splice(0).map((one) => one.kill()));
      await nats.stop();
      folder.remove();
    });

    const cluster = () => ({
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: String(partitions),
    });

    async function node(
      line: 'ready' | 'standby',
      more: Record<string, string> = {},
    ): Promise<BrokerProcess> {
      // The grace period is longer than the test's timeout, so a test fails if the node waits for all of it.
      const environment = { ...cluster(), SHUTDOWN_GRACE_MS: '600000', ...more };
      const args = ['--connectors-aws-enable', '--connectors-amqp-enable'];
      // With several partitions, every node serves clients.
      const started = await spawnBroker({
        folder: folder.path,
        nodeFlags: UNOPTIMIZED,
        line: partitions > 1 ? 'ready' : line,
        args,
        environment,
      });
      nodes.push(started);
      return started;
    }

    it('as a standby finishes running calls before it stops, and disconnects only its own clients', async () => {
      await node('ready');
      const [standby, other] = await Promise.all([node('standby'), node('standby')]);
      const stays = await connect(`amqp://127.0.0.1:${other.port('amqp')}`);
      const goes = await connect(`amqp://127.0.0.1:${standby.port('amqp')}`);
      const told = new Promise((resolve) => goes.on('error', () => undefined).once('close', resolve));
      const request = await halfRequest(standby);
      const exited = standby.kill('SIGTERM');
      expect(await told).toMatchObject({ code: 320 });
      expect((await ask(standby, '/ready')).status).toBe(503);
      request.write(CREATE);
      expect((await request.toArray()).join('')).toMatch(
        /^HTTP.1.1 200.*Connection: close.*late<.QueueUrl>/s,
      );
      expect(await exited).toEqual({ code: 0, signal: null });
      await stays.createChannel();
      await stays.close();
    });

    it('as the leader lets no client delay the hand-over', async () => {
      // On a slow machine, a node that stalls for longer than its lease would leave the cluster.
      const lease = { NATS_LEASE_MS: '15000' };
      const owner = await node('ready', lease);
      await node('standby', lease);
      await expect
        .poll(async () => (await ask(owner, '/api/v1/cluster')).text(), PATIENTLY)
        .toContain('standby');
      const request = await halfRequest(owner);
      const rest = request.toArray().catch(() => []);
      expect(await owner.kill('SIGTERM')).toEqual({ code: 0, signal: null });
      // There must be no 408, which would mean that the node waited for the request to time out.
      expect(await rest).toEqual([]);
    });

    it('exits with the reason when its port is taken', async () => {
      const owner = await node('ready');
      const second = node('standby', { CONNECTORS_AWS_PORT: String(owner.port('aws')) });
      const said = await second.then(() => 'it waits', String);
      expect(said).toContain('EADDRINUSE');
      expect(said).not.toContain('Failed to follow the journal');
    });

    it('is alive and not ready while NATS is gone, and serves when it is back', async () => {
      const owner = await node('ready', { API_PORT: String(await freePort()) });
      expect((await ask(owner, '/ready/consumers')).status).toBe(200);
      await nats.kill(0);
      await expect
        .poll(async () => (await ask(owner, '/ready')).json(), PATIENTLY)
        .toMatchObject({ ready: false, reasons: ['NATS does not answer'] });
      // The node gives up its leadership and waits for NATS.
      await expect
        .poll(async () => (await ask(owner, '/ready/consumers')).json(), PATIENTLY)
        .toMatchObject({ ready: false, phase: 'starting' });
      expect((await ask(owner, '/ready/consumers')).status).toBe(503);
      expect((await ask(owner, '/health')).status).toBe(200);
      await nats.restart(0);
      await expect
        .poll(async () => (await ask(owner, '/ready')).json(), PATIENTLY)
        .toMatchObject({ ready: true, phase: 'serving' });
      await expect.poll(async () => (await ask(owner, '/ready/consumers')).status, PATIENTLY).toBe(200);
    });

    if (partitions === 1)
      it('exits with the reason when the cluster has more partitions', async () => {
        await node('ready', { NATS_PARTITIONS: String(partitions + 1) });
        const said = await node('standby').then(() => 'it serves', String);
        expect(said).toContain(`NATS_PARTITIONS: the cluster polymq has ${partitions + 1} partitions`);
      });
    else
      it('serves all partitions of a cluster that has more than its setting', async () => {
        const sqs = async (to: BrokerProcess, action: string, input: object): Promise<unknown> => {
          const headers = {
            'content-type': 'application/x-amz-json-1.0',
            'x-amz-target': `AmazonSQS.${action}`,
          };
          const url = `http://127.0.0.1:${to.port('aws')}`;
          return (await fetch(url, { method: 'POST', headers, body: JSON.stringify(input) })).json();
        };
        const first = await node('ready', { NATS_PARTITIONS: '6' });
        const urls: string[] = [];
        for (const QueueName of ['a', 'b', 'c', 'd', 'e', 'f']) {
          const { QueueUrl } = (await sqs(first, 'CreateQueue', { QueueName })) as { QueueUrl: string };
          await sqs(first, 'SendMessage', { QueueUrl, MessageBody: QueueUrl });
          urls.push(QueueUrl);
        }
        await first.kill();
        const second = await node('ready');
        for (const QueueUrl of urls)
          expect(await sqs(second, 'ReceiveMessage', { QueueUrl, WaitTimeSeconds: 10 })).toMatchObject({
            Messages: [{ Body: QueueUrl }],
          });
        const status = (await (await ask(second, '/api/v1/cluster')).json()) as { partitions: unknown[] };
        expect(status.partitions).toHaveLength(6);
      });

    it('refuses to export a cluster that does not exist', () => {
      const file = join(folder.path, 'backup.polymq');
      const env = { ...process.env, ...cluster(), NATS_NAME: 'mistyped' };
      const run = spawnSync(process.execPath, [...programArguments(), 'store', 'export', file], {
        env,
        encoding: 'utf8',
      });
      expect(run.stderr).toContain('NATS_NAME: there is no cluster named mistyped');
      expect([run.status, existsSync(file)]).toEqual([1, false]);
    });
  },
);
