/* A relay that sends a refused copy again until it is stored forwards each message once. One that only looks like it loses nothing. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { sessionChannel } from '../../../src/connectors/mqtt/topics/names.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { ANSWER_HOLD_MS, HeldAnswers } from '../../../src/transport/publishes/held-answers.ts';
import { RecordedPublish } from '../../../src/transport/publishes/publish-ledger.ts';
import { RetryEvidence } from '../../../src/transport/publishes/retry-evidence.ts';
import { useServer } from '../../support/broker/server.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { RELAYS, type Relay } from './relays.ts';

const ORIGINALS = ['a', 'b', 'c'];
/** One copy uses the quota up. */
const QUOTA_BYTES = 1000;

const clock = new ManualClock(Date.now());
const server = useServer({
  clock,
  connectors: ['amqp', 'mqtt'],
  journal: new MemoryJournal(),
  config: {
    quotas: { storage: [{ name: 'full', channels: ['amqp.default.target-*'], bytes: QUOTA_BYTES }] },
    connectors: { mqtt: { exchange: 'amq.topic' } },
  },
});

/** Watches the refusals of publishes, whose answers the broker holds back. */
function watchRefusals() {
  const held = vi.spyOn(HeldAnswers.prototype, 'hold');
  const answered = vi.spyOn(RecordedPublish.prototype, 'refuse');
  return {
    count: () => held.mock.calls.length,
    /** Moves the clock only while an answer is held, as the time would during which a relay waits for it. */
    async waitFor<T>(answer: Promise<T>): Promise<T> {
      const waiting = Symbol();
      const refused = (): number => new Set(answered.mock.contexts).size;
      while ((await Promise.race([answer, nextTurn(waiting)])) === waiting)
        if (held.mock.calls.length > refused()) clock.advance(ANSWER_HOLD_MS / 10);
      return answer;
    },
  };
}

let prepared = 0;

/** Connects a relay, and waits until it holds the originals. */
async function prepare(relay: Relay) {
  const id = prepared++;
  const [source, target] = ['source', 'target'].map((name) => `${name}-${id}`) as [string, string];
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
  const from = relay.isMqtt ? sessionChannel(source) : channelName(`amqp.default.${source}`);
  const sourceStats = () => server().broker.queueStats(from);
  const targetStats = () => server().broker.queueStats(channelName(`amqp.default.${target}`));
  return { client, acks, copies, takeCopies, sourceStats, targetStats };
}

const ANSWERED = RELAYS.filter(({ getsAnswers }) => getsAnswers);
const CASES = ANSWERED.flatMap((relay) =>
  ['one at a time', 'without a pause', 'all at once'].map((pace) => ({ relay, name: relay.name, pace })),
);

it.each(CASES)('$name forwards its messages $pace through a storage quota', async (given) => {
  const { relay, pace } = given;
  const { client, acks, copies, takeCopies, sourceStats } = await prepare(relay);
  const refusals = watchRefusals();
  const send = (i: number): Promise<boolean> =>
    refusals.waitFor(client.publishAndWait!(Buffer.from(ORIGINALS[i]!.padEnd(QUOTA_BYTES))));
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
    if (pace !== 'one at a time') expect(await send(i)).toBe(false);
    await takeCopies();
    while (!(await send(i))) await nextTurn();
    await ack(i);
  }
  await expect.poll(sourceStats).toMatchObject({ ready: 0, inFlight: 0, acknowledged: 3 });
  await takeCopies();
  expect([copies, client.inbox.untaken()]).toEqual([ORIGINALS, []]);
});

/** `P` is a copy, which is the same for all messages, and a digit acknowledges that message. Only the second copy meets a full quota. */
const SCRIPTS = [
  { habit: 'mixes the copies of one message with the acknowledgements of others', script: 'P0PP1P2' },
  { habit: 'sends the same copy twice for one message', script: 'P0PP1PP2' },
];

it.each(ANSWERED.flatMap((relay) => SCRIPTS.map((one) => ({ relay, name: relay.name, ...one }))))(
  '$name gets its messages again if it does not wait, and $habit',
  async ({ relay, script }) => {
    const { client, acks, takeCopies, sourceStats, targetStats } = await prepare(relay);
    const refusals = watchRefusals();
    const removals = vi.spyOn(RetryEvidence.prototype, 'onRemoval');
    let copies = 0;
    for (const step of script) {
      if (step !== 'P') {
        acks[Number(step)]!();
        await expect.poll(() => removals.mock.calls.length).toBe(Number(step) + 1);
        continue;
      }
      void client.publishAndWait!(Buffer.alloc(QUOTA_BYTES, 'x'));
      if (++copies === 2) await expect.poll(refusals.count).toBe(1);
      else await expect.poll(targetStats).toMatchObject({ ready: 1 });
      if (copies > 1) await takeCopies();
    }
    // MQTT sends a message again only on a new connection, so the broker closes this one.
    const returned = client.inbox.take(1, 60_000).catch(() => 'closed');
    expect(await refusals.waitFor(returned)).toEqual(relay.isMqtt ? 'closed' : [expect.any(Function)]);
    expect(sourceStats()).toMatchObject({ acknowledged: 1 });
  },
);
