import { ByteReader, ByteWriter } from '../../../base/bytes.ts';
import {
  FLAG,
  json,
  NOTHING,
  TEXT,
  type AnswerCodec,
  type Codec,
} from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';
import { AmqpError } from '../../../transport/amqp10/types/errors.ts';

const ANSWER_MS = 3_000;

interface Delivery {
  readonly address: string;
  readonly payload: Buffer;
}

const DELIVERY: Codec<Delivery> = {
  encode({ address, payload }) {
    const writer = new ByteWriter(address.length + 8 + payload.length);
    writer.text(address);
    writer.bytes(payload);
    return writer.buffer.subarray(0, writer.length);
  },
  decode(bytes) {
    const reader = new ByteReader(bytes);
    return { address: reader.text(), payload: Buffer.from(bytes.subarray(reader.at)) };
  },
};

const REFUSAL = json<readonly [condition: string, message: string]>();

const NOTHING_OR_REFUSAL: AnswerCodec<undefined> = {
  ...NOTHING,
  encodeRefusal: (caught) =>
    caught instanceof AmqpError ? REFUSAL.encode([caught.condition, caught.message]) : undefined,
  decode(bytes): undefined {
    if (bytes.length > 0) throw new AmqpError(...REFUSAL.decode(bytes));
  },
};

/** Says whether a node has a link to the durable subscription with this key. */
export const DURABLES = declareService<Call<string, boolean>>({
  name: 'native.amqp10-durables',
  since: '0.8.0',
  target: 'node',
  request: TEXT,
  answer: FLAG,
  timeoutMs: () => ANSWER_MS,
});

/** Delivers a message to a dynamic node of another node's client. */
export const DYNAMIC_NODES = declareService<Call<Delivery, undefined>>({
  name: 'native.amqp10-dynamic-nodes',
  since: '0.8.0',
  target: 'node',
  request: DELIVERY,
  answer: NOTHING_OR_REFUSAL,
  timeoutMs: () => ANSWER_MS,
});
