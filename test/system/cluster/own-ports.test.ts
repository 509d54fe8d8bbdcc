import { expect, it, onTestFinished } from 'vitest';
import { clientsAt } from '../../clients/eventbridge/rig.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

it.skipIf(natsMissing !== undefined).each([
  [1, 'standby'],
  [2, 'ready'],
] as const)(
  'a cluster with %i partitions does not purge a queue through the port of another node',
  { timeout: 120_000 },
  async (partitions, secondLine) => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: String(partitions),
      CONNECTORS_AWS_ENABLE: 'true',
      TRACE_ENABLE: 'true',
    };
    const start = async (line: 'ready' | 'standby'): Promise<BrokerProcess> => {
      const node = await spawnBroker({
        folder: folderWith({}),
        line,
        args: [],
        nodeFlags: UNOPTIMIZED,
        environment,
      });
      onTestFinished(() => node.kill());
      return node;
    };
    const first = await start('ready');
    const second = await start(secondLine);
    const api = `http://127.0.0.1:${first.port('api')}/api/v1`;
    await fetch(`${api}/queues/pay/messages`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ messages: [{ body: 'invoice' }] }),
    });
    const aws = clientsAt(first.port('aws'));
    onTestFinished(() => aws.close());
    // Whichever node delivers, one of the two is not its own.
    for (const [i, node] of [first, second].entries()) {
      const Arn = await aws.destination(
        `d${i}`,
        `http://localhost:${node.port('api')}/api/v1/queues/pay/purge`,
      );
      await aws.rule('default', `r${i}`, { source: [`s${i}`] }, { Arn, Input: '{}' });
      const id = await aws.put('default', {}, { Source: `s${i}` });
      await expect
        .poll(async () => (await fetch(`${api}/trace?messageId=${id}`)).text())
        .toContain('the broker does not call its own ports');
    }
    expect(await (await fetch(`${api}/queues/pay`)).json()).toMatchObject({ ready: 1 });
  },
);
