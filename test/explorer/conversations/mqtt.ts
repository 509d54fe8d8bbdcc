import type { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { mqtt, persistent } from '../../support/uniform-clients/mqtt.ts';
import { MINUTE_MS } from '../script.ts';
import { bodies, check, words, messages, type Conversation, type Talk } from './talk.ts';

/** Each filter with the topics of `TOPICS` that it matches. */
const FILTERS = {
  'a/#': 'a a/ a/b a/b/c a//c',
  'a/+': 'a/ a/b',
  '+': 'a ab A',
  '+/b': 'a/b /b',
  'a/+/c': 'a/b/c a//c',
  'a/+/#': 'a/ a/b a/b/c a//c',
  a: 'a',
};
const TOPICS = words('a a/ a/b a/b/c a//c ab A /b');

async function retain(t: Talk, sender: MqttConnection, topic: string, body: string): Promise<void> {
  await sender.publish(topic, { body, retain: true });
  t.atEnd(() => sender.publish(topic, { body: '', retain: true }));
}

async function wildcards(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const subscribeAll = () =>
    Promise.all(
      Object.entries(FILTERS).map(async ([filter, expected]) => {
        const reader = await client.open();
        for (const one of [`${t.name}/${filter}`, `${t.name}-end`]) await reader.subscribe(one);
        return { filter, reader, expected: [...words(expected), 'end'] };
      }),
    );
  const early = await subscribeAll();
  for (const topic of TOPICS) await retain(t, client.connection, `${t.name}/${topic}`, topic);
  const late = await subscribeAll();
  await client.connection.publish(`${t.name}-end`, { body: 'end' });
  for (const { filter, reader, expected } of [...early, ...late]) {
    check(filter, bodies(await t.take(filter, reader.inbox, expected.length)).sort(), expected.sort());
    await reader.close();
  }
}

async function retainOptions(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  await retain(t, client.connection, t.name, 'kept');
  for (const rh of [0, 1, 2]) {
    const reader = await client.open();
    for (const isNew of [true, false]) {
      await reader.mqtt.subscribeAsync({ [t.name]: { qos: 1, rh, rap: isNew } });
      if (rh === 0 || (rh === 1 && isNew)) {
        const [kept] = await t.gets(`Retain Handling ${rh}`, reader.inbox, 'kept');
        check('The retain flag', kept!.packet.retain, true);
      }
      await reader.roundTrip();
      for (const body of ['new', 'kept'])
        await client.connection.publish(t.name, { body, retain: body === 'kept' });
      const got = await t.gets(`Retain Handling ${rh}`, reader.inbox, 'new kept');
      check(
        'Retain As Published',
        got.map(({ packet }) => packet.retain),
        [false, isNew],
      );
    }
    await reader.close();
  }
}

async function overlaps(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const topic = `${t.name}/a`;
  t.atEnd(() => client.remove(t.name));
  for (const options of [{}, persistent(t.name, 10)]) {
    const reader = await client.open(options);
    const arrives = async (qos: 0 | 1 | 2, expected: number, ids: number[]): Promise<void> => {
      await client.connection.publish(topic, { body: 'other', qos });
      const got = await t.gets('No Local', reader.inbox, 'other');
      const { packet } = got[0]!;
      check(
        'QoS and identifiers',
        [packet.qos, [packet.properties?.subscriptionIdentifier].flat().sort()],
        [expected, ids],
      );
      await reader.ack(got);
    };
    await reader.mqtt.subscribeAsync(topic, { qos: 1, nl: true, properties: { subscriptionIdentifier: 1 } });
    await reader.publish(topic, { body: 'own' });
    await arrives(2, 1, [1]);
    await arrives(0, 0, [1]);
    for (const qos of [0, 2] as const) {
      await reader.mqtt.subscribeAsync(`${t.name}/#`, { qos, properties: { subscriptionIdentifier: 2 } });
      await arrives(2, Math.max(qos, 1), [1, 2]);
    }
    await reader.publish(topic, { body: 'own' });
    await reader.ack(await t.gets('A second subscription without No Local', reader.inbox, 'own'));
    await reader.unsubscribe(`${t.name}/#`);
    await client.connection.publish(`${t.name}/b`, { body: 'unsubscribed' });
    await arrives(2, 1, [1]);
    await reader.close();
  }
}

async function sessions(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const name = await t.create(client);
  await client.send(name, [{ body: 'a', ttlMs: 60 * MINUTE_MS }, { body: 'b' }]);
  await t.advance(5);
  const first = await client.open(persistent(name));
  const got = await t.gets('Receive Maximum', first.inbox, 'a');
  check(
    'The expiry has counted down',
    Math.ceil(got[0]!.packet.properties!.messageExpiryInterval! / 300),
    11,
  );
  await first.ack(got);
  await t.gets('After an acknowledgement', first.inbox, 'b');
  await t.gets('After a takeover', (await client.open(persistent(name))).inbox, 'b');
  const clean = await client.open({ ...persistent(name, 5), clean: true });
  await clean.subscribe(`${name}/+`);
  await client.send(name, [{ body: 'unsubscribed' }]);
  for (const topic of [`${name}/a`, '', `${name}/b`, ''])
    await client.connection.mqtt.publishAsync(topic, 'c', {
      qos: 1,
      properties: { topicAlias: 1, payloadFormatIndicator: true },
    });
  const aliased = await t.gets('After a clean start', clean.inbox, 'c c c c');
  check(
    'Topic aliases',
    aliased.map(({ packet }) => packet.topic.at(-1)),
    words('a a b b'),
  );
  check('The payload format', aliased[0]!.packet.properties?.payloadFormatIndicator, true);
}

async function wills(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const { connection } = client;
  await connection.subscribe(t.name);
  const leave = async (payload: string, willDelayInterval: number, expiry: number): Promise<void> => {
    const will = { topic: t.name, payload, qos: 1, properties: { willDelayInterval } } as const;
    const dying = await client.open({ ...persistent(t.name + payload, 1, expiry), will });
    t.atEnd(() => client.remove(t.name + payload));
    // This reason asks for the will.
    await dying.close({ cmd: 'disconnect', reasonCode: 4 });
  };
  await leave('late', 300, 3600);
  await leave('back', 300, 3600);
  await (await client.open(persistent(`${t.name}back`))).close();
  await leave('ended', 3600, 0);
  await t.gets('The will of a session that has ended', connection.inbox, 'ended');
  await t.advance(6);
  await t.gets('A delayed will', connection.inbox, 'late');
  await connection.publish(t.name, { body: 'end' });
  await t.gets('After the wills', connection.inbox, 'end');
}

async function sharedGroups(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  await retain(t, client.connection, t.name, 'retained');
  const join = async (group: string, receiveMaximum: number): Promise<MqttConnection> => {
    const member = await client.open({ properties: { receiveMaximum } });
    await member.subscribe(`$share/${group}/${t.name}`);
    return member;
  };
  const first = await join('g', 1);
  const other = await join('h', 10);
  await client.send(t.name, messages('a b'));
  await t.gets('The first member', first.inbox, 'a');
  const second = await join('g', 10);
  await t.gets('The second member', second.inbox, 'b');
  await first.close();
  await t.gets('After the first has left', second.inbox, 'a');
  await t.gets('Another group', other.inbox, 'a b');
}

/** A subscriber gets neither what is too large for it, nor a topic with `$` through a wildcard, nor a higher QoS than was sent or asked for. */
async function subscriberLimits(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const { connection } = client;
  for (const qos of [0, 2] as const) {
    for (const level of words('$own a')) await retain(t, connection, `${level}/${t.name}`, level);
    const reader = await client.open({ properties: { maximumPacketSize: 500, receiveMaximum: 2 } });
    await reader.subscribe(`+/${t.name}`, qos);
    check('The QoS', (await t.gets('Retained messages', reader.inbox, 'a'))[0]!.packet.qos, Math.min(qos, 1));
    await client.send(`$own/${t.name}`, messages('hidden'));
    await client.send(`a/${t.name}`, messages(`${'x'.repeat(500)} b`));
    await t.gets('Live messages', reader.inbox, 'b');
    await reader.close();
  }
}

async function sessionExpiry(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const resume = () => client.open(persistent(t.name, 1, 300));
  t.atEnd(() => client.remove(t.name));
  await (await resume()).close();
  let session = await resume();
  for (const sessionExpiryInterval of [900, 0]) {
    // The time counts only from the disconnection.
    await t.advance(20);
    await session.close({ cmd: 'disconnect', properties: { sessionExpiryInterval } });
    await t.advance(sessionExpiryInterval === 0 ? 1 : 10);
    session = await resume();
    check(
      `After a DISCONNECT with ${sessionExpiryInterval} s`,
      session.isSessionPresent,
      sessionExpiryInterval > 0,
    );
  }
}

export const MQTT: readonly Conversation[] = [
  wildcards,
  retainOptions,
  overlaps,
  sessions,
  wills,
  sharedGroups,
  subscriberLimits,
  sessionExpiry,
];
