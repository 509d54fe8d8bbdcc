import { polymq, useBroker } from './support/brokers.ts';
import { describe, expect, it } from 'vitest';
import { urlOf } from '../support/broker/server.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { isException } from './drivers/driver.ts';
import { connect, depthOf, EACH_QUEUE_DRIVER, newName, openQueue, take, takeAll } from './support/clients.ts';
import { DRIVERS } from './drivers/index.ts';
import { authentication, loginOf } from './support/logins.ts';

interface TraceEvent {
  readonly event: string;
  readonly resource: string;
  readonly messageId: string;
  readonly reason?: string;
  readonly client?: string;
}

const broker = useBroker({
  TEST_API_ENABLE: 'true',
  TRACE_ENABLE: 'true',
  ...Object.fromEntries(DRIVERS.flatMap(({ tooLarge }) => Object.entries(tooLarge.settings ?? {}))),
});
const api = (): AdminApi => new AdminApi(broker());
const trace = async (query: string): Promise<readonly TraceEvent[]> =>
  (await api().call<{ events: TraceEvent[] }>('GET', `trace?${query}`)).events;

/** The events of the one message that was published to `entry`, with those of its copies. */
async function traceOfMessage(entry: string): Promise<readonly TraceEvent[]> {
  const published = (await trace(`channel=${entry}`)).filter(({ event }) => event === 'published');
  expect(published).toHaveLength(1);
  return trace(`messageId=${encodeURIComponent(published[0]!.messageId)}`);
}

const [owner, stranger] = [await loginOf('owner'), await loginOf('stranger')];
const ALL_RIGHTS = { Queues: true, EventsStore: true, Read: true, Write: true };
const guarded = useBroker({
  ...authentication([owner, stranger]),
  TRACE_ENABLE: 'true',
  AUTHORIZATION_ENABLE: 'true',
  AUTHORIZATION_POLICY_DATA: JSON.stringify([
    { ClientID: 'owner', Channel: '.*', ...ALL_RIGHTS },
    { ClientID: 'stranger', Channel: '.*elsewhere', ...ALL_RIGHTS },
  ]),
});

async function guardedRefusals(): Promise<readonly TraceEvent[]> {
  const headers = { authorization: `Bearer ${owner.token}` };
  const answer = await fetch(`${urlOf(guarded(), 'api')}/api/v1/trace?channel=*&max=10000`, { headers });
  return ((await answer.json()) as { events: TraceEvent[] }).events.filter(
    ({ event }) => event === 'refused',
  );
}

/** Finds a refused send by a word in its body. */
const refusalWith = (text: string) => api().call('POST', 'test/wait', { event: 'refused', text });

const expectEvent = (entry: string, event: string, reason: RegExp) =>
  expect
    .poll(() => traceOfMessage(entry))
    .toContainEqual(expect.objectContaining({ event, reason: expect.stringMatching(reason) }));

