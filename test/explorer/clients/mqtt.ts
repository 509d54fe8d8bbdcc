import { encodePublish } from '../../support/uniform-clients/mqtt-connection.ts';
import { mqtt } from '../../support/uniform-clients/mqtt.ts';
import { mqttFilter, mqttTopic } from '../model/kinds/mqtt.ts';
import { kindName } from '../model/model.ts';
import type { Received } from '../compare.ts';
import type { World } from '../world/world.ts';
import { answer, type Client } from './client.ts';
import { decode, encode } from './messages.ts';
import { ALL, translate } from './translate.ts';

export function mqttClient(protocol: typeof mqtt): Client {
  const plain = translate({
    protocol,
    nameOf: mqttTopic,
    // Every second message has QoS 2. Such a message stays in a session's count after it has expired.
    encode: (message, _to, i) => ({ ...encode(message), qos: i % 2 === 0 || message.ttlMinutes ? 1 : 2 }),
    consume: (client, _topic, { from, isPartial, count }) =>
      kindName(from.name) === 'mqtt-session'
        ? client.consume(from.name, {
            prefetch: isPartial ? count : ALL,
            expirySeconds: from.idleMinutes && from.idleMinutes * 60,
          })
        : client.subscribe(`$share/${from.name}/${mqttFilter(from)}`),
  });
  return {
    ...plain,
    async send(world, send) {
      const { to, via, messages, ending } = send;
      if (ending === undefined) return plain.send(world, send);
      const packets = messages.map((message) => encodePublish(mqttTopic(to), encode(message)));
      return world.use(protocol, async (client) => {
        if (ending === 'close') {
          const will = encodePublish(mqttTopic(to), { body: 'the will of a client that closed cleanly' });
          await (
            await client.open({ will })
          ).close(...packets.map((one, i) => ({ ...one, messageId: i + 1 })));
          return messages.map(() => true);
        }
        const answers = await plain.send(world, { to, via, messages: messages.slice(0, -1) });
        return [...answers, await answer(client.open({ will: packets.at(-1)! }))];
      });
    },
  };
}

/** What a new subscriber gets with the retain flag, once `count` messages have come. */
export function readRetained(world: World, topic: string, count: number): Promise<Received[]> {
  return world.use(mqtt, async (client) => {
    const consumer = await client.subscribe(`${topic}/+`);
    const taken = await consumer.take(ALL, count > 0 ? world.rules.patienceMs : 0);
    await consumer.ack(taken);
    await client.close();
    return [...taken, ...consumer.untaken!()].filter(({ packet }) => packet.retain).map((one) => decode(one));
  });
}
