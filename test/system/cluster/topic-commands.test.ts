import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { bodies } from '../../clients/aws/aws-server.ts';
import { runCli } from '../../support/broker/cli.ts';
import { startForwarded, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';

/** Enough channels for every partition to get one. */
const CHANNELS = 5;
const SOON = { timeout: 10_000 };

describe.skipIf(natsMissing !== undefined)(
  'the command line with topics in a cluster with partitions',
  () => {
    const folder = temporaryFolder();
    let nats: NatsServers;
    let cluster: ForwardedBroker;
    let sdk: SdkClients;
    const polymq = (node: RunningBroker, line: string) => runCli(node, line.split(' '));

    beforeAll(async () => {
      nats = await startNats();
      const config = {
        host: '127.0.0.1',
        api: { port: 0 },
        grpc: { port: 0 },
        rest: { port: 0 },
        connectors: {
          aws: { enable: true, port: 0 },
          gcp: { enable: true },
          pubSub: { port: 0 },
          amqp: { enable: true, port: 0 },
        },
        nats: { replicas: 1 },
      };
      cluster = await startForwarded({ config }, folder.path, nats.url);
      sdk = new SdkClients(cluster);
    });
    afterAll(async () => {
      await sdk.close();
      await cluster.stop(0);
      await nats.stop();
      folder.remove();
    });

    it('searches, edits and redrives messages between partitions through every node', async () => {
      const urls: string[] = [];
      for (let i = 0; i < CHANNELS; i++) urls.push(await sdk.queues.create({}, `hop${i}`));
      await sdk.queues.send(urls[0] ?? '', 'at0');
      for (let i = 1; i < CHANNELS; i++) {
        const node = cluster.nodes[i % cluster.nodes.length] as RunningBroker;
        const found = await polymq(node, `search sqs.hop${i - 1} at${i - 1} --json`);
        const { ref } = JSON.parse(found.out) as { ref: string };
        const redriven = await polymq(node, `redrive sqs.hop${i - 1} ${ref} --to sqs.hop${i} --body at${i}`);
        expect(redriven).toEqual({ code: 0, out: '1 message redriven\n', error: '' });
        await expect.poll(async () => (await polymq(node, `search sqs.hop${i}`)).code, SOON).toBe(0);
      }
      const left = await Promise.all(urls.map((url) => sdk.queues.receive(url)));
      expect(left.map(bodies)).toEqual([[], [], [], [], ['at4']]);
    });

    it('publishes to Pub/Sub topics on every partition through every node', async () => {
      for (let i = 0; i < CHANNELS; i++) {
        await sdk.pubSubTopic(`topic${i}`);
        for (const node of cluster.nodes) expect((await polymq(node, `send gcp.topic${i} hi`)).code).toBe(0);
        expect(await sdk.pull(`topic${i}`)).toHaveLength(cluster.nodes.length);
      }
    });

    it('publishes to standard and FIFO SNS topics through every node, in order and without duplicates', async () => {
      await sdk.snsTopic('news');
      const url = await sdk.snsTopic('steps', { fifo: true, subscription: { RawMessageDelivery: 'true' } });
      for (const [i, node] of cluster.nodes.entries()) {
        expect((await polymq(node, 'send sns.news hi')).code).toBe(0);
        expect((await polymq(node, `send sns.steps.fifo step${i} --group g --dedup-id ${i}`)).code).toBe(0);
        expect((await polymq(node, 'send sns.steps.fifo duplicate --group g --dedup-id 0')).code).toBe(0);
        expect((await polymq(node, 'send sns.steps.fifo hi --group ä --dedup-id x')).error).toContain(
          'MessageGroupId',
        );
      }
      for (const queue of ['sqs.news-inbox', 'sqs.steps-inbox.fifo'])
        await expect.poll(() => cluster.broker.queueStats(channelName(queue))?.ready, SOON).toBe(3);
      expect(bodies(await sdk.queues.receive(url))).toEqual(['step0', 'step1', 'step2']);
    });

    it('knows AMQP queues on the nodes that do not run the AMQP connector', async () => {
      const connection = await connect(`amqp://127.0.0.1:${cluster.address('amqp').port}`);
      const channel = await connection.createChannel();
      await channel.assertQueue('durable', { durable: true });
      await channel.assertQueue('transient', { durable: false });
      await connection.close();
      for (const node of cluster.nodes) {
        for (const name of ['amqp.default.durable', 'amqp.default.transient']) {
          expect((await polymq(node, `send ${name} hi`)).error).toBe('');
          expect((await polymq(node, `send ${name}x hi`)).error).toContain(`Did you mean '${name}'?`);
          expect((await polymq(node, `queues delete ${name} --yes`)).error).toContain('queue.delete');
        }
      }
    });

    it('publishes to a transient AMQP exchange through every node', async () => {
      const connection = await connect(`amqp://127.0.0.1:${cluster.address('amqp').port}`);
      const channel = await connection.createChannel();
      await channel.assertExchange('events', 'direct', { durable: false });
      await channel.assertQueue('bound');
      await channel.bindQueue('bound', 'events', 'key');
      await connection.close();
      for (const node of cluster.nodes) {
        const line = 'send events hi --to exchange --routing-key key';
        expect((await polymq(node, `${line} --dry-run`)).out).toMatch(/amqp.default.bound +yes/);
        expect((await polymq(node, line)).error).toBe('');
      }
      const { out } = await polymq(cluster, 'search amqp.default.bound --json');
      expect(out.trim().split('\n')).toHaveLength(cluster.nodes.length);
    });

    it('moves from and deletes stray queues on every partition', async () => {
      await sdk.pubSubTopic('target');
      for (let i = 0; i < CHANNELS; i++) {
        await polymq(cluster, `send stray${i} hi`);
        expect((await polymq(cluster, `queues delete stray${i}`)).code).toBe(2);
        expect((await polymq(cluster, `move stray${i} gcp.target`)).code).toBe(0);
        const unconfirmed = await polymq(cluster, `queues delete stray${i}`);
        if (unconfirmed.code === 0) continue;
        expect(unconfirmed.error).toMatch(/another partition.*--yes/);
        expect((await polymq(cluster, `queues delete stray${i} --yes`)).code).toBe(0);
      }
      expect((await polymq(cluster, 'queues list stray --json')).out).toBe('');
      expect(await sdk.pull('target')).toHaveLength(CHANNELS);
    });
  },
);
