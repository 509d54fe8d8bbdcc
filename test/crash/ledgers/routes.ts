import { expect } from 'vitest';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { sqsFifo } from '../../support/uniform-clients/sqs.ts';
import { Patience } from '../../support/harness/patience.ts';
import { Sends } from './sends.ts';

const KEYS = ['a', 'b', 'c'];

/** A source of each sort: a queue, a topic that needs an internal subscription, and a log with partitions. */
const ROUTES = [
  {
    protocol: sqsFifo,
    kind: 'sqs-queue',
    source: { name: 'input.fifo' },
    from: 'sqs.input.fifo',
    to: 'from-queue',
  },
  { protocol: pubSub, kind: 'pubsub-topic', source: { name: 'input' }, from: 'gcp.input', to: 'from-topic' },
  {
    protocol: kafka,
    kind: 'kafka-topic',
    source: { name: 'input', partitions: 3 },
    from: 'kafka.input',
    to: 'from-log',
  },
];

async function manage(node: Endpoint, method: string, path: string, body?: object): Promise<void> {
  const response = await fetch(
    `http://${node.host ?? '127.0.0.1'}:${node.port('api')}/api/v1/resources/${path}`,
    {
      method,
      ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
    },
  );
  expect(response.ok, await response.text()).toBe(true);
}

export async function createRoutes(node: Endpoint): Promise<void> {
  for (const { kind, source, from, to } of ROUTES) {
    await manage(node, 'POST', kind, source);
    await manage(node, 'POST', 'route', { name: to, from, to });
  }
}

export async function createTargets(node: Endpoint): Promise<void> {
  await Promise.all(ROUTES.map(({ to }) => manage(node, 'POST', 'native-queue', { name: to })));
}

export async function deleteRoutes(node: Endpoint): Promise<void> {
  for (const { to } of ROUTES) await manage(node, 'DELETE', `route/${to}`);
}

/** Every confirmed message must pass its route once, with its key and in the order of that key. */
export class RouteLedger {
  confirmed = 0;
  readonly #routes = ROUTES.map((route) => ({ ...route, sends: new Sends(route.to, 'strict') }));

  /** A ledger that goes on from here in a copy of the store. */
  fork(): RouteLedger {
    const fork = new RouteLedger();
    for (const [i, { sends }] of this.#routes.entries()) fork.#routes[i]!.sends.all.push(...sends.all);
    return fork;
  }

  /** Sends `count` messages for each route and key. Resolves with the errors when all senders have finished or failed. */
  async send(node: Endpoint, count: number): Promise<string[]> {
    const senders = this.#routes.flatMap(({ protocol, sends }) =>
      KEYS.map(async (key) => {
        const client = await protocol.connect(node);
        try {
          for (let i = 0; i < count; i++) {
            const { body, outcome } = Object.assign(sends.add(key), { id: key });
            outcome.set('abandoned');
            await client.send('input', [{ body, key, id: body }]);
            outcome.set('confirmed');
            this.confirmed++;
          }
        } finally {
          client.cut();
        }
      }),
    );
    return (await Promise.allSettled(senders)).flatMap((one) =>
      one.status === 'rejected' ? String(one.reason) : [],
    );
  }

  async expectAll(node: Endpoint): Promise<void> {
    const client = await native.connect(node);
    try {
      for (const { to, sends } of this.#routes) {
        const history = sends.replay();
        const consumer = await client.consume(to);
        const patience = new Patience();
        while (history.missing.length > 0 && !patience.isOver) {
          const deliveries = await consumer.take(500, 100);
          for (const { body, attributes } of deliveries)
            history.consume({ body, id: String(attributes['polymq-key']) });
          await consumer.ack(deliveries);
          history.check();
        }
        history.emptied();
        history.check();
      }
    } finally {
      client.cut();
    }
  }
}
