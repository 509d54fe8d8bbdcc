import { connect } from 'node:net';
import { as, NULL, of, type Fields, type FieldsInput } from '../../../src/transport/amqp10/types/value.js';
import { decode, WirePeer } from '../../interop/service-bus/wire-peer.js';
import { WireClient } from '../../support/clients/amqp10-wire.js';
import { FIRST_STATE, ORDERS, type Held, type SessionState } from './books.js';

/** A frozen node accepts connections and answers nothing. */
const SILENCE_MS_MAX = 2_000;
const SESSION_FILTER = 'com.microsoft:session-filter';
const STATES = ['active', 'deferred', 'scheduled'] as const;

/** Runs `work` on a connection of its own. The connection ends when a link fails, so that no call waits for ever. */
export async function withPeer<T>(
  port: number,
  work: (peer: WirePeer) => Promise<T>,
  silenceMs = SILENCE_MS_MAX,
): Promise<T> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true, timeout: silenceMs });
  const wire = new WireClient(socket);
  socket.on('timeout', () => socket.destroy());
  socket.on('data', () => wire.frames.some(({ name }) => name === 'detach') && socket.destroy());
  try {
    return await work(new WirePeer(await wire.open()));
  } finally {
    socket.destroy();
  }
}

/** Throws unless the broker's answer is one of the expected ones. */
export function need(answer: unknown, ...expected: readonly unknown[]): void {
  if (!expected.includes(answer)) throw new Error(String(answer));
}

export async function manage(
  peer: WirePeer,
  path: string,
  operation: string,
  request: FieldsInput,
): Promise<Fields> {
  const { result, body } = await peer.manage(path, operation, request);
  need(result, 200, 204);
  return body;
}

/** Adds a management request about the orders to a transaction. */
export async function enlist(
  peer: WirePeer,
  transaction: Buffer,
  operation: string,
  request: FieldsInput,
): Promise<void> {
  need((await peer.manage(ORDERS, operation, request, { transaction })).result, 200);
}

export function heldOf({ text = '', annotations, properties }: ReturnType<typeof decode>): Held {
  return {
    name: text,
    sequence: as.integer(annotations.get('x-opt-sequence-number'))!,
    state: STATES[as.integer(annotations.get('x-opt-message-state')) ?? 0]!,
    transaction: as.text(properties.get('transaction')),
  };
}

/** The messages in a management reply. */
export function messagesIn(reply: Fields) {
  return (as.items(reply.get('messages')) ?? []).map((item) => {
    const entry = as.fields(item)!;
    return { ...heldOf(decode(as.binary(entry.get('message'))!)), lockToken: entry.get('lock-token') };
  });
}

/** Locks a session of the orders, or the next free one. */
export async function acceptSession(
  peer: WirePeer,
  wanted?: string,
): Promise<{ handle: number; session: string; state: SessionState }> {
  const { handle, answer } = await peer.attach('receiver', ORDERS, {
    filter: { [SESSION_FILTER]: wanted === undefined ? NULL : of.string(wanted) },
    properties: { 'com.microsoft:timeout': of.uint(500) },
  });
  const source = as.items(as.undescribed(answer.list.value(5)))!;
  const session = as.text(as.fields(source[7])?.get(SESSION_FILTER))!;
  const reply = await manage(peer, ORDERS, 'get-session-state', { 'session-id': of.string(session) });
  const bytes = as.binary(reply.get('session-state'));
  return {
    handle,
    session,
    state: bytes === undefined ? FIRST_STATE : (JSON.parse(bytes.toString()) as SessionState),
  };
}

export async function receiveDeferred(peer: WirePeer, session: string, sequence: number) {
  const reply = await manage(peer, ORDERS, 'receive-by-sequence-number', {
    'sequence-numbers': of.array('long', [of.long(sequence)]),
    'receiver-settle-mode': of.uint(1),
    'session-id': of.string(session),
  });
  return messagesIn(reply)[0]!;
}