describe.each(EACH_QUEUE_DRIVER)('Explained: %s', (_, driver) => {
  const { leaseMs, unmatchedEvent } = driver;

  it('traces a message from its publisher to its acknowledgement', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await (await take(client, name)).release();
    await takeAll(client, name, 1);
    const steps = async () =>
      (await traceOfMessage(entry)).flatMap(({ event, resource }) =>
        event === 'enqueued' ? [] : `${event} ${resource}`,
      );
    await expect
      .poll(steps)
      .toEqual([
        `published ${entry}`,
        ...['delivered', 'nacked', 'delivered', 'acked'].map((event) => `${event} ${channel}`),
      ]);
    const [{ messageId }] = (await traceOfMessage(entry)) as [TraceEvent];
    expect(await polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'trace', messageId)).toContain('acked');
  });

  it('finds a message by a word in its body, and ends its trace with why it waits', async () => {
    const { client, name } = await openQueue(driver, broker());
    await client.send(name, `order-for-${name}`, 'red');
    await expect
      .poll(() => polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'trace', `ORDER-for-${name}`))
      .toMatch(new RegExp(`^order-for-${name}\\n[^]*└─ (stuck|waiting)  .*\\n$`));
  });

  it('says why a message was removed', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await api().call('POST', `queues/${encodeURIComponent(channel)}/purge`, {});
    await expectEvent(entry, 'purged', /purge/);
  });

  it('says why a message waits', async () => {
    const { client, name, channel, entry } = await openQueue(driver, broker());
    await api().call('POST', 'test/faults', { channel, kind: 'delay', delayMs: 600_000, count: 1 });
    await client.send(name, 'late', 'red');
    await expectEvent(entry, 'fault', /delay/);
  });

  it('shows that an unsettled message came back', async () => {
    const { client, name, entry } = await openQueue(driver, broker());
    await client.send(name, 'hello', 'red');
    await take(client, name);
    if (isException(leaseMs)) {
      await client.close();
      await expect
        .poll(() => traceOfMessage(entry))
        .toContainEqual(expect.objectContaining({ event: 'nacked' }));
    } else {
      await api().call('POST', 'test/clock', { advanceMs: leaseMs + 1_000 });
      await expectEvent(entry, 'lease-expired', /without an acknowledgement/);
    }
  });

  const entryOf = driver.entryOf ?? driver.channelOf;

  if (driver.hasOpenTopics !== undefined)
    it(`says why a message reached no queue. ${driver.hasOpenTopics.exception}`, async () => {
      const [client, name] = [await connect(driver, broker()), newName()];
      await client.send(name, 'hello', 'red');
      await expectEvent(entryOf(name), 'dropped', /no subscription/);
    });
  else if (driver.refusesBeforeSend !== undefined)
    it(`traces a send to a name that does not exist. ${driver.refusesBeforeSend.exception}`, async () => {
      const { client, name, entry } = await openQueue(driver, broker());
      const mistyped = name.replace('case', 'csae');
      await expect(client.send(mistyped, 'lost', 'red')).rejects.toThrow();
      expect(await trace(`channel=${entryOf(mistyped)}`)).toMatchObject([
        { event: 'refused', suggestion: entry },
      ]);
    });
  else if (driver.createsOnSend === undefined)
    it('traces a send to a name that does not exist, and suggests the nearest one', async () => {
      const { client, name, entry } = await openQueue(driver, broker());
      const mistyped = name.replace('case', 'csae');
      await expect(client.send(mistyped, `lost-${name}`, 'red')).rejects.toThrow();
      expect(await refusalWith(`lost-${name}`)).toMatchObject({
        resource: entryOf(mistyped),
        suggestion: entry,
        reason: expect.stringMatching(/not exist|no \w+ '/),
        client: expect.stringMatching(/./),
        attributes: { colour: 'red' },
      });
      expect(await polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'trace', '--channel', entry)).toContain(
        `did you mean ${entry}?`,
      );
    });
  else
    it(`does not refuse a name that does not exist. ${driver.createsOnSend.exception}`, async () => {
      const [client, name] = [await connect(driver, broker()), newName()];
      await client.send(name, 'hello', 'red');
      expect((await trace(`channel=${entryOf(name)}`)).map(({ event }) => event)).toEqual([
        'published',
        'enqueued',
      ]);
    });

  it('traces a message that is too large, with the beginning of its body', async () => {
    const { client, name, entry } = await openQueue(driver, broker());
    const word = `large-${name}`;
    await expect(client.send(name, word.padEnd(driver.tooLarge.bytes, 'x'), 'red')).rejects.toThrow();
    const found = await refusalWith(word);
    expect(found).toMatchObject({
      resource: entry,
      reason: expect.stringMatching(/too long|shorter than|larger than|exceeds|at most/),
    });
    expect(await api().call('GET', `trace?text=${word}&problems=true`)).toMatchObject({
      messages: [{ outcome: { state: 'refused', resource: entry } }],
    });
    expect(String(found['body']).length).toBeLessThanOrEqual(16 * 1024);
  });

  it('traces a denied send without suggesting a hidden name, and nothing of a client that has not logged in', async () => {
    const { name, entry } = await openQueue(driver, guarded(), { login: owner });
    const before = (await guardedRefusals()).length;
    const mistyped = name.replace('case', 'csae');
    for (const login of [
      undefined,
      await loginOf('owner', 'another-key-of-at-least-thirty-two-bytes'),
      stranger,
    ])
      for (const to of [name, mistyped])
        await expect(
          connect(driver, guarded(), { login }).then((one) => one.send(to, 'denied', 'red')),
        ).rejects.toThrow();
    const refusals = (await guardedRefusals()).slice(before);
    const denied = { client: 'stranger', reason: expect.stringMatching(/denied|refused/i) };
    expect(refusals).toMatchObject([
      { resource: entry, ...denied },
      { resource: entryOf(mistyped), ...denied },
    ]);
    expect(refusals[1]).not.toHaveProperty('suggestion');
  });

  if (unmatchedEvent === undefined)
    it('has no filter on attributes that could keep a message from its queue', () => {
      expect(driver.entryOf === undefined).toBe(driver.hasOpenTopics === undefined);
    });
  else
    it('says why a message did not reach a queue', async () => {
      const [client, name] = [await connect(driver, broker()), newName()];
      await client.createForRed(name);
      await client.send(name, 'hello', 'blue');
      await expectEvent(driver.entryOf!(name), unmatchedEvent, /colour|binding/);
      await client.send(name, 'hello', 'red');
      expect(await takeAll(client, name, 1)).toEqual(['hello red']);
      await expect.poll(() => depthOf(broker(), driver.channelOf(name))).toBe(0);
    });
});
