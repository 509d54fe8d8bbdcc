/* A relay's copy waits for room. So one that waits for its answers forwards each message once, and one that does not loses nothing. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { sessionChannel } from '../../../src/connectors/mqtt/topics/names.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { ROOM_WAIT_LIMITS, RoomWait } from '../../../src/transport/publishes/room-wait.ts';
import { useServer } from '../../support/broker/server.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { PREFETCH, RELAYS, type Relay } from './relays.ts';

const ORIGINALS = ['a', 'b', 'c'];
/** One copy uses the quota up. */
const QUOTA_BYTES = 1000;

const clock = new ManualClock(Date.now());
const journal = new MemoryJournal();
const server = useServer({
  clock,
  connectors: ['amqp', 'mqtt'],
  journal,
  config: {
    quotas: {
      storage: [
        {
          name: 'full',
          channels: ['amqp.default.target-*', 'amqp.default.shared-*', 'mqtt.shared-*'],
          bytes: QUOTA_BYTES,
        },
      ],
    },
    connectors: { mqtt: { exchange: 'amq.topic' } },
  },
});

let prepared = 0;

/** Connects a relay, and waits until it holds the originals. */
async function prepare(relay: Relay, sourceName = 'source') {
  const id = prepared++;
  const [source, target] = [sourceName, 'target'].map((name) => `${name}-${id}`) as [string, string];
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
  onTestFinished(async () => {
    client.lifetime.cut();
    if (server().phase === 'serving')
      for (const queue of [source, target]) await admin.channel.deleteQueue(queue);
  });
  const added = vi.spyOn(RoomWait.prototype, 'add');
  const untilWaiting = (count: number) => expect.poll(() => added.mock.calls.length).toBe(count);
  const send = (body: string) => client.publishAndWait!(Buffer.from(body.padEnd(QUOTA_BYTES)));
  const from = relay.isMqtt ? sessionChannel(source) : channelName(`amqp.default.${source}`);
  const sourceStats = () => server().broker.queueStats(from);
  return { admin, source, client, acks, copies, takeCopies, sourceStats, send, untilWaiting };
}

const ANSWERED = RELAYS.filter(({ getsAnswers }) => getsAnswers);
const { checkMs, firstMs, inTheWayMs } = ROOM_WAIT_LIMITS;

describe.each(ANSWERED)('$name', (relay) => {
  it.each(['one at a time', 'all at once'])('forwards its messages %s through a quota', async (pace) => {
    const { client, acks, copies, takeCopies, sourceStats, send, untilWaiting } = await prepare(relay);
    async function forward(i: number): Promise<void> {
      expect(await send(ORIGINALS[i]!)).toBe(true);
      acks[i]!();
    }
    await forward(0);
    const underWay = pace === 'all at once' ? [forward(1), forward(2)] : [];
    for (const i of [1, 2]) {
      const forwarded = underWay[i - 1] ?? forward(i);
      await untilWaiting(pace === 'all at once' ? 2 : i);
      clock.advance(2 * inTheWayMs);
      await takeCopies();
      clock.advance(checkMs);
      await forwarded;
    }
    await expect.poll(sourceStats).toMatchObject({ ready: 0, inFlight: 0, acknowledged: 3 });
    await takeCopies();
    expect([copies, client.inbox.untaken()]).toEqual([ORIGINALS, []]);
  });

  it('loses no copy if it is slow, ignores its answers, and has equal copies', async () => {
    const { client, acks, copies, takeCopies, sourceStats, send, untilWaiting } = await prepare(relay);
    await send('filler');
    const first = send('x');
    await untilWaiting(1);
    clock.advance(2 * inTheWayMs);
    await takeCopies();
    clock.advance(checkMs);
    await first;
    for (const [i, body] of ['x', 'y'].entries()) {
      await takeCopies();
      await send(body);
      acks[i]!();
    }
    acks[2]!();
    await expect.poll(sourceStats).toMatchObject({ acknowledged: 3 });
    await takeCopies();
    expect([copies, client.inbox.untaken()]).toEqual([['filler', 'x', 'x', 'y'], []]);
  });

  it('keeps the original if its connection ends while the copy waits', async () => {
    const { client, acks, sourceStats, send, untilWaiting } = await prepare(relay);
    await send('filler');
    void send('a');
    acks[0]!();
    await untilWaiting(1);
    client.lifetime.cut();
    await expect.poll(sourceStats).toMatchObject({ ready: 3, acknowledged: 0 });
  });

  it('gets the refusal soon if the acknowledgement behind its copy would make room', async () => {
    const { client, acks, sourceStats, send, untilWaiting } = await prepare(relay, 'shared');
    await send('filler');
    const answer = send('a');
    acks[0]!();
    await untilWaiting(1);
    await client.roundTrip();
    clock.advance(inTheWayMs);
    expect(await answer).toBe(false);
    expect(sourceStats()).toMatchObject({ acknowledged: 0 });
  });

  it('gets the refusal when the wait is over, and a later equal copy does not let the original go', async () => {
    const { client, acks, takeCopies, sourceStats, send, untilWaiting } = await prepare(relay);
    await send('filler');
    const answer = send('x');
    await untilWaiting(1);
    for (let ms = 0; ms < firstMs; ms += firstMs / 4) {
      await client.roundTrip();
      clock.advance(firstMs / 4);
    }
    expect([await answer, await send('x')]).toEqual([false, false]);
    await takeCopies();
    expect(await send('x')).toBe(true);
    acks[0]!();
    // MQTT sends a message again only on a new connection, so the broker closes this one.
    const returned = client.inbox.take(1, 60_000).catch(() => 'closed');
    expect(await returned).toEqual(relay.isMqtt ? 'closed' : [expect.any(Function)]);
    expect(sourceStats()).toMatchObject({ acknowledged: 0 });
  });
});

