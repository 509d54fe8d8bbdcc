import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import {
  EXTERNAL_LIMITS,
  ExternalSource,
} from '../../../src/connectors/kafka/schema-registry/records/external-source.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { cli, KafkaAdminApi } from './admin-support.ts';
import { ORDERS, PATIENT, startKafkaKit } from './kit-rig.ts';
import { avroOf, ORDER, prefixed, produceTo, register, startWithSchemas } from './schema-rig.ts';

const PAID = { order: 'A-101', total: 12, state: 'PAID' };
const POLL = { timeout: 60_000 };

/** Another broker's registry, behind a proxy that has a path, wants a password, and can fail. */
async function startTeamRegistry() {
  const { registryUrl } = await startWithSchemas();
  await register(registryUrl, 'shared', ORDER);
  const references = [{ name: 'Order', subject: 'shared', version: 1 }];
  const schema = await register(registryUrl, 'orders-value', '"Order"', { references });
  const state = {
    failure: undefined as number | 'silence' | undefined,
    unknownStatus: 404,
    paths: [] as string[],
  };
  const server = createServer(({ url = '', headers }, response) => {
    state.paths.push(url);
    const status = headers.authorization === `Basic ${btoa('key:s3cret')}` ? state.failure : 401;
    if (status === 'silence') return;
    if (status !== undefined || !url.startsWith('/sr/')) response.writeHead(status ?? 404).end('<html>');
    else
      void fetch(registryUrl + url.slice(3))
        .then(async (answer) =>
          response
            .writeHead(answer.status === 404 ? state.unknownStatus : answer.status)
            .end(await answer.text()),
        )
        .catch(() => response.destroy());
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/sr`;
  const settings = { url, user: 'key', password: 's3cret', token: '', timeoutMs: 60_000 };
  return { state, settings, ...schema, value: prefixed(schema.id, avroOf(ORDER, PAID)) };
}

describe('an external registry', () => {
  it("shows the subjects of its URL's context under their own names, which decide the rights", async () => {
    const { registryUrl } = await startWithSchemas();
    await register(registryUrl, 'elsewhere-value', ORDER);
    const { id, header } = await register(registryUrl, ':.prod:orders-value', ORDER);
    const url = `${registryUrl}/contexts/.prod`;
    const source = new ExternalSource(
      { url, user: '', password: '', token: '', timeoutMs: 60_000 },
      new ManualClock(),
    );
    expect(await source.subjects()).toEqual(['orders-value']);
    for (const name of [id, header.toString('hex', 1).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')]) {
      expect(await source.isInSubject(name, (subject) => subject === 'orders-value')).toBe(true);
      expect(await source.isInSubject(name, (subject) => subject === 'elsewhere-value')).toBe(false);
    }
  });

  it('is not asked at a start or a produce, and once for each schema', async () => {
    const { state, settings, value, header } = await startTeamRegistry();
    const { running, api } = await startWithSchemas({ externalSchemaRegistry: settings });
    await produceTo(
      running,
      { value },
      { value },
      { value: value.subarray(5), headers: [{ name: '__value_schema_id', value: header }] },
    );
    expect(state.paths).toEqual([]);
    expect((await api.records('orders')).records.map(({ decoded }) => decoded?.body)).toEqual(
      Array(3).fill(JSON.stringify(PAID)),
    );
    expect(state.paths.filter((path) => path.includes('/schemas/'))).toHaveLength(2);
    expect(
      (await cli(running, `send kafka.orders ${JSON.stringify(PAID)} --schema orders-value`)).error,
    ).toBe('');
    expect(await api.call('GET', 'subjects?max=1')).toEqual({
      subjects: [{ name: 'orders-value', channel: ORDERS, part: 'value' }],
      total: 2,
      externalUrl: settings.url,
    });
  });

  it('decodes a live event in its place among the others', async () => {
    const { settings, value } = await startTeamRegistry();
    const { running, api } = await startWithSchemas({ externalSchemaRegistry: settings });
    const stop = new AbortController();
    const seen = (out: string) => out.includes('last') && stop.abort();
    const tail = cli(running, 'tail news --events', { signal: stop.signal, seen });
    const messages = [{ body: value.toString('base64'), bodyEncoding: 'base64' }, { body: 'last' }];
    await expect
      .poll(async () => (await api.call('POST', 'events/news', { messages }))['subscribers'], POLL)
      .toBe(1);
    expect((await tail).out).toMatch(/\[Avro\] \{"order":"A-101".*\n.*last\n$/);
  });

  it('lets no negative check pass while it is down', async () => {
    const { state, settings, value } = await startTeamRegistry();
    const mq = await startKafkaKit({ externalSchemaRegistry: settings });
    state.failure = 503;
    await (
      await mq.producer()
    )({ key: value, value });
    await mq.waitForMessage({ channel: ORDERS, ...PATIENT });
    for (const condition of [{ body: { order: 'A-102' } }, { text: 'NEW' }, { attributes: { key: 'other' } }])
      await expect(mq.expectNoMessage({ channel: ORDERS, timeoutMs: 0, ...condition })).rejects.toThrow(
        /Cannot know.*status 503/,
      );
  });

  it('holds a route back while it is down, and gives a limited user only its own schemas', async () => {
    const { state, settings, value } = await startTeamRegistry();
    const all = { Queues: true, EventsStore: true, Read: true, Write: true };
    const rules = [
      { ...all, ClientID: '^(?!guest$|team$).*', Channel: '.*' },
      { ...all, ClientID: 'team', Channel: 'kafka\\.orders|copies' },
      { ...all, ClientID: 'guest', Channel: 'copies' },
    ];
    const authorization = { enable: true, policyData: JSON.stringify(rules) };
    const { running, api } = await startWithSchemas({ externalSchemaRegistry: settings }, { authorization });
    await api.create('native-queue', { name: 'copies' });
    await new KafkaAdminApi(running, 'team').create('route', {
      name: 'json',
      from: ORDERS,
      to: 'copies',
      decode: true,
    });
    state.failure = 500;
    await produceTo(running, { value }, 'plain');
    await expect
      .poll(async () => JSON.stringify(await api.get('route', 'json')), POLL)
      .toContain('status 500');
    const shown = async (user: string) =>
      (await new KafkaAdminApi(running, user).call<Json<'BrowsePage'>>('GET', 'queues/copies/browse'))
        .messages;
    expect(await shown('admin')).toEqual([]);
    state.failure = undefined;
    await expect
      .poll(async () => (await shown('admin')).map(({ body }) => body), POLL)
      .toEqual([JSON.stringify(PAID), 'plain']);
    await api.call('POST', 'queues/copies/messages', {
      messages: [{ body: value.toString('base64'), bodyEncoding: 'base64' }],
    });
    expect([
      (await shown('team'))[2]?.decoded?.encodings,
      (await shown('guest'))[2]?.decoded?.encodings,
    ]).toEqual([['Avro'], []]);
  });

  it('has a time limit, is left alone after a failure, and is not flooded with unknown ids', async () => {
    const { state, settings, id } = await startTeamRegistry();
    const clock = new ManualClock();
    const source = new ExternalSource({ ...settings, timeoutMs: 500 }, clock);
    state.failure = 'silence';
    const late = source.schemaById(id);
    await expect.poll(() => state.paths, POLL).toHaveLength(1);
    clock.advance(500);
    await expect(late).rejects.toThrow('no response within 500 ms');
    state.failure = undefined;
    await expect(source.schemaById(id)).rejects.toThrow('no response within 500 ms');
    clock.advance(EXTERNAL_LIMITS.pauseMs);
    for (let unknown = 0; unknown < EXTERNAL_LIMITS.unknownIds; unknown++)
      for (const again of [100 + unknown, 100]) expect(await source.schemaById(again)).toBeUndefined();
    await expect(source.schemaById(99)).rejects.toThrow('unknown schemas within a second');
    expect(state.paths).toHaveLength(1 + EXTERNAL_LIMITS.unknownIds);
    clock.advance(EXTERNAL_LIMITS.pauseMs);
    expect(await source.schemaById(id)).toMatchObject({ type: 'AVRO', references: [{ subject: 'shared' }] });
  });

  it('takes a 403 for an unknown id only while it can read something else', async () => {
    const { state, settings, id } = await startTeamRegistry();
    const source = new ExternalSource(settings, new ManualClock());
    state.unknownStatus = 403;
    expect(await source.schemaById(100)).toBeUndefined();
    expect(await source.schemaById(id)).toBeDefined();
    expect(await source.schemaById(101)).toBeUndefined();
    state.failure = 403;
    await expect(source.schemaById(102)).rejects.toThrow('with status 403');
  });

  it("does not take a proxy's 404 for a missing schema, whichever way a record names it", async () => {
    const { state, settings, id } = await startTeamRegistry();
    const source = new ExternalSource(settings, new ManualClock());
    const guid = '9f1c2e4a-b7d8-4c6e-8a53-d0f1e2b3c4d5';
    state.failure = 404;
    for (const ask of [
      () => source.schemaById(id),
      () => source.schemaByGuid(guid),
      async () => source.isInSubject(guid, () => true),
      () => source.version('shared', 1),
    ])
      await expect(ask()).rejects.toThrow('with status 404');
    state.failure = undefined;
    expect(await source.schemaByGuid(guid)).toBeUndefined();
  });

  it('does not take a wrong address or password for a missing schema, and shows no password', async () => {
    const { settings, id } = await startTeamRegistry();
    const ask = (changes: object) =>
      new ExternalSource({ ...settings, ...changes }, new ManualClock()).schemaById(id);
    await expect(ask({ url: `${settings.url}x` })).rejects.toThrow('with status 404');
    const withLogin = (password: string) => ({
      user: '',
      url: settings.url.replace('//', `//key:${password}@`),
    });
    await expect(ask(withLogin('wrong'))).rejects.toThrow(
      `The registry at ${settings.url} has refused the credentials.`,
    );
    expect(await ask(withLogin('s3cret'))).toBeDefined();
  });
});
