import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { shortenSlices } from '../../support/core/short-slices.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { type AmqpServer, ONE_NODE, startAmqpServer } from './amqp-server.ts';

const PERSISTENT = { properties: { deliveryMode: 2 } };
const COUNT = 200;

let server: AmqpServer;
let raw: RawAmqp;
let other: RawAmqp;
beforeEach(async () => {
  server = await startAmqpServer();
  raw = await RawAmqp.open(server.port);
  other = await RawAmqp.open(server.port);
});
afterEach(async () => {
  await raw.close();
  await other.close();
  await server.stop();
});

it('the raw client does not take a pause of its own process for a time-out', async () => {
  await raw.declare('paused');
  await raw.consume('paused', 'first');

  raw.publish('paused', '1');
  const answer = raw.answer(1_000);
  // The broker shares this thread, so it cannot deliver until the time is over.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);

  expect(await answer).toBe('deliver first #1 /paused "1"');
});

describe("the raw client's round trip", () => {
  it.each(['classic', 'quorum', 'stream'])('ends after all deliveries from a %s queue', async (type) => {
    await raw.declare('q', { durable: true, arguments: table({ 'x-queue-type': type }) });
    await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: COUNT, global: false });
    await raw.consume('q', 't');
    shortenSlices(1);
    for (let i = 0; i <= COUNT; i++) other.publish('q', String(i), PERSISTENT);
    await other.roundTrip();
    expect(await raw.rest()).toHaveLength(COUNT);
    raw.send(1, 'basic.ack', { deliveryTag: COUNT, multiple: true });
    expect(await raw.rest()).toEqual([expect.stringContaining(`"${COUNT}"`)]);
    expect(await raw.rest()).toEqual([]);
  });

  it(
    'ends after a confirm that waits for the disk, which one on a spare channel does not',
    ONE_NODE,
    async () => {
      await raw.declare('q', { durable: true });
      await raw.consume('q', 't');
      await raw.call(1, 'confirm.select', { nowait: false });
      server.faults.holdCommits = true;
      raw.publish('q', 'x', PERSISTENT);
      expect(await raw.restWhileHeld()).toEqual([expect.stringMatching(/^deliver/)]);
      const answers = raw.rest();
      await other.roundTrip();
      server.faults.holdCommits = false;
      server.journal.commit();
      expect(await answers).toEqual(['basic.ack 1 false']);
    },
  );

  it('through another connection ends after the answers that wait for nothing', ONE_NODE, async () => {
    shortenSlices(1);
    for (let i = 0; i < COUNT; i++) raw.publish('nowhere', 'x', { mandatory: true });
    expect(await raw.restWhileHeld(other)).toHaveLength(COUNT);
  });

  it('shows that the broker has closed the channel or the connection', async () => {
    raw.publish('k', 'x', { exchange: 'missing' });
    expect(await raw.rest()).toEqual([expect.stringMatching(/^CH 404/)]);
    raw.publish('k', 'x');
    expect(await raw.rest()).toEqual([expect.stringMatching(/^CONN 504/), 'EOF']);
  });
});