it('ends the wait for a command that needs its outcome', async () => {
  const { client, send, untilWaiting } = await prepare(ANSWERED[0]!);
  await send('filler');
  const answer = send('a');
  await untilWaiting(1);
  await client.askInOrder!();
  expect(await answer).toBe(false);
});

it('lets the copy of an MQTT relay wait for the end of a resource alarm', async () => {
  const { acks, copies, takeCopies, sourceStats, send, untilWaiting } = await prepare(ANSWERED.at(-1)!);
  journal.faults.lowSpace = true;
  const answer = send('a');
  await untilWaiting(1).finally(() => (journal.faults.lowSpace = false));
  clock.advance(checkMs);
  expect(await answer).toBe(true);
  acks[0]!();
  await expect.poll(sourceStats).toMatchObject({ acknowledged: 1 });
  await takeCopies();
  expect(copies).toEqual(['a']);
});

it('sends a relay no more than its prefetch while its acknowledgements wait', async () => {
  const { admin, source, client, acks, takeCopies, sourceStats, send, untilWaiting } = await prepare(
    ANSWERED[0]!,
  );
  await admin.send(
    source,
    Array.from({ length: PREFETCH }, () => ({ body: 'later' })),
  );
  await client.inbox.take(PREFETCH - ORIGINALS.length, 60_000);
  await send('filler');
  void send('a');
  acks[0]!();
  await untilWaiting(1);
  for (let turn = 0; turn < 3; turn++) await client.roundTrip();
  expect(sourceStats()).toMatchObject({ ready: ORIGINALS.length, inFlight: PREFETCH });
  await takeCopies();
  clock.advance(checkMs);
  await expect.poll(sourceStats).toMatchObject({ ready: ORIGINALS.length - 1, acknowledged: 1 });
});

it('accepts the retained MQTT message that fills a quota, as it does any other', async () => {
  const endpoint = { port: (listener: string) => server().address(listener).port };
  const { mqtt, lifetime } = await MqttConnection.open(endpoint, { protocolVersion: 5 });
  const admin = await amqp.connect(endpoint);
  onTestFinished(lifetime.cut);
  onTestFinished(() => admin.cut());
  await admin.channel.assertQueue('copies-of-retained');
  await admin.channel.bindQueue('copies-of-retained', 'amq.topic', 'shared-retained');
  const retain = (bytes: number) =>
    mqtt.publishAsync('shared-retained', Buffer.alloc(bytes), { qos: 1, retain: true });
  await retain(QUOTA_BYTES);
  await expect(retain(2 * QUOTA_BYTES)).rejects.toThrow('Quota exceeded');
  await retain(0);
});

// This test stops the broker, so it is the last.
it('ends the waits when the broker stops, long before the end of the grace period', async () => {
  const relays = [];
  for (const relay of ANSWERED) relays.push(await prepare(relay));
  await relays[0]!.send('filler');
  const answers = Promise.all(relays.map(({ send }) => send('a')));
  await relays.at(-1)!.untilWaiting(relays.length);
  const stopped = server().stop(firstMs);
  let passedMs = 0;
  const waiting = Symbol();
  const passTime = async (until: Promise<unknown>): Promise<void> => {
    while ((await Promise.race([until, sleep(5, waiting)])) === waiting) {
      clock.advance(checkMs);
      passedMs += checkMs;
    }
  };
  await passTime(answers);
  expect([await answers, passedMs < firstMs / 2]).toEqual([relays.map(() => false), true]);
  await passTime(stopped);
});
