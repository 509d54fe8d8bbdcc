import { polymq, useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import type { Json } from '../../src/ops/api/responses/json.ts';
import { urlOf } from '../support/broker/server.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { connect, EACH_DRIVER, EACH_QUEUE_DRIVER, openQueue, take } from './support/clients.ts';

const broker = useBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true' });
const api = (): AdminApi => new AdminApi(broker());

/** The trace of the first message that reached a queue. */
async function traceIn(channel: string): Promise<Json<'Trace'>> {
  const { events } = await api().call<Json<'Trace'>>('GET', `trace?channel=${channel}`);
  const first = events.find(({ event }) => event === 'enqueued');
  return api().call('GET', `trace?messageId=${encodeURIComponent(first?.messageId ?? 'none')}`);
}

describe.each(EACH_QUEUE_DRIVER)('Explained while it waits: %s', (_, driver) => {
  it('says that nobody takes a message', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    expect((await traceIn(channel)).waiting).toMatchObject([{ resource: channel, code: 'no-consumer' }]);
  });

  it.each([
    [{ kind: 'delay', delayMs: 600_000 }, /injected fault holds it back until/],
    [{ kind: 'error', operation: 'receive' }, /injected error .*receives fail/],
  ])('says that the fault %j holds a message', async (fault, sentence) => {
    const { client, name, channel } = await openQueue(driver, broker());
    await api().call('POST', 'test/faults', { channel, ...fault });
    await client.send(name, 'hello', 'red');
    expect((await traceIn(channel)).waiting).toMatchObject([
      { code: 'fault', sentence: expect.stringMatching(sentence) },
    ]);
  });

  it('names the connection of the competitor that took a message, with its unacknowledged count', async () => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    const received = await take(await connect(driver, broker()), name);
    const { waiting = [], events } = await traceIn(channel);
    expect(waiting).toMatchObject([{ code: 'in-flight' }]);
    const connection = waiting[0]!.connection!;
    expect(connection.address).toMatch(/^127\.0\.0\.1:\d+$/);
    expect(events.find(({ event }) => event === 'delivered')?.connection).toEqual(connection);
    const listed = async (query: string) =>
      (await api().call<Json<'ConnectionList'>>('GET', `connections?${query}`)).connections;
    const expected = {
      id: connection.id,
      peer: connection.address,
      receivers: [{ channel, unacknowledged: 1 }],
    };
    expect(await listed(`id=${connection.id}`)).toMatchObject([expected]);
    expect(await listed(`search=${channel}`)).toMatchObject([expected]);
    expect(await polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'connections', 'list', channel)).toContain(
      '1 unacknowledged',
    );
    await received.ack();
    await expect.poll(async () => (await traceIn(channel)).waiting ?? []).toEqual([]);
  });
});

it.each(EACH_DRIVER.filter(([, { isLog }]) => isLog))(
  "names the connection of a log's reader: %s",
  async (_, driver) => {
    const { client, name, channel } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await take(client, name);
    expect(
      (await traceIn(channel)).events.find(({ event }) => event === 'delivered')?.connection,
    ).toMatchObject({
      id: expect.stringMatching(new RegExp(`^${driver.listener}-`)),
    });
  },
);
