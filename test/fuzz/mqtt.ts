import { deepEqual, equal, ok } from 'node:assert/strict';
import { generate, type IPublishPacket, type Packet as ForeignPacket } from 'mqtt-packet';
import { FilterTree } from '../../src/connectors/mqtt/topics/filter-tree.ts';
import { literalPrefix, matcherOf } from '../../src/connectors/mqtt/topics/filters.ts';
import { decodePacket } from '../../src/connectors/mqtt/wire/decode.ts';
import { encodePublish } from '../../src/connectors/mqtt/wire/encode.ts';
import { Framer } from '../../src/connectors/mqtt/wire/framing.ts';
import type { Packet, Publish, Qos, Version } from '../../src/connectors/mqtt/wire/packets.ts';
import { readForwarded } from '../../src/connectors/mqtt/wire/properties.ts';
import { MqttError } from '../../src/connectors/mqtt/wire/reasons.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

const PACKET_BYTES_MAX = 2000;

const topicOf = (m: Mutator, levels: readonly string[] = ['a', 'é', '', '$s']): string =>
  [m.pick(levels), ...m.some(3, () => m.pick(levels))].join('/') || 'a';

function contentOf(m: Mutator, version: Version) {
  const properties: IPublishPacket['properties'] = {
    ...(m.chance(0.3) && { contentType: m.word(9) }),
    ...(m.chance(0.3) && { messageExpiryInterval: m.below(1e9) }),
    ...(m.chance(0.3) && { correlationData: m.bytes(200) }),
    ...(m.chance(0.3) && { userProperties: { [m.word(4)]: [m.word(4), 'ü'] } }),
  };
  const content = { topic: topicOf(m), payload: m.bytes(300), qos: m.below(3) as Qos, retain: m.chance(0.5) };
  return { ...content, ...(version === 5 && { properties }) };
}

/** Valid packets, from a codec that is not ours. */
function packetOf(m: Mutator, version: Version): ForeignPacket {
  const messageId = 1 + m.below(65_535);
  const login = { clientId: m.word(9), username: m.word(5), password: m.bytes(20) };
  return m.pick<() => ForeignPacket>([
    () => ({ cmd: 'connect', protocolVersion: version, ...login, will: contentOf(m, version) }),
    () => ({ cmd: 'publish', messageId, dup: false, ...contentOf(m, version) }),
    () => ({ cmd: 'publish', messageId, dup: false, ...contentOf(m, version) }),
    () => ({ cmd: m.pick(['puback', 'pubrec', 'pubrel', 'pubcomp'] as const), messageId }),
    () => ({ cmd: 'subscribe', messageId, subscriptions: [{ topic: topicOf(m), qos: m.below(3) as Qos }] }),
    () => ({ cmd: 'unsubscribe', messageId, unsubscriptions: [topicOf(m), topicOf(m)] }),
    () => ({ cmd: m.pick(['pingreq', 'disconnect'] as const) }),
  ])();
}

function readAll(chunks: readonly Buffer[], version: Version): readonly Packet[] {
  const framer = new Framer(PACKET_BYTES_MAX);
  return chunks.flatMap((chunk) => {
    const packets: Packet[] = [];
    framer.push(chunk);
    for (let fields; (fields = framer.next());) packets.push(decodePacket(framer.first, fields, version));
    ok(framer.heldBytes <= PACKET_BYTES_MAX);
    return packets;
  });
}

/** Whatever PUBLISH is accepted can be sent on, and arrives with the same content. */
function checkForwarding({ properties, ...publish }: Publish, version: Version): void {
  const { forwarded, user = [], contentType, correlationData } = properties;
  const outgoing = { ...publish, forwarded, isDuplicate: false, expirySeconds: 5, subscriptionIds: [] };
  const [{ properties: sent, ...again }] = readAll([encodePublish(version, outgoing)!], version) as [Publish];
  deepEqual(again, publish);
  const read = readForwarded(sent.forwarded);
  deepEqual([read.user ?? [], read.contentType, read.correlationData], [user, contentType, correlationData]);
}

export const mqttPackets: FuzzCase = (m) => {
  const version = m.pick([4, 5] as const);
  const sent = [packetOf(m, version), ...m.some(8, () => packetOf(m, version))];
  const damaged = (bytes: Buffer): Buffer =>
    m.damageBytes(Buffer.from(bytes.map((byte, at) => (at < 12 ? m.damageNumber(byte, 8) : byte))));
  const bytes = m.damageOrder(sent.map((one) => damaged(generate(one, { protocolVersion: version }))));
  const whole = attempt(MqttError, () => readAll([bytes], version));
  const split = attempt(MqttError, () => readAll(m.split(bytes), version));
  if (whole instanceof MqttError) {
    ok(m.isDamaged, whole.message);
    equal((split as MqttError).reason, whole.reason);
    return false;
  }
  deepEqual(split, whole);
  if (!m.isDamaged)
    deepEqual(
      whole.map((one) => (one.type === 'publish' ? [one.topic, one.payload] : one.type)),
      sent.map((one) => (one.cmd === 'publish' ? [one.topic, one.payload] : one.cmd)),
    );
  for (const packet of whole) if (packet.type === 'publish') checkForwarding(packet, version);
  return true;
};

/** The tree, which routes live messages, agrees with the matcher that finds retained ones. */
export const mqttFilters: FuzzCase = (m) => {
  const tree = new FilterTree<string, string>();
  const filters = new Set(m.some(12, () => topicOf(m, ['a', '', '$s', '+', '+']) + m.pick(['', '/#'])));
  if (m.chance(0.2)) filters.add('#');
  for (const filter of filters) tree.set(filter, filter, filter);
  for (const filter of filters) if (m.chance(0.3) && filters.delete(filter)) tree.delete(filter, filter);
  const topic = topicOf(m, ['a', '', '$s']);
  const matching = [...filters].filter((filter) => matcherOf(filter)(topic)).sort();
  deepEqual(
    tree
      .match(topic)
      .map(({ filter }) => filter)
      .sort(),
    matching,
  );
  ok(matching.every((filter) => topic.startsWith(literalPrefix(filter))));
  return matching.length > 0;
};
