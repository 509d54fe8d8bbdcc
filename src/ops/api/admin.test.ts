import { afterEach, describe, expect, it } from 'vitest';
import { NO_SOURCES } from '../../../test/support/broker/overview.ts';
import { ManualClock } from '../../base/clock.ts';
import { SystemIds } from '../../base/ids.ts';
import { silentLog } from '../../base/log.ts';
import { NO_IDENTITY } from '../../connectors/kit/access/identity.ts';
import { OpenGate } from '../../core/access/gatekeeper.ts';
import type { Alias, Broker } from '../../core/broker-api.ts';
import { channelName, type ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Change } from '../../core/registry/types.ts';
import { buildAdmin } from './admin.ts';

/** The few calls of the facade that the API makes. */
function fakeBroker(): { broker: Broker; changes: Change[] } {
  const aliases: Alias[] = [];
  const changes: Change[] = [];
  const names = ['sqs.a', 'sqs.b', 'gcp.sub.c'].map(channelName);
  const part: Partial<Broker> = {
    aliases: () => aliases,
    resolve: (name) => name,
    refresh: () => undefined,
    queues: (prefix) => names.filter((name) => name.startsWith(prefix)),
    queueStats: (channel: ChannelName) => ({ channel, ready: 3 }) as ReturnType<Broker['queueStats']>,
    change: async (asked) => {
      changes.push(...asked);
      for (const change of asked) {
        if (change.do === 'set-alias' && names.includes(change.alias)) {
          throw new BrokerError('already-exists', `${change.alias} is a channel of its own`);
        }
        if (change.do === 'set-alias') aliases.push({ alias: change.alias, channel: change.channel });
        if (change.do === 'remove-alias') aliases.splice(0);
      }
      return [];
    },
  };
  return { broker: part as Broker, changes };
}

describe('the admin API', () => {
  const opened: { close(): Promise<unknown> }[] = [];
  afterEach(async () => {
    for (const app of opened.splice(0)) await app.close();
  });

  async function build() {
    const { broker, changes } = fakeBroker();
    const { app } = await buildAdmin({
      gate: new OpenGate(broker),
      identity: NO_IDENTITY,
      tls: undefined,
      clock: new ManualClock(),
      ids: new SystemIds(),
      overview: NO_SOURCES,
      log: silentLog,
    });
    opened.push(app);
    return { app, changes };
  }

  it('adds, lists and removes an alias', async () => {
    const { app } = await build();
    const payload = { alias: 'amqp.default.orders', channel: 'sqs.orders' };
    expect((await app.inject({ method: 'POST', url: '/api/v1/aliases', payload })).statusCode).toBe(201);
    expect((await app.inject('/api/v1/aliases')).json()).toEqual({ aliases: [payload] });
    const url = '/api/v1/aliases/amqp.default.orders';
    expect((await app.inject({ method: 'DELETE', url })).statusCode).toBe(204);
    expect((await app.inject({ method: 'DELETE', url })).statusCode).toBe(404);
  });

  it('takes the same alias twice but not to another channel', async () => {
    const { app, changes } = await build();
    const add = (channel: string) =>
      app.inject({ method: 'POST', url: '/api/v1/aliases', payload: { alias: 'x', channel } });
    expect((await add('sqs.orders')).statusCode).toBe(201);
    expect((await add('sqs.orders')).statusCode).toBe(201);
    expect(changes).toHaveLength(1);
    expect((await add('sqs.other')).statusCode).toBe(409);
  });

  it.each([
    [{ alias: 'a b', channel: 'c' }, 400],
    [{ alias: 'a' }, 400],
    [{ alias: 'a', channel: 'b', more: 1 }, 400],
    ['not json', 400],
    [{ alias: 'sqs.a', channel: 'b' }, 409],
  ])('refuses %j with %j', async (payload, status) => {
    const answer = await (
      await build()
    ).app.inject({
      method: 'POST',
      url: '/api/v1/aliases',
      payload: typeof payload === 'string' ? payload : JSON.stringify(payload),
      headers: { 'content-type': 'application/json' },
    });
    expect(answer.statusCode).toBe(status);
    expect(answer.json().message).toEqual(expect.any(String));
  });

  it.each([
    ['POST', '/queues/sqs.a/messages', {}, 'messages: is missing'],
    ['POST', '/queues/sqs.a/messages', [], 'the body: must be a structure, not a list'],
    ['POST', '/queues/sqs.a/messages', { messages: [] }, 'messages: must not be empty'],
    [
      'POST',
      '/queues/sqs.a/messages',
      { messages: [{ body: 5 }] },
      'messages.0.body: must be text, not a number',
    ],
    [
      'POST',
      '/queues/sqs.a/messages',
      { messages: [{ body: '', delayMs: -1 }] },
      'messages.0.delayMs: must be at least 0, not -1',
    ],
    [
      'POST',
      '/queues/sqs.a/messages',
      { messages: [{ body: '', tags: ['a'] }] },
      'messages.0.tags: must be a structure, not a list',
    ],
    ['POST', '/queues/sqs.a/receive', { max: 1001 }, 'max: must be at most 1000, not 1001'],
    ['POST', '/queues/sqs.a/receive', { mx: 1 }, 'the body: "mx" is not among max, waitMs, leaseMs'],
    ['POST', '/queues/sqs.a/purge', { inFlight: 1 }, 'inFlight: must be true or false, not a number'],
    ['GET', '/queues/sqs.a/messages?max=0', undefined, 'max: must be at least 1, not 0'],
    ['GET', '/queues/sqs.a/messages?max=x', undefined, 'max: must be a whole number'],
    ['GET', '/logs/sqs.a/events?from=1.5', undefined, 'from: must be a whole number, not 1.5'],
    ['GET', '/channels?kind=topic', undefined, 'kind: must be one of queue, log, events, commands, queries'],
  ] as const)('%s %s with %j is refused by the place: %s', async (method, path, body, message) => {
    const request = { method, url: `/api/v1${path}`, ...(body !== undefined && { payload: body }) };
    const answer = await (await build()).app.inject(request);
    expect(answer.statusCode).toBe(400);
    expect(answer.json()).toEqual({ error: 'invalid-argument', message });
  });

  it('lists queues by prefix', async () => {
    const answer = await (await build()).app.inject('/api/v1/queues?prefix=sqs.');
    expect(answer.json()).toEqual({
      queues: [
        { channel: 'sqs.a', ready: 3 },
        { channel: 'sqs.b', ready: 3 },
      ],
      more: false,
    });
  });

  it('reads names as long as names may be', async () => {
    const { app } = await build();
    // The longest one, each of its bytes escaped.
    const url = `/api/v1/aliases/${encodeURIComponent('é'.repeat(512))}`;
    const answer = await app.inject({ method: 'DELETE', url });
    expect(answer.json().message).toMatch(/^Alias 'é+' does not exist\.$/);
  });

  it('says what it does not know', async () => {
    const answer = await (await build()).app.inject('/nowhere?token=1');
    expect(answer.statusCode).toBe(404);
    expect(answer.json().message).toBe('The admin API has no route GET /nowhere.');
  });
});
