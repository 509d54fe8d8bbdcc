/* Azure's JavaScript SDK has no transactions, so a teller sends the frames of the .NET SDK. */
import { setImmediate } from 'node:timers/promises';
import { ACCEPTED, type Outcome as Settlement } from '../../../src/transport/amqp10/delivery-state.ts';
import { as, NULL, of, type Fields, type FieldsInput } from '../../../src/transport/amqp10/types/value.ts';
import { decode, resultOf, text, WirePeer } from '../../clients/service-bus/wire-peer.ts';
import { Lifetime, openSocket } from '../../support/uniform-clients/parts.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { WireClient } from '../../support/protocol-helpers/amqp10-wire.ts';
import type { Random } from '../../support/harness/random.ts';
import type { Actors } from '../ledgers/actors.ts';
import { Outcome } from '../ledgers/sends.ts';
import {
  FIRST_STATE,
  ORDERS,
  RECEIPT_QUEUES,
  RECEIPT_TOPIC,
  SESSIONS,
  type Books,
  type SessionState,
} from './books.ts';

const TRANSACTIONS_PER_ROUND = 4;
const SESSION_FILTER = 'com.microsoft:session-filter';
/** A session may be empty, and a node may be frozen. */
const SILENCE_MS_MAX = 2_000;

const dueIn = (ms: number) => ({ 'x-opt-scheduled-enqueue-time': of.timestamp(Date.now() + ms) });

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
  readonly stamp: string;
  readonly transaction: Buffer;
  readonly random: Random;
  readonly books: Books;
}

/** Each attempt at a round has a new connection to any node, as behind a load balancer. */
export function teller(actors: Actors, books: Books, random: Random): () => Promise<void> {
  return () =>
    actors.retry(async () => {
      const lifetime = new Lifetime(actors.signal);
      const socket = openSocket(actors.node(random.below(3)), serviceBus, lifetime);
      const wire = new WireClient(socket.setTimeout(SILENCE_MS_MAX, lifetime.cut));
      socket.on('data', () => {
        if (wire.frames.some(({ name }) => name === 'detach')) lifetime.cut();
      });
      await wire
        .open()
        .then(() => serveSession(new WirePeer(wire), books, random))
        .finally(lifetime.cut);
    });
}

async function serveSession(peer: WirePeer, books: Books, random: Random): Promise<void> {
  await peer.coordinator({ spansEntities: true });
  const accepted = await acceptSession(
    peer,
    random.chance(0.3) ? SESSIONS[random.below(SESSIONS.length)] : undefined,
  );
  const { handle, session } = accepted;
  let { state } = accepted;
  for (let i = 0; i < TRANSACTIONS_PER_ROUND; i++) {
    const { body: stamp, outcome } = books.stamps.add(session, new Outcome('aborted'));
    const transaction = await peer.declare();
    const desk = { peer, handle, session, state, stamp, transaction, random, books };
    const [deferred] = random.chance(0.2) ? Object.entries(state.deferred) : [];
    const booking = await (deferred === undefined ? bookNext(desk) : bookDeferred(desk, ...deferred));
    state = { ...booking.state, version: state.version + 1 };
    const update = {
      'session-id': of.string(session),
      'session-state': of.binary(Buffer.from(JSON.stringify(state))),
    };
    await manage(peer, 'set-session-state', update, transaction);
    if (random.chance(0.05)) {
      need(await peer.discharge(transaction, { fail: true }), 'accepted');
      return;
    }
    outcome.set('unknown');
    const committing = peer.discharge(transaction);
    // The next teller may get the session while this commit is being written.
    if (i > 0 && random.chance(0.1)) return Promise.race([committing.then(() => undefined), setImmediate()]);
    need(await committing, 'accepted');
    books.committed(session, state.version);
    // The stamp of a deferred order goes when that order is completed.
    if (booking.hasReceipt) outcome.set('confirmed');
  }
}

