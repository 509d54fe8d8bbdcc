import { setImmediate } from 'node:timers/promises';
import { ACCEPTED, type Outcome } from '../../../src/transport/amqp10/delivery-state.js';
import { as, of } from '../../../src/transport/amqp10/types/value.js';
import { resultOf, text, type WirePeer } from '../../interop/service-bus/wire-peer.js';
import type { Random } from '../../support/harness/random.js';
import {
  orderName,
  ORDERS,
  RECEIPT_QUEUES,
  RECEIPT_TOPIC,
  REMINDERS,
  SESSIONS,
  type History,
  type SessionState,
} from './books.js';
import { acceptSession, enlist, heldOf, manage, need, receiveDeferred } from './connection.js';

/** One round of a client's work, on a new connection to any node. A round that fails is not repeated. */
export type Actor = (peer: WirePeer) => Promise<void>;

const TRANSACTIONS_PER_ROUND = 4;
const DAY_MS = 86_400_000;

const dueIn = (ms: number) => ({ 'x-opt-scheduled-enqueue-time': of.timestamp(Date.now() + ms) });

/** It repeats an order until that is confirmed, and relies on duplicate detection. */
export function producer({ confirmed: { orderCounts } }: History): Actor {
  return async (peer) => {
    const sender = await peer.sender(ORDERS);
    for (const session of [...SESSIONS, ...SESSIONS]) {
      const number = orderCounts[session] ?? 0;
      const name = orderName(session, number);
      const order = text(name, { properties: { messageId: of.string(name), groupId: session } });
      need(resultOf(await peer.send(sender, order)), 'accepted');
      orderCounts[session] = number + 1;
    }
  };
}

/** Schedules reminders that never become due, and cancels every other one. */
export function scheduler({ confirmed, requested }: History): Actor {
  let count = 0;
  return async (peer) => {
    for (const cancels of [false, true]) {
      const name = `reminder-${count++}`;
      const message = of.binary(text(name, { messageAnnotations: dueIn(DAY_MS) }));
      const reply = await manage(peer, REMINDERS, 'schedule-message', {
        messages: of.list([of.stringMap({ message })]),
      });
      confirmed.scheduled.add(name);
      if (!cancels) continue;
      requested.add(name);
      await manage(peer, REMINDERS, 'cancel-scheduled-message', {
        'sequence-numbers': reply.get('sequence-numbers'),
      });
      confirmed.cancelled.add(name);
    }
  };
}

/** What a transaction has done with an order. */
interface Booking {
  readonly state: SessionState;
  readonly hasReceipt: boolean;
}

interface Desk {
  readonly peer: WirePeer;
  readonly handle: number;
  readonly session: string;
  readonly state: SessionState;
  readonly name: string;
  readonly transaction: Buffer;
  readonly random: Random;
  readonly problems: string[];
}

export function teller(id: string, { confirmed, requested, problems }: History, random: Random): Actor {
  let count = 0;
  return async (peer) => {
    await peer.coordinator({ spansEntities: true });
    const accepted = await acceptSession(
      peer,
      random.chance(0.3) ? SESSIONS[random.below(SESSIONS.length)] : undefined,
    );
    const { handle, session } = accepted;
    let { state } = accepted;
    for (let i = 0; i < TRANSACTIONS_PER_ROUND; i++) {
      const [name, transaction] = [`${id}/${count++}`, await peer.declare()];
      const desk = { peer, handle, session, state, name, transaction, random, problems };
      const [deferred] = random.chance(0.2) ? Object.entries(state.deferred) : [];
      const booking = await (deferred === undefined ? bookNext(desk) : bookDeferred(desk, ...deferred));
      state = { ...booking.state, version: state.version + 1 };
      const update = {
        'session-id': of.string(session),
        'session-state': of.binary(Buffer.from(JSON.stringify(state))),
      };
      await enlist(peer, transaction, 'set-session-state', update);
      if (random.chance(0.05)) {
        need(await peer.discharge(transaction, { fail: true }), 'accepted');
        return;
      }
      requested.add(name);
      const committing = peer.discharge(transaction);
      // The next teller may get the session while this commit is being written.
      if (i > 0 && random.chance(0.1))
        return Promise.race([committing.then(() => undefined), setImmediate()]);
      need(await committing, 'accepted');
      if (state.version === confirmed.versions[session])
        problems.push(`two tellers have committed version ${state.version} of ${session}`);
      confirmed.versions[session] = Math.max(state.version, confirmed.versions[session] ?? 0);
      if (booking.hasReceipt) confirmed.receipts.add(name);
    }
  };
}

async function bookNext(desk: Desk): Promise<Booking> {
  const { peer, handle, session, state, name, transaction, random, problems } = desk;
  const received = await peer.receive(handle);
  const order = heldOf(received);
  const expected = orderName(session, state.next);
  if (order.name !== expected)
    problems.push(`${name} got ${order.name}, but the session's state expects ${expected}`);
  const stamp = new Map([['transaction', of.string(name)]]);
  const settle = async (outcome: Outcome): Promise<void> =>
    need(await peer.settle(received.id, outcome, transaction), `transactional ${outcome.kind}`);
  const next = { ...state, next: state.next + 1 };
  if (random.chance(0.25)) {
    await settle({ kind: 'modified', undeliverableHere: true, annotations: stamp });
    return {
      state: { ...next, deferred: { ...state.deferred, [order.name]: order.sequence } },
      hasReceipt: false,
    };
  }
  // A dead letter serves as its own receipt.
  if (random.chance(0.2))
    await settle({ kind: 'rejected', error: { condition: 'com.microsoft:dead-letter', info: stamp } });
  else {
    await settle(ACCEPTED);
    await issueReceipt(desk, order.name);
  }
  return { state: next, hasReceipt: true };
}

async function bookDeferred(desk: Desk, order: string, sequence: number): Promise<Booking> {
  const { peer, session, state, name, transaction, problems } = desk;
  const received = await receiveDeferred(peer, session, sequence).catch((error: unknown) => {
    if (String(error).includes('message-not-found'))
      problems.push(`${name} did not find the deferred ${order}`);
    throw error;
  });
  if (received.name !== order)
    problems.push(`${name} asked for the deferred ${order}, and got ${received.name}`);
  const completion = {
    'lock-tokens': of.array('uuid', [of.uuid(as.uuid(received.lockToken)!)]),
    'disposition-status': of.string('completed'),
    'session-id': of.string(session),
  };
  await enlist(peer, transaction, 'update-disposition', completion);
  await issueReceipt(desk, order);
  const deferred = Object.fromEntries(Object.entries(state.deferred).filter(([one]) => one !== order));
  return { state: { ...state, deferred }, hasReceipt: true };
}

/** To a queue or the topic, at once or scheduled. */
async function issueReceipt({ peer, name, transaction, random }: Desk, order: string): Promise<void> {
  const target = random.chance(0.4) ? RECEIPT_TOPIC : RECEIPT_QUEUES[random.below(RECEIPT_QUEUES.length)]!;
  const receipt = text(order, {
    applicationProperties: { transaction: of.string(name) },
    ...(random.chance(0.5) && { messageAnnotations: dueIn(random.below(500)) }),
  });
  need(
    resultOf(await peer.send(await peer.sender(target), receipt, { transaction })),
    'transactional accepted',
  );
}
