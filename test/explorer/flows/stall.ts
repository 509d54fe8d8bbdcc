/* One consumer stops reading its socket. The queue's time to live goes on, and a healthy consumer is served. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../support/uniform-clients/client.ts';
import { Violation } from '../compare.ts';
import type { Stall } from '../flow-script.ts';
import { countQueues } from '../invariants.ts';
import { createQueue, PROTOCOLS, type Queue } from './queues.ts';
import type { Scene } from './scene.ts';
import { Tap } from './tap.ts';

const TTL_MS = 1_000;
/** The manual allows a delivery whose time to live has just ended. */
const TOLERANCE_MS = 1_000;
const FILLER = Buffer.alloc(200_000, 'f');
const FILLERS_PER_SEND = 4;
/** The stalled consumer's prefetch: more fillers than the kernel's buffers hold. */
const PREFETCH = 60;
const DOOMED = 5;

/** The fields that give all messages of a queue the time to live. */
const TTL_FIELDS: Readonly<Record<string, Record<string, unknown>>> = {
  amqp: { 'x-message-ttl': TTL_MS },
  servicebus: { defaultMessageTimeToLive: `PT${TTL_MS / 1000}S` },
};

/** Sends large messages until some stay in the queue, because the stalled consumer's socket or prefetch is full. */
async function clog(scene: Scene, sender: Client, queue: Queue): Promise<void> {
  for (let sent = 0; sent <= PREFETCH; sent += FILLERS_PER_SEND) {
    for (let i = 0; i < FILLERS_PER_SEND; i++) await sender.send(queue.address, [{ body: FILLER }]);
    const { ready, inFlight } = (await countQueues(scene.world)).get(queue.channel)!;
    // With a time to live for the whole queue, those that stay may have expired already.
    if (ready > FILLERS_PER_SEND || sent - ready - inFlight > FILLERS_PER_SEND) return;
  }
}

export async function stall(scene: Scene, flow: Stall): Promise<void> {
  const { world } = scene;
  const { broker } = world;
  const hasOwnTtl = flow.ttlOf === 'message';
  const fields = hasOwnTtl ? {} : TTL_FIELDS[flow.stalled === 'servicebus' ? 'servicebus' : 'amqp'];
  const queue = await createQueue(scene, flow.queue, { name: scene.name, fields });
  const sender = await scene.connect(queue.protocol);
  const [tap, endpoint] = await Tap.open(scene, PROTOCOLS[flow.stalled]!.listener);
  const stalled = await scene.connect(PROTOCOLS[flow.stalled]!, endpoint);
  const first = await stalled.consume(queue.source, { prefetch: PREFETCH });
  await world.until('the first delivery', async () => {
    await sender.send(queue.address, [{ body: 'first' }]);
    return (await first.take(1, 20)).length > 0;
  });
  tap.stopReading();
  await clog(scene, sender, queue);

  const ttlMs = hasOwnTtl ? TTL_MS : undefined;
  for (let i = 0; i < DOOMED; i++) await sender.send(queue.address, [{ body: 'expired', ttlMs }]);
  if (broker.setup.isCluster) await sleep(TTL_MS + TOLERANCE_MS);
  else await broker.advance(TTL_MS + TOLERANCE_MS);

  const client = await scene.connect(PROTOCOLS[flow.healthy]!);
  const healthy = await client.consume(queue.source, { prefetch: flow.isPushed ? DOOMED : 0 });
  // The stalled consumer may take a fresh message, and one may expire on a slow machine, so each poll sends another.
  await world.until('a message for the healthy consumer', async () => {
    await sender.send(queue.address, [{ body: 'fresh' }]);
    for (let got; (got = await healthy.take(1, 20)).length > 0;) {
      const body = got[0]!.body.toString('latin1', 0, 10);
      if (body === 'expired')
        throw new Violation(
          'unexpected',
          `${queue.name} delivered a message ${TOLERANCE_MS} ms after its time to live`,
        );
      await healthy.ack(got);
      if (body === 'fresh') return true;
    }
    return false;
  });
}
