import { deepEqual, equal, ok } from 'node:assert/strict';
import { BodyBudget } from '../../src/base/body-budget.ts';
import { ManualClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { nextTurn } from '../../src/base/turn.ts';
import { serveConnection } from '../../src/transport/amqp10/connection.ts';
import { stateValue } from '../../src/transport/amqp10/delivery-state.ts';
import { AMQP_HEADER, SASL_HEADER } from '../../src/transport/amqp10/frames/frame-reader.ts';
import { encodeMessage } from '../../src/transport/amqp10/message/build.ts';
import { decodeValue } from '../../src/transport/amqp10/types/decoder.ts';
import { encodeValue } from '../../src/transport/amqp10/types/encoder.ts';
import { AmqpError } from '../../src/transport/amqp10/types/errors.ts';
import { NULL, of, type Value } from '../../src/transport/amqp10/types/value.ts';
import { MemoryStream } from '../support/amqp10/memory-stream.ts';
import { QueueDialects } from '../support/amqp10/queue-dialect.ts';
import { randomValue } from '../support/amqp10/random-value.ts';
import { attachFields, frameBytes, WireClient } from '../support/protocol-helpers/amqp10-wire.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

function damaged(m: Mutator, input: Buffer, rounds: number): Buffer {
  const bytes = Buffer.from(input);
  for (let round = 0; round < rounds && bytes.length > 0; round++) {
    const at = m.below(bytes.length);
    bytes[at] = m.damageNumber(bytes[at]!, 8);
  }
  return m.damageBytes(bytes);
}

function fuzzValue(m: Mutator): void {
  const sent = randomValue(m);
  const value = attempt(AmqpError, () => decodeValue(damaged(m, encodeValue(sent), 12)));
  if (!m.isDamaged) deepEqual(value, sent);
  if (!(value instanceof AmqpError)) deepEqual(decodeValue(encodeValue(value)), value);
}

/** A valid conversation, in which a field may be replaced by any value and each frame may be damaged. */
function conversation(m: Mutator): Buffer {
  const frame: typeof frameBytes = (name, fields, options) => {
    const replaced = m.below(fields.length + 1);
    const changed = fields.map((field, at) => (at === replaced && m.damages() ? randomValue(m, 2) : field));
    return damaged(m, frameBytes(name, changed, options), 1);
  };
  const uints = (...numbers: number[]): Value[] => numbers.map((one) => of.uint(m.damageNumber(one, 32)));
  const address = m.pick(['queue', 'queue', '$echo']);
  const sasl = [SASL_HEADER, frame('saslInit', [of.symbol('ANONYMOUS')])];
  const transfers = m.some(4, (id) => {
    const body = { kind: 'value', value: randomValue(m, 3) } as const;
    const payload = encodeMessage({ properties: { messageId: of.ulong(id) }, body });
    const cut = m.below(payload.length);
    const head = [...uints(0, id), of.binary(Buffer.of(id)), NULL, of.boolean(m.chance(0.3))];
    return [
      frame('transfer', [...head, of.boolean(true)], { payload: payload.subarray(0, cut) }),
      frame('transfer', uints(0), { payload: payload.subarray(cut) }),
    ];
  });
  const state = stateValue({ kind: m.pick(['accepted', 'released', 'modified', 'rejected'] as const) });
  return m.damageOrder([
    ...(m.chance(0.5) ? sasl : []),
    AMQP_HEADER,
    frame('open', [of.string('fuzz'), NULL, ...uints(512), NULL, ...uints(1000)]),
    frame('begin', [NULL, ...uints(0, m.pick([1, 100]), 100)]),
    frame('attach', attachFields({ handle: 0, role: 'sender', address })),
    frame('attach', attachFields({ handle: 1, role: 'receiver', address })),
    frame('flow', [...uints(0, m.pick([1, 100]), 0, 100, 1, 0, m.below(5)), NULL, of.boolean(m.chance(0.3))]),
    ...transfers.flat(),
    frame('disposition', [of.boolean(true), ...uints(0, m.below(4)), of.boolean(m.chance(0.5)), state]),
    frame('detach', [...uints(m.below(2)), of.boolean(true)]),
    frame('end', []),
    frame('close', []),
  ]);
}

/** Decodes a value, and then feeds a conversation to a connection, which must end without an internal error and leave nothing behind. */
export const amqp10Frames: FuzzCase = async (m) => {
  fuzzValue(m);
  const clock = new ManualClock();
  const bodies = new BodyBudget(2 ** 20, clock);
  const failures: unknown[] = [];
  const log = { ...silentLog, error: (_text: string, fields?: unknown) => failures.push(fields) };
  const [near, far] = MemoryStream.pair();
  const connection = serveConnection(far, { bodies, clock, log }, () => new QueueDialects().create());
  const client = new WireClient(near);
  for (const [index, piece] of m.split(conversation(m)).entries()) {
    near.write(piece);
    if (index % 16 === 0) await nextTurn();
  }
  await nextTurn();
  near.end();
  await client.ended;
  ok(connection.isClosed);
  connection.destroy();
  bodies.stop();
  deepEqual(failures, []);
  equal(bodies.heldBytes + clock.pending, 0);
  const close = client.frames.find(({ name }) => name === 'close');
  const isAccepted = close !== undefined && close.error === undefined;
  ok(isAccepted || m.isDamaged, close?.error?.description);
  return isAccepted;
};
