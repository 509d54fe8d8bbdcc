import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { folderWith } from '../../support/broker/dev.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

it.skipIf(natsMissing !== undefined)(
  "a standby forwards kubemqctl's WebSocket",
  { timeout: 120_000 },
  async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '1',
    };
    const start = async (line: 'ready' | 'standby'): Promise<string> => {
      const node = await spawnBroker({ folder: folderWith({}), line, args: [], environment });
      onTestFinished(() => node.kill());
      return `127.0.0.1:${node.port('api')}`;
    };
    await start('ready');
    const standby = await start('standby');
    const send = (body: string): Promise<Response> =>
      fetch(`http://${standby}/api/v1/queues/jobs/messages`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ messages: [{ body }] }),
      });
    expect((await send('before')).status).toBe(201);
    const socket = new WebSocket(`ws://${standby}/v1/stats/attach?channel=jobs&kind=queue`);
    await once(socket, 'message');
    const shown = once(socket, 'message');
    await send('after');
    expect(JSON.parse(String((await shown)[0]))).toMatchObject({ body: 'after' });
    socket.close();
    expect((await once(socket, 'close'))[0]).toBe(1005);
  },
);
