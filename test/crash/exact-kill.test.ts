import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { status, type ServiceError } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectClients, subscriptionName, topicName, type Clients } from '../clients/gcp/clients.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { spawnBroker } from '../support/broker/process.ts';
import { randomFrom } from '../support/harness/random.ts';
import { scaled, seedOr } from '../support/harness/switches.ts';
import { History } from '../support/history/history.ts';
import { Patience, until } from '../support/harness/patience.ts';

const KILLS = scaled(2);
const KEYS = 5;
/** The seed changes daily. */
const SEED = seedOr(Math.floor(Date.now() / 86_400_000));
const TOPIC = topicName('killed');
const EXACT = subscriptionName('exact');
const OPTIONS = { timeout: 5000, retry: null };

const random = randomFrom(SEED);
const folder = temporaryFolder();

const exact = new History('exact', { source: 'killed', order: 'strict' });
/** A key has one push in flight at a time, so within one run each key is pushed in order. */
const pushed = new History('pushed', { source: 'killed', order: 'strict' });
const histories = [exact, pushed];
let endpoint: Server;
beforeAll(async () => {
  endpoint = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      const { message } = JSON.parse(body) as { message: { data: string } };
      const isTaken = !random.chance(0.05);
      if (isTaken) pushed.acking(pushed.deliver({ body: Buffer.from(message.data, 'base64') }));
      response.writeHead(isTaken ? 204 : 503).end();
    });
  });
  await new Promise<void>((resolve) => endpoint.listen(0, '127.0.0.1', resolve));
});
afterAll(() => {
  endpoint.closeAllConnections();
  endpoint.close();
  folder.remove();
});

async function publishUntilGone({ publisher }: Clients): Promise<void> {
  for (;;) {
    const orderingKey = `k${exact.counts.sent % KEYS}`;
    const [number = 0] = histories.map((history) => history.send(orderingKey));
    try {
      await publisher.publish(
        { topic: TOPIC, messages: [{ data: Buffer.from(exact.bodyOf(number)), orderingKey }] },
        OPTIONS,
      );
    } catch {
      return;
    }
    for (const history of histories) history.confirm(number);
  }
}

/** Rejects if the broker is gone. */
async function pullAndAck({ subscriber }: Clients): Promise<void> {
  const [{ receivedMessages }] = await subscriber.pull(
    { subscription: EXACT, maxMessages: 50, returnImmediately: true },
    OPTIONS,
  );
  const received = receivedMessages ?? [];
  if (received.length === 0) return;
  const numbers = received.map(({ message }) => exact.deliver({ body: message!.data! }));
  for (const number of numbers) exact.acking(number);
  const ackIds = received.map(({ ackId }) => ackId ?? '');
  await subscriber.acknowledge({ subscription: EXACT, ackIds }, OPTIONS);
  for (const number of numbers) exact.removed(number);
}

async function consumeUntilGone(clients: Clients): Promise<void> {
  try {
    for (;;) await pullAndAck(clients);
  } catch (caught) {
    const { code } = caught as ServiceError;
    // The broker was killed. On a machine that stalled, an acknowledgement may also have come too late.
    if (![status.UNAVAILABLE, status.DEADLINE_EXCEEDED, status.FAILED_PRECONDITION].includes(code))
      throw caught;
  }
}

async function setUp({ publisher, subscriber }: Clients): Promise<void> {
  const { port } = endpoint.address() as AddressInfo;
  await publisher.createTopic({ name: TOPIC });
  await subscriber.createSubscription({
    name: EXACT,
    topic: TOPIC,
    enableMessageOrdering: true,
    enableExactlyOnceDelivery: true,
    ackDeadlineSeconds: 10,
  });
  await subscriber.createSubscription({
    name: subscriptionName('pushed'),
    topic: TOPIC,
    enableMessageOrdering: true,
    pushConfig: { pushEndpoint: `http://127.0.0.1:${port}/` },
  });
}

/** Checks after the last restart that every message arrives on both subscriptions. */
async function checkAll(clients: Clients): Promise<void> {
  const patience = new Patience();
  // Messages that were pulled before the kill return when their lease ends.
  while (!patience.isOver && histories.some(({ missing }) => missing.length > 0)) {
    await pullAndAck(clients);
    await sleep(20);
  }
  for (const history of histories) {
    history.emptied();
    history.check();
  }
}

describe('killed in the middle of exactly-once and push traffic', () => {
  it(`keeps what was confirmed, pushes everything (seed ${SEED})`, { timeout: 300_000 }, async () => {
    for (let round = 0; round <= KILLS; round++) {
      const broker = await spawnBroker({
        folder: folder.path,
        environment: { CONNECTORS_GCP_ENABLE: 'true' },
        args: [],
      });
      const clients = connectClients(broker.port('gcp'));
      try {
        if (round === 0) await setUp(clients);
        if (round === KILLS) {
          await checkAll(clients);
          continue;
        }
        const killed = until('traffic', () => histories.every(({ counts }) => counts.received > KILLS))
          .then(() => sleep(300 + random.next() * 900))
          .then(() => broker.kill());
        await Promise.all([publishUntilGone(clients), consumeUntilGone(clients), killed]);
      } finally {
        await broker.kill();
        await clients.close().catch(() => undefined);
        // A push of the dead broker must not count for its next run.
        endpoint.closeAllConnections();
        for (const history of histories) history.restarted();
      }
    }
    expect(exact.counts.confirmed).toBeGreaterThanOrEqual(KILLS);
  });
});
