import { expect, it } from 'vitest';
import type { CommandSink } from '../../../src/connectors/amqp/wire/command-reader.ts';
import { CommandReader } from '../../../src/connectors/amqp/wire/command-reader.ts';
import { FrameParser } from '../../../src/connectors/amqp/wire/frame-parser.ts';
import { encodeMethod } from '../../../src/connectors/amqp/wire/method-codec.ts';
import { decodeProperties } from '../../../src/connectors/amqp/wire/properties.ts';
import { ReplyError } from '../../../src/connectors/amqp/wire/reply.ts';
import type { Random } from '../../support/harness/random.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { contentFrames, frame, methodFrame, table } from '../../support/protocol-helpers/amqp-frames.ts';
import { scaled, seedOr } from '../../support/harness/switches.ts';

const FRAMES = scaled(50_000);
const SEED = seedOr(20261130);
const FRAMES_A_SECOND_MIN = 2_000;

const args = table({ 'x-max-length': 5, 'x-overflow': 'drop-head', 'x-flag': true, list: ['a', 'b'] });
const headers = table({ n: 1, text: 'text', flag: false, list: ['x'] });

/** Valid client frames, which the test mutates. */
const SEEDS: readonly Buffer[] = [
  methodFrame(1, 'queue.declare', {
    ticket: 0,
    queue: 'fuzz',
    passive: false,
    durable: true,
    exclusive: false,
    autoDelete: false,
    nowait: false,
    arguments: args,
  }),
  methodFrame(1, 'queue.bind', {
    ticket: 0,
    queue: 'fuzz',
    exchange: 'x',
    routingKey: 'k',
    nowait: false,
    arguments: args,
  }),
  methodFrame(1, 'basic.ack', { deliveryTag: 1, multiple: true }),
  frame(1, 0, encodeMethod('connection.close-ok', {})),
  frame(8, 0, Buffer.alloc(0)),
  Buffer.concat([
    methodFrame(2, 'basic.publish', {
      ticket: 0,
      exchange: 'x',
      routingKey: 'k',
      mandatory: true,
      immediate: false,
    }),
    contentFrames(2, Buffer.alloc(40, 1), { headers, deliveryMode: 2, messageId: 'm', timestamp: 1n }, 15),
  ]),
];

/** Decodes everything that was read, as the channels do. */
class DecodingSink implements CommandSink {
  onMethod(): void {
    // Its arguments were decoded.
  }

  onPublish(...[, , properties]: Parameters<CommandSink['onPublish']>): void {
    decodeProperties(properties);
  }

  onOversize(): void {
    // Its body was left out.
  }

  onError(caught: unknown): void {
    throw caught;
  }
}

/** A client's frame, possibly with mutated bytes, length or end octet, and sometimes pure noise. */
function mutated(random: Random): Buffer {
  if (random.chance(0.05))
    return Buffer.from(Array.from({ length: random.below(40) }, () => random.below(256)));
  const bytes = Buffer.from(SEEDS[random.below(SEEDS.length)] as Buffer);
  if (random.chance(0.3)) return bytes;
  for (let i = random.below(4); i >= 0; i--) bytes[random.below(bytes.length)] = random.below(256);
  if (random.chance(0.1)) return bytes.subarray(0, random.below(bytes.length));
  return bytes;
}

const parserOf = (): FrameParser => new FrameParser(new CommandReader(new DecodingSink(), 1 << 16));

it(
  `${FRAMES} frames, right and wrong: read, or refused with a code (seed ${SEED})`,
  () => {
    const random = randomFrom(SEED);
    const codes = new Map<number, number>();
    let parser = parserOf();
    for (let i = 0; i < FRAMES; i++) {
      const bytes = mutated(random);
      const cut = random.below(bytes.length + 1);
      try {
        parser.push(bytes.subarray(0, cut));
        parser.push(bytes.subarray(cut));
      } catch (caught) {
        if (!(caught instanceof ReplyError)) {
          throw new Error(`frame ${i} of seed ${SEED}: ${bytes.toString('hex')}`, { cause: caught });
        }
        codes.set(caught.code, (codes.get(caught.code) ?? 0) + 1);
        parser = parserOf();
      }
    }
    // Every kind of parse error occurred, and no other.
    expect([...codes.keys()].toSorted((a, b) => a - b)).toEqual([501, 502, 503, 505]);
  },
  60_000 + (FRAMES / FRAMES_A_SECOND_MIN) * 1000,
);
