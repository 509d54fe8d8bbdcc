import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { expect, it, vi } from 'vitest';
import { GCP_LIMITS } from '../../../src/connectors/gcp/config.ts';
import { subscriptionChannel } from '../../../src/connectors/gcp/names/resource-names.ts';
import { decodeEachMessage, decodePublishRequest } from '../../../src/connectors/gcp/wire/publish.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/core/ports/journal.ts';
import { randomFrom, type Random } from '../../support/harness/random.ts';
import { topicName, World } from './fixture.ts';

const MESSAGE_BYTES_MAX = 4000;
const SUBSCRIPTIONS = {
  plain: {},
  filtered: { filter: 'attributes.k = "v"' },
  ordered: { enableMessageOrdering: true },
  limited: {},
};

const field = (number: number, ...parts: (Uint8Array | string)[]) =>
  new BinaryWriter()
    .tag(number, WireType.LengthDelimited)
    .bytes(Buffer.concat(parts.map((part) => Buffer.from(part))))
    .finish();

/** Mostly what clients send, and sometimes every limit, special name, unusual encoding and damage. */
function randomRequest(random: Random): Buffer {
  const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
  const rarely = <T>(usual: T, ...others: T[]) => (random.chance(0.015) ? pick(others) : usual);
  const atLimit = (limit: number) => ['x'.repeat(limit), 'x'.repeat(limit + 1), Buffer.from([0xff])];
  const specialKeys = ['', 'goog', 'googclient_a', '_pubsub_message_id', '_public', 'goo'];
  const attribute = () =>
    field(
      2,
      field(1, rarely(pick(['k', 'ключ']), ...specialKeys, ...atLimit(GCP_LIMITS.attributeKeyBytesMax))),
      field(2, rarely(pick(['v', '']), ...atLimit(GCP_LIMITS.attributeValueBytesMax))),
      rarely<Uint8Array | string>('', field(1, 'again'), field(1, 'goog'), field(9, 'unknown')),
    );
  const key = random.chance(0.1) ? pick(atLimit(GCP_LIMITS.orderingKeyBytesMax)) : pick(['', '', 'a', 'é']);
  const message = () => {
    const attributes = rarely(random.below(3), GCP_LIMITS.attributesMax, GCP_LIMITS.attributesMax + 1);
    const fields = [
      field(1, Buffer.alloc(rarely(1 + random.below(300), 0, 0, MESSAGE_BYTES_MAX - 40), random.below(256))),
      ...Array<Uint8Array>(attributes).fill(attribute()),
      ...(random.chance(0.3) ? [attribute()] : []),
      ...(key === '' && random.chance(0.5) ? [] : [field(5, rarely(key, 'b', ''))]),
    ];
    if (random.chance(0.1))
      fields.splice(random.below(fields.length + 1), 0, field(pick([1, 3, 4, 9]), 'extra'));
    return field(2, ...fields);
  };
  const parts = Array.from({ length: rarely(1 + random.below(12), 0) }, message);
  parts.splice(random.below(parts.length + 1), 0, field(1, topicName(rarely('topic', 'missing'))));
  const bytes = Buffer.concat(parts);
  if (random.chance(0.05)) bytes[random.below(bytes.length)] = random.below(256);
  return bytes;
}

async function rig(decode: typeof decodePublishRequest, subscriptions: readonly string[]) {
  const world = await new World({}, { messageBytesMax: MESSAGE_BYTES_MAX }).open();
  await world.topic('topic');
  for (const [id, settings] of Object.entries(SUBSCRIPTIONS))
    if (subscriptions.includes(id)) await world.subscription(id, 'topic', settings);
  if (subscriptions.includes('limited'))
    await world.broker.change([
      {
        do: 'update-queue',
        channel: subscriptionChannel('limited'),
        settings: { maxLength: 50, overflow: 'reject-publish' },
      },
    ]);
  const appends = vi.spyOn(world.journal, 'append');
  const packed = vi.spyOn(world.broker, 'appendPacked');
  const publish = async (request: Buffer, { advanceMs, fault }: { advanceMs: number; fault: number }) => {
    world.clock.advance(advanceMs);
    world.faults.lowSpace = fault === 0;
    world.faults.failNextGroup = fault === 1 ? new BrokerError('unavailable', 'The disk failed') : undefined;
    const call = async () => (await world.call<Buffer>('publish', decode(Buffer.from(request)))).toString();
    const answer = await call().catch((error: unknown) => `refused: ${String(error)}`);
    const entries = appends.mock.calls.splice(0);
    return {
      answer,
      stored: entries.map(([entry]) => Buffer.from(entry.subarray(ENTRY_HEADER_BYTES)).toString('latin1')),
      queues: subscriptions.map((id) => world.broker.queueStats(subscriptionChannel(id))),
      published: world.services.counters.published,
    };
  };
  return { publish, packed };
}

it.each([
  [1, []],
  [2, ['plain']],
  [3, ['filtered', 'ordered']],
  [4, ['plain', 'limited']],
])('stores and answers the same, packed or not (seed %i, subscriptions %j)', async (seed, subscriptions) => {
  const random = randomFrom(seed);
  const direct = await rig(decodePublishRequest, subscriptions);
  const general = await rig(decodeEachMessage, subscriptions);
  for (let i = 0; i < 400; i++) {
    const request = randomRequest(random);
    const circumstances = { advanceMs: random.chance(0.02) ? 1 : 0, fault: random.below(30) };
    const expected = await general.publish(request, circumstances);
    expect(await direct.publish(request, circumstances), `request ${i}`).toEqual(expected);
  }
  expect(general.packed).not.toHaveBeenCalled();
  expect(direct.packed.mock.calls.length).toBeGreaterThan(150);
});

it('makes no object for a message that no filter needs', async () => {
  const world = await new World().open();
  await world.topic('topic');
  await world.subscription('plain', 'topic');
  const request = decodePublishRequest(
    Buffer.concat([field(1, topicName('topic')), field(2, field(1, 'a'))]),
  );
  const messages = vi.spyOn(request, 'messages', 'get');
  await world.call('publish', request);
  expect(messages).not.toHaveBeenCalled();
  expect(await world.pull('plain')).toMatchObject([{ data: 'a' }]);
});
