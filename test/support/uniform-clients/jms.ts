/* Service Bus as a JMS client uses it, on rhea. Unlike Azure's SDK for JavaScript, it has transactions and every type of value. */
import { createRequire } from 'node:module';
import rhea from 'rhea';
import { encode, Peer, type Amqp10Delivery } from './amqp10-peer.ts';
import type { Consumer, Endpoint, Message, Transaction } from './client.ts';
import { defined } from './parts.ts';

const { types } = rhea;
const CODES = { coordinator: 0x30, declare: 0x31, discharge: 0x32, transactionalState: 0x34, value: 0x77 };
const TRUE = 0x41;
const FALSE = 0x42;

/** The parts of rhea that a transaction has to reach into, because rhea has none of its own. */
interface SenderParts {
  readonly local: { readonly handle: number; readonly attach: { target: unknown } };
  readonly session: { output: (frame: { handle: number; value: unknown[] }, payload?: Buffer) => void };
}

type Decoders = Record<string, (value?: { descriptor?: { value: number } } | null) => unknown>;

/** Makes a decoder of rhea pass on the values of transactions, which it would warn about. */
function passTransactions(decoders: Decoders, name: string): void {
  const original = decoders[name]!;
  decoders[name] = (value) =>
    (value?.descriptor?.value ?? 0) >= CODES.coordinator ? value : original(value);
}

passTransactions(rhea.message as unknown as Decoders, 'unwrap_outcome');
passTransactions(createRequire(import.meta.url)('rhea/lib/terminus.js'), 'unwrap');

const composite = (code: number, ...fields: unknown[]): unknown =>
  types.wrap_described(types.wrap_list(fields), code);
const asBody = (code: number, ...list: number[]): Buffer =>
  Buffer.of(0, 0x53, CODES.value, 0, 0x53, code, 0xc0, list.length, ...list);

function encodeFor(endpoint: Endpoint, to: string, message: Message) {
  const dueAt = message.delayMs && new Date((endpoint.now?.() ?? Date.now()) + message.delayMs);
  const annotations = defined({ 'x-opt-partition-key': message.key, 'x-opt-scheduled-enqueue-time': dueAt });
  return encode(message, { to, group_id: message.key, message_annotations: annotations });
}

/** As JMS does, it sends on a link without a target, and learns of a refused message only from the commit. */
async function begin(endpoint: Endpoint, peer: Peer): Promise<Transaction> {
  const coordinator = peer.connection.open_sender();
  (coordinator as unknown as SenderParts).local.attach.target = composite(CODES.coordinator);
  await peer.next(coordinator, 'sendable');
  const id: Buffer = (await peer.send(coordinator, asBody(CODES.declare, 0)))!['value'][0].value;
  const sender = peer.connection.open_sender({ target: {} });
  const { session, local } = sender as unknown as SenderParts;
  // rhea fills a frame to its limit, which would leave no room for the transaction's id.
  peer.connection['remote'].open.max_frame_size /= 2;
  const output = session.output.bind(session);
  session.output = (frame, payload) => {
    if (payload && frame.handle === local.handle)
      frame.value[7] = composite(CODES.transactionalState, types.wrap_binary(id));
    output(frame, payload);
  };
  await peer.next(sender, 'sendable');
  const discharge = async (fails: number): Promise<void> => {
    await peer.send(coordinator, asBody(CODES.discharge, 2, 0xa0, id.length, ...id, fails));
  };
  return {
    async send(to, messages) {
      for (const message of messages)
        await peer.send(sender, encodeFor(endpoint, to, message)).catch(() => undefined);
    },
    commit: () => discharge(FALSE),
    rollback: () => discharge(TRUE),
  };
}

/** Each `take` locks the next session, which stays locked until the client ends. */
function consumeSessions(peer: Peer, address: string): Consumer<Amqp10Delivery> {
  let latest: Consumer<Amqp10Delivery>;
  return {
    async take(max, waitMs) {
      latest = await peer.consume({ address, filter: { 'com.microsoft:session-filter': null } }, 0);
      return latest.take(max, waitMs);
    },
    ack: (deliveries) => latest.ack(deliveries),
    release: (deliveries) => latest.release(deliveries),
    reject: (deliveries) => latest.reject!(deliveries),
  };
}

/** A `TransactionalClient` without `create` and `remove`, because JMS does not manage entities. */
export async function connectJms(endpoint: Endpoint, signal?: AbortSignal) {
  const peer = await Peer.open(endpoint, { listener: 'service-bus' }, signal);
  return {
    peer,
    async send(to: string, messages: readonly Message[]): Promise<void> {
      const sender = await peer.sender(to);
      await Promise.all(messages.map((message) => peer.send(sender, encodeFor(endpoint, to, message))));
    },
    consume: (path: string) => peer.consume(path, 0),
    consumeSessions: (path: string) => consumeSessions(peer, path),
    begin: () => begin(endpoint, peer),
    close: () => peer.close(),
    cut: peer.lifetime.cut,
  };
}
