/* A relay that sends a refused copy again, and acknowledges only when it is stored, forwards each message once. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { sessionChannel } from '../../../src/connectors/mqtt/topics/names.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { useServer } from '../../support/broker/server.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { RELAYS } from './relays.ts';

const ORIGINALS = ['a', 'b', 'c'];
/** One copy uses the quota up. */
const QUOTA_BYTES = 1000;

const server = useServer({
  connectors: ['amqp', 'mqtt'],
  alone: true,
  config: {
    quotas: { storage: [{ name: 'full', channels: ['amqp.default.target-*'], bytes: QUOTA_BYTES }] },
    connectors: { mqtt: { exchange: 'amq.topic' } },
  },
});

const CASES = RELAYS.filter(({ getsAnswers }) => getsAnswers).flatMap((relay) =>
  ['one at a time', 'without a pause', 'all at once'].map((pace) => ({ relay, name: relay.name, pace })),
);

it.each(CASES)('$name forwards its messages $pace through a storage quota', async (given) => {
  const { relay, pace } = given;
  const [source, target] = ['source', 'target'].map((name) => `${name}-${CASES.indexOf(given)}`) as [
    string,
    string,
  ];
  const endpoint = { port: (listener: string) => server().address(listener).port };
  const admin = await amqp.connect(endpoint);
  const mqtt = await MqttConnection.open(endpoint, {});
  onTestFinished(() => admin.cut());
  onTestFinished(mqtt.lifetime.cut);
  for (const queue of [source, target]) await admin.channel.assertQueue(queue);
  await admin.channel.bindQueue(target, 'amq.topic', target);
  const client = await relay.open(endpoint, { source, target, isToExchange: false });
  onTestFinished(client.lifetime.cut);
  for (const body of ORIGINALS)
    await (relay.isMqtt ? mqtt.publish(source, { body }) : admin.send(source, [{ body }]));
  const acks = await client.inbox.take(ORIGINALS.length, 60_000);

  const copies: string[] = [];
  async function takeCopies(): Promise<void> {
    for (;;) {
      const copy = await admin.channel.get(target, { noAck: true });
      if (copy === false) return;
      copies.push(copy.content.toString().trim());
    }
  }
  const send = (i: number): Promise<boolean> =>
    client.publishAndWait!(Buffer.from(ORIGINALS[i]!.padEnd(QUOTA_BYTES)));
  expect(await send(0)).toBe(true);
  if (pace === 'all at once') expect(await Promise.all([send(1), send(2)])).toEqual([false, false]);
  // Without a pause, an AMQP 1.0 library sends the next copy ahead of the acknowledgement. Only a second attempt then shows that it retries.
  async function ack(i: number): Promise<void> {
    acks[i]!();
    if (pace === 'one at a time') await nextTurn();
  }
  await ack(0);
  for (const i of [1, 2]) {
    expect(await send(i)).toBe(false);
    if (pace === 'without a pause') expect(await send(i)).toBe(false);
    await takeCopies();
    while (!(await send(i))) await nextTurn();
    await ack(i);
  }
  const from = relay.isMqtt ? sessionChannel(source) : channelName(`amqp.default.${source}`);
  await expect
    .poll(() => server().broker.queueStats(from))
    .toMatchObject({ ready: 0, inFlight: 0, acknowledged: 3 });
  await takeCopies();
  expect([copies, client.inbox.untaken()]).toEqual([ORIGINALS, []]);
});
