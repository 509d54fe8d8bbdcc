/* Devices get their own messages in order, and those with QoS 2 once. Sessions, wills and retained messages survive too. */
import { DefaultMessageIdProvider } from 'mqtt';
import { expect } from 'vitest';
import {
  encodePublish,
  MqttConnection,
  resumingSession,
} from '../../support/uniform-clients/mqtt-connection.ts';
import { persistent } from '../../support/uniform-clients/mqtt.ts';
import { History } from '../../support/history/history.ts';
import { ANSWER_MS, type Actors } from '../ledgers/actors.ts';
import type { Ledger } from '../ledgers/ledger.ts';

const WINDOW = 8;
const MESSAGES_PER_ROUND = 24;
/** Few identifiers, so that a stale one in the broker soon meets a new message. */
const PACKET_IDS = 20;
const SESSION_TAKEN_OVER = 0x8e;

export async function mqttLedger(actors: Actors): Promise<Ledger> {
  await moveSession(actors);
  const histories = ([1, 2, 2, 2] as const).map((qos, index) => startDevice(actors, index, qos));
  return {
    summary: () => `${histories.reduce((sum, { counts }) => sum + counts.received, 0)} MQTT messages`,
    async finish() {
      await actors.finish('device');
      return histories.flatMap(({ violations }) => violations.map(({ message }) => message));
    },
    audit: (readers) => readers.retry(() => audit(readers)).catch((error: unknown) => [String(error)]),
  };
}

function startDevice(actors: Actors, index: number, qos: 1 | 2): History {
  const name = `device-${index}-qos-${qos}`;
  const history = new History(name, { order: 'strict' });
  const { counts } = history;
  let node = index;
  let packets = 0;
  let isOnline = false;
  let isSubscribed = false;
  let hasLostSession = false;
  let wake = (): void => undefined;
  const messageIdProvider = Object.assign(new DefaultMessageIdProvider(), {
    allocate: () => (packets++ % PACKET_IDS) + 1,
  });
  const options = { clientId: name, protocolVersion: 4, messageIdProvider, silenceMs: ANSWER_MS } as const;
  const device = resumingSession(() => actors.node(node++), options, actors.signal);
  device.on('close', () => (isOnline = false));
  device.on('connect', ({ sessionPresent }) => {
    isOnline = true;
    hasLostSession ||= isSubscribed && !sessionPresent;
    wake();
  });
  device.on('packetreceive', () => wake());
  device.on('message', (_topic, body) =>
    history.acking(qos === 2 ? history.consume({ body }) : history.deliver({ body })),
  );

  const waitFor = async (isMet: () => boolean): Promise<void> => {
    for (;;) {
      history.check();
      if (hasLostSession) throw new Error('It has lost its session');
      if (isMet()) return;
      await new Promise<void>((resolve) => (wake = resolve));
    }
  };
  actors.start(name, async () => {
    if (!isSubscribed) await actors.retry(() => device.subscribeAsync(name, { qos: 2 }));
    isSubscribed = true;
    const unanswered = new Set<number>();
    for (let i = 0; i < MESSAGES_PER_ROUND; i++) {
      await waitFor(() => isOnline && counts.sent < Math.min(counts.received, ...unanswered) + WINDOW);
      const number = history.send();
      // The library repeats a message until it is answered, so it is owed from the start.
      history.confirm(number);
      unanswered.add(number);
      device.publish(name, history.bodyOf(number), { qos }, () => unanswered.delete(number));
    }
    await waitFor(() => counts.received === counts.sent && unanswered.size === 0);
  });
  return history;
}

/** A session with an unanswered message moves to another node. Its second connection stays open until a fault ends it. */
async function moveSession(actors: Actors): Promise<void> {
  const open = (node: number, options = {}) => MqttConnection.open(actors.node(node), options, actors.signal);
  const withWill = (topic: string) => ({
    ...persistent('moving'),
    will: encodePublish(topic, { body: 'gone', retain: true }),
  });
  const next = ({ inbox }: MqttConnection) => actors.until('a message', () => inbox.untaken()[0]);
  const payload = Buffer.from('unanswered');
  const first = await open(1, withWill('state/first'));
  await first.subscribe('data');
  await (await open(0)).publish('data', { body: payload });
  const { packet } = await next(first);
  expect(packet).toMatchObject({ payload });
  const second = await open(2, withWill('state/second'));
  expect(await new Promise((resolve) => first.lifetime.onEnd(resolve))).toMatchObject({
    code: SESSION_TAKEN_OVER,
  });
  const again = await next(second);
  expect(again.packet).toMatchObject({ payload, messageId: packet.messageId, dup: true });
  await second.ack([again]);
  await second.publish('state/value', { body: 'kept', retain: true });
}

/** It rejects while a will is still to be published. */
async function audit(readers: Actors): Promise<string[]> {
  const late = await MqttConnection.open(readers.node(1), {}, readers.signal);
  await late.subscribe('state/#', 0);
  await late.roundTrip();
  await late.close();
  expect(
    late.inbox
      .untaken()
      .map(({ packet }) => packet.topic)
      .sort(),
  ).toEqual(['state/first', 'state/second', 'state/value']);
  const resumed = await MqttConnection.open(readers.node(0), persistent('moving'), readers.signal);
  await resumed.close();
  return resumed.isSessionPresent ? [] : ['the MQTT session that has moved is lost'];
}
