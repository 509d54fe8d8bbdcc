import { expect, it, onTestFinished } from 'vitest';
import { sendOpenings, socketCount } from '../../fuzz/openings.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { everyListener, listenerNames } from '../../support/broker/every-listener.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { scaledTimeout, thinned } from '../../support/harness/switches.ts';

it.skipIf(natsMissing !== undefined || process.platform !== 'linux')(
  'a standby and its leader survive bad openings, and free their connections',
  { timeout: scaledTimeout(240_000) },
  async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const cluster = { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1', NATS_PARTITIONS: '1' };
    const start = async (line: 'ready' | 'standby'): Promise<BrokerProcess> => {
      const environment = { ...cluster, ...(await everyListener(false)) };
      const node = await spawnBroker({ folder: folderWith({}), line, nodeFlags: UNOPTIMIZED, environment });
      onTestFinished(() => node.kill());
      return node;
    };
    const leader = await start('ready');
    const standby = await start('standby');
    const idleSockets = socketCount(standby.pid);
    // The sample begins with the API, the only port on which a standby reads requests itself.
    for (const name of thinned(listenerNames(false), 4)) {
      for (const connection of await sendOpenings(standby.port(name), false, 0)) connection.reset();
      await expect.poll(() => socketCount(standby.pid), { message: name }).toBeLessThanOrEqual(idleSockets);
    }
    const sent = await fetch(`http://127.0.0.1:${standby.port('api')}/api/v1/queues/jobs/messages`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ messages: [{ body: 'hello' }] }),
    });
    expect(sent.status).toBe(201);
    expect([...leader.lines, ...standby.lines].filter(({ level }) => level === 'error')).toEqual([]);
  },
);
