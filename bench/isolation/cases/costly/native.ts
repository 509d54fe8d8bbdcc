import { callHttp } from '../../../client/call-http.ts';
import {
  eventTemplate,
  NativeConnection,
  queueMessageTemplate,
  upstreamRequest,
} from '../../../client/native.ts';
import type { Scene } from '../../case.ts';
import { inParallel, times } from '../../clients.ts';
import { costly } from './costly.ts';

async function connect({ port, defer }: Scene): Promise<NativeConnection> {
  const connection = await NativeConnection.open(port('native-grpc'));
  defer(() => connection.close());
  return connection;
}

export const COSTLY_NATIVE = costly('native', {
  async 'fan-out'(scene) {
    const subscribers = scene.size(500, 5);
    const events = scene.size(1000, 20);
    const listening = await connect(scene);
    // Live events may be dropped for a subscriber that falls behind, so the case does not wait for all of them.
    let left = subscribers;
    const received = new Promise<void>((resolve) =>
      times(subscribers, () => listening.listen('wide', () => --left === 0 && resolve())),
    );
    await listening.ping();
    const sending = await connect(scene);
    const stream = sending.openEvents();
    times(events, () => stream.write(eventTemplate('wide').event));
    await received;
    await sending.ping();
  },
  async backlog(scene) {
    const connection = await connect(scene);
    const batches = scene.size(1000, 1);
    const batch = upstreamRequest(
      'r',
      times(1000, () => queueMessageTemplate('backlog', '', 'm').message),
    );
    const fill = (): Promise<void> =>
      inParallel(batches, 4, () => connection.grpc.unary('/kubemq.kubemq/SendQueueMessagesBatch', batch));
    await fill();
    await scene.step('purge');
    const purged = await connection.ackAll('backlog');
    if (purged !== batches * 1000) throw new Error(`The queue held only ${purged} messages`);
    await scene.step('fill');
    await fill();
    await scene.step('delete');
    await callHttp(scene.port('api'), 'DELETE', '/api/v1/queues/backlog?force=true');
  },
});

export const COSTLY_CLOUDEVENTS = costly('cloudevents', {
  json({ port, size, repeat }) {
    const data = times(size(10, 1), () => times(size(20_000, 100), (index) => index + 0.5));
    const body = JSON.stringify({ specversion: '1.0', type: 't', source: 's', subject: 'large', data });
    return repeat(size(10, 1), async () => {
      const headers = { 'content-type': 'application/cloudevents+json' };
      const response = await fetch(`http://127.0.0.1:${port('native-rest')}/ce/send/event`, {
        method: 'POST',
        headers,
        body,
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`HTTP ${response.status}: ${text}`);
    });
  },
});
