/* What the kill test does beside sending and consuming. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SeededIds } from '../../src/base/ids.ts';
import type { Client, Protocol } from '../support/uniform-clients/client.ts';
import { native } from '../support/uniform-clients/native.ts';
import { sqs } from '../support/uniform-clients/sqs.ts';
import type { Deployment } from '../support/deployments/deployment.ts';
import { History } from '../support/history/history.ts';
import { Transaction } from '../support/history/types.ts';
import { Violation } from '../support/history/violation.ts';

const BODY_BYTES = 1_024;
const PURGED_BATCH = 200;
const REJECTED_BATCH = 50;
const PAUSE_MS_MAX = 4;

export interface Scenario<C extends Client = Client> {
  readonly name: string;
  readonly protocol: Protocol<C>;
  /** Works until the connection breaks, and calls `stepped` after each step. */
  load(client: C, stepped: () => void): Promise<never>;
  /** Throws a `Violation` if the restarted broker has broken a guarantee. It leaves nothing behind. */
  verify(client: C): Promise<void>;
}

export function createScenarios(deployment: Deployment, random: SeededIds): Scenario[] {
  return [purge(deployment, random), deadLetters(deployment, random), resources(random)];
}

/** It gives the methods the type of the protocol's client. */
const scenario = <C extends Client>(one: Scenario<C>): Scenario => one;

/** Sends and purges one batch at a time. After a crash, a batch must be either complete or gone. */
function purge(deployment: Deployment, random: SeededIds): Scenario {
  const name = 'purge';
  const history = new History(name, { bodyBytes: BODY_BYTES });
  /** The batch whose send was confirmed, until its purge begins. */
  let certain: number[] = [];
  return scenario({
    name,
    protocol: native,
    async load(client, stepped) {
      let purged: number[] = [];
      for (;;) {
        const transaction = new Transaction();
        const batch = Array.from({ length: PURGED_BATCH }, () => history.send('', transaction));
        await client.send(
          name,
          batch.map((number) => ({ body: history.bodyOf(number) })),
        );
        // The confirmation proves that the purge before it is durable.
        for (const number of purged) history.removed(number);
        certain = batch;
        await sleep(random.below(PAUSE_MS_MAX));
        if (!deployment.isDown) certain = [];
        const count = await client.native.ackAll(name);
        if (count !== PURGED_BATCH)
          throw new Violation('lost', `A purge of ${PURGED_BATCH} messages took ${count}`);
        purged = batch;
        stepped();
      }
    },
    async verify(client) {
      for (const number of certain.splice(0)) history.confirm(number);
      await consumeAll(deployment, client, history, [name]);
    },
  });
}

/** Messages are dead-lettered when they are released. Each must be in exactly one of the two queues at any time. */
function deadLetters(deployment: Deployment, random: SeededIds): Scenario {
  const name = 'dead-letters';
  const deadLetter = { name, maxDeliveries: 1 };
  const history = new History(name, { bodyBytes: BODY_BYTES });
  return {
    name,
    protocol: native,
    async load(client, stepped) {
      await client.create(name);
      const consumer = await client.consume('work');
      for (;;) {
        const batch = Array.from({ length: REJECTED_BATCH }, () => history.send());
        await client.send(
          'work',
          batch.map((number) => ({ body: history.bodyOf(number), deadLetter })),
        );
        for (const number of batch) history.confirm(number);
        await consumer.release(await consumer.take(REJECTED_BATCH, 1_000));
        await sleep(random.below(PAUSE_MS_MAX));
        stepped();
      }
    },
    verify: (client) => consumeAll(deployment, client, history, ['work', name]),
  };
}

async function consumeAll(
  deployment: Deployment,
  client: Client,
  history: History,
  queues: string[],
): Promise<void> {
  for (const queue of queues) {
    const consumer = await client.consume(queue);
    while (!(await deployment.isEmpty(queue))) {
      const deliveries = await consumer.take(1_000, 100);
      for (const { body } of deliveries) history.consume({ body });
      await consumer.ack(deliveries);
    }
  }
  history.emptied();
  history.check();
}

/** Creates and deletes queues. Every confirmed change must survive a kill. */
function resources(random: SeededIds): Scenario {
  /** Whether each queue must exist. One with an unconfirmed change has no entry. */
  const expected = new Map<string, boolean>();
  let count = 0;
  const remove = async (client: Client, name: string): Promise<void> => {
    expected.delete(name);
    await client.remove(name);
    expected.set(name, false);
  };
  return scenario({
    name: 'resources',
    protocol: sqs,
    async load(client, stepped) {
      for (;;) {
        const name = `resource-${count++}`;
        await client.create(name);
        expected.set(name, true);
        if (random.below(4) > 0) await remove(client, name);
        stepped();
      }
    },
    async verify(client) {
      const { QueueUrls = [] } = await client.sqs.listQueues({ QueueNamePrefix: 'resource-' });
      const found = QueueUrls.map((url) => url.split('/').at(-1)!);
      for (const [name, exists] of expected) {
        if (exists && !found.includes(name)) throw new Violation('lost', `${name} was created, and is gone`);
        if (!exists && found.includes(name))
          throw new Violation('unexpected', `${name} was deleted, and is back`);
      }
      expected.clear();
      for (const name of found) await remove(client, name);
    },
  });
}
