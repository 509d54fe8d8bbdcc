/* A producer, a scheduler and three tellers use duplicate detection, sessions, deferral, schedules and transactions. */
import {
  serviceBus,
  serviceBusTopic,
  toDelivery,
  type ServiceBusClient,
} from '../../support/uniform-clients/service-bus.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { Reconnecting, type Actors } from '../ledgers/actors.ts';
import type { Ledger } from '../ledgers/ledger.ts';
import {
  Books,
  FIRST_STATE,
  ORDERS,
  RECEIPT_QUEUES,
  RECEIPT_TOPIC,
  REMINDERS,
  SESSIONS,
  type Holdings,
  type SessionState,
} from './books.ts';
import { teller } from './teller.ts';

const DAY_MS = 86_400_000;
const PAGE = 1_000;

export async function serviceBusLedger(actors: Actors, seed: number): Promise<Ledger> {
  const books = new Books();
  const producer = new Reconnecting(actors, serviceBus, 1);
  const scheduler = new Reconnecting(actors, serviceBus, 2);
  const settings = { requiresSession: true, duplicateDetectionHistoryTimeWindow: 'P1D' };
  await producer.run((client) => client.create(ORDERS, { isOrdered: true, leaseMs: 5_000, settings }));
  for (const name of [REMINDERS, ...RECEIPT_QUEUES]) await producer.run((client) => client.create(name));
  await new Reconnecting(actors, serviceBusTopic).run((client) => client.create(RECEIPT_TOPIC));

  actors.start('service-bus-producer', async () => {
    for (const key of [...SESSIONS, ...SESSIONS]) {
      const { body, outcome } = books.addOrder(key);
      // It repeats an order until that is confirmed, and relies on duplicate detection.
      await producer.run((client) => client.send(ORDERS, [{ body, key, id: body }]));
      outcome.set('confirmed');
    }
  });
  actors.start('service-bus-scheduler', () => scheduler.run((client) => schedule(client, books)));
  for (const i of [1, 2, 3])
    actors.start(`service-bus-teller-${i}`, teller(actors, books, randomFrom(seed * 10 + i)));

  return {
    summary: () => `${books.orders.all.length} Service Bus orders, ${books.stamps.all.length} transactions`,
    finish: () => actors.finish('service-bus').then(() => books.problems),
    audit(readers, asOf) {
      let node = 0;
      const attempt = async (): Promise<string[]> => {
        const client = await serviceBus.connect(readers.node(node++), readers.signal);
        const problems = books.problemsIn(
          await client.run(() => readHoldings(client)).finally(() => client.close()),
          asOf,
        );
        if (problems.length > 0) throw new Error(problems.slice(0, 20).join('\n'));
        return problems;
      };
      // It tries again while locks end and receipts are on their way.
      return readers.retry(attempt).catch((error: unknown) => [String(error)]);
    },
  };
}

/** Schedules two reminders that never become due, and cancels one. */
async function schedule(client: ServiceBusClient, { reminders }: Books): Promise<void> {
  const sender = await client.sender(REMINDERS);
  for (const cancels of [false, true]) {
    const { body, outcome } = reminders.add();
    const due = new Date(Date.now() + DAY_MS);
    const numbers = await client.run((abort) => sender.scheduleMessages({ body }, due, abort));
    if (cancels) await client.run((abort) => sender.cancelScheduledMessages(numbers, abort));
    outcome.set(cancels ? 'aborted' : 'confirmed');
  }
}

async function readHoldings({ sdk }: ServiceBusClient): Promise<Holdings> {
  const peek = async (path: string) => {
    const receiver = sdk.createReceiver(path);
    const all = [];
    for (let page; (page = await receiver.peekMessages(PAGE)).length > 0;) all.push(...page);
    return all.map(toDelivery).map(({ body, position, attributes, message }) => ({
      body: String(body),
      sequence: position,
      state: message.state,
      stamp: String(attributes['stamp']),
      message,
    }));
  };
  const orders = await peek(ORDERS);
  const states: Record<string, SessionState> = {};
  for (const session of SESSIONS) {
    const receiver = await sdk.acceptSession(ORDERS, session, { maxAutoLockRenewalDurationInMs: 0 });
    states[session] = (await receiver.getSessionState()) ?? FIRST_STATE;
    // A deferred order can be received, and stays deferred when the session's lock ends.
    const deferred = orders.find(
      ({ state, message }) => state === 'deferred' && message.sessionId === session,
    );
    if (deferred !== undefined) await receiver.receiveDeferredMessages(deferred.message.sequenceNumber!);
    await receiver.close();
  }
  const receiptPaths = [
    ...RECEIPT_QUEUES,
    `${RECEIPT_TOPIC}/Subscriptions/all`,
    `${ORDERS}/$DeadLetterQueue`,
  ];
  const receipts = (await Promise.all(receiptPaths.map(peek))).flat();
  return { states, orders, receipts, reminders: await peek(REMINDERS) };
}