async function bookNext(desk: Desk): Promise<Booking> {
  const { peer, handle, session, state, stamp, transaction, random, books } = desk;
  const received = await peer.receive(handle);
  const order = orderOf(received);
  const expected = books.orderAt(session, state.next);
  if (order.body !== expected)
    books.problems.push(`${stamp} got ${order.body}, but the session's state expects ${expected}`);
  const properties = new Map([['stamp', of.string(stamp)]]);
  const settle = async (outcome: Settlement): Promise<void> =>
    need(await peer.settle(received.id, outcome, transaction), `transactional ${outcome.kind}`);
  const next = { ...state, next: state.next + 1 };
  if (random.chance(0.25)) {
    await settle({ kind: 'modified', undeliverableHere: true, annotations: properties });
    return {
      state: { ...next, deferred: { ...state.deferred, [order.body]: order.sequence } },
      hasReceipt: false,
    };
  }
  // A dead letter serves as its own receipt.
  if (random.chance(0.2))
    await settle({ kind: 'rejected', error: { condition: 'com.microsoft:dead-letter', info: properties } });
  else {
    await settle(ACCEPTED);
    await issueReceipt(desk, order.body);
  }
  return { state: next, hasReceipt: true };
}

async function bookDeferred(desk: Desk, order: string, sequence: number): Promise<Booking> {
  const { peer, session, state, stamp, transaction, books } = desk;
  const received = await receiveDeferred(peer, session, sequence).catch((error: unknown) => {
    if (String(error).includes('message-not-found'))
      books.problems.push(`${stamp} did not find the deferred ${order}`);
    throw error;
  });
  if (received.body !== order)
    books.problems.push(`${stamp} asked for the deferred ${order}, and got ${received.body}`);
  const completion = {
    'lock-tokens': of.array('uuid', [of.uuid(as.uuid(received.lockToken)!)]),
    'disposition-status': of.string('completed'),
    'session-id': of.string(session),
  };
  await manage(peer, 'update-disposition', completion, transaction);
  await issueReceipt(desk, order);
  const deferred = Object.fromEntries(Object.entries(state.deferred).filter(([one]) => one !== order));
  return { state: { ...state, deferred }, hasReceipt: true };
}

/** To a queue or the topic, at once or scheduled. */
async function issueReceipt({ peer, stamp, transaction, random }: Desk, order: string): Promise<void> {
  const target = random.chance(0.4) ? RECEIPT_TOPIC : RECEIPT_QUEUES[random.below(RECEIPT_QUEUES.length)]!;
  const receipt = text(order, {
    applicationProperties: { stamp: of.string(stamp) },
    ...(random.chance(0.5) && { messageAnnotations: dueIn(random.below(500)) }),
  });
  need(
    resultOf(await peer.send(await peer.sender(target), receipt, { transaction })),
    'transactional accepted',
  );
}

/** Locks a session of the orders, or the next free one. */
async function acceptSession(
  peer: WirePeer,
  wanted?: string,
): Promise<{ handle: number; session: string; state: SessionState }> {
  const { handle, answer } = await peer.attach('receiver', ORDERS, {
    filter: { [SESSION_FILTER]: wanted === undefined ? NULL : of.string(wanted) },
    properties: { 'com.microsoft:timeout': of.uint(500) },
  });
  const source = as.items(as.undescribed(answer.list.value(5)))!;
  const session = as.text(as.fields(source[7])?.get(SESSION_FILTER))!;
  const reply = await manage(peer, 'get-session-state', { 'session-id': of.string(session) });
  const bytes = as.binary(reply.get('session-state'));
  return {
    handle,
    session,
    state: bytes === undefined ? FIRST_STATE : (JSON.parse(bytes.toString()) as SessionState),
  };
}

async function receiveDeferred(peer: WirePeer, session: string, sequence: number) {
  const reply = await manage(peer, 'receive-by-sequence-number', {
    'sequence-numbers': of.array('long', [of.long(sequence)]),
    'receiver-settle-mode': of.uint(1),
    'session-id': of.string(session),
  });
  const entry = as.fields(as.items(reply.get('messages'))![0])!;
  return { ...orderOf(decode(as.binary(entry.get('message'))!)), lockToken: entry.get('lock-token') };
}

async function manage(
  peer: WirePeer,
  operation: string,
  request: FieldsInput,
  transaction?: Buffer,
): Promise<Fields> {
  const { result, body } = await peer.manage(ORDERS, operation, request, transaction && { transaction });
  need(result, 200);
  return body;
}

function orderOf({ body, annotations }: ReturnType<typeof decode>) {
  return {
    body: body?.kind === 'data' ? String(Buffer.concat(body.data)) : '',
    sequence: as.integer(annotations.get('x-opt-sequence-number'))!,
  };
}

function need(answer: unknown, expected: unknown): void {
  if (answer !== expected) throw new Error(String(answer));
}
