import { startBroker } from '../../connector-rules/support/brokers.ts';
import { SignJWT } from 'jose';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { HostedConnector } from '../../../src/connectors/kit/hosting/hosted-connector.ts';
import { USED_KIND } from '../../../src/connectors/kit/hosting/protocol-use.ts';
import type {
  ProtocolServer,
  Session,
  SessionContext,
} from '../../../src/connectors/kit/hosting/protocol.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { BrokerError } from '../../../src/core/errors.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { askLines, LinesClient } from '../../support/lines-connector/client.ts';
import { linesDescriptor } from '../../support/lines-connector/descriptor.ts';
import { linesProtocol } from '../../support/lines-connector/protocol.ts';
import { openSession } from '../../support/lines-connector/session.ts';

const KEY = 'a-secret-of-at-least-thirty-two-bytes';
const AUTHENTICATION = {
  AUTHENTICATION_ENABLE: 'true',
  AUTHENTICATION_JWT_CONFIG_KEY: KEY,
  CONNECTORS_AWS_CREDENTIALS: 'a=b',
};

/** Replaces parts of the example's server and of its sessions. */
function alter(
  server: Partial<ProtocolServer>,
  session: (context: SessionContext) => Partial<Session> = () => ({}),
) {
  const real = linesProtocol();
  return vi.spyOn(linesDescriptor.code, 'load').mockResolvedValue({
    createServer: (context) => ({ ...(real.createServer(context) as ProtocolServer), ...server }),
    sessionsOf: (_listener, shared) => (context) => ({
      ...openSession(context, shared as never),
      ...session(context),
    }),
  });
}

function open(running: RunningBroker): LinesClient {
  const client = new LinesClient(running.address('lines').port);
  onTestFinished(() => client.close());
  return client;
}

const failingOnce = () => vi.fn(async () => undefined).mockRejectedValueOnce(new Error('not now'));

describe("a hosted protocol's server", () => {
  it('is stopped if its restore fails, and made again for the next connection', async () => {
    const stop = vi.fn(async () => undefined);
    alter({ restore: failingOnce(), stop });
    const running = await startBroker({});
    await open(running).closed;
    expect(stop).toHaveBeenCalledOnce();
    expect(await askLines(running, 'MAKE a')).toBe('OK');
  });

  it('is asked to lead again at the next connection if that has failed', async () => {
    const lead = failingOnce();
    const load = alter({ lead });
    const running = await startBroker({});
    await open(running).closed;
    expect(await askLines(running, 'MAKE a')).toBe('OK');
    expect(await askLines(running, 'MAKE b')).toBe('OK');
    expect([load.mock.calls.length, lead.mock.calls.length]).toEqual([1, 2]);
  });

  it('is not asked for anything while it restores, and is stopped once if the broker stops meanwhile', async () => {
    const restored = Promise.withResolvers<undefined>();
    const [restore, lead, slowMetrics, stop] = [vi.fn(() => restored.promise), vi.fn(), vi.fn(), vi.fn()];
    alter({ restore, lead, slowMetrics, stop });
    const started = vi.spyOn(HostedConnector.prototype, 'start');
    const running = await startBroker({});
    const connector = (started.mock.contexts as HostedConnector[]).find(({ name }) => name === 'lines')!;
    open(running);
    await expect.poll(() => restore).toHaveBeenCalled();
    await connector.slowMetrics();
    const stopped = Promise.all([connector.stop(), connector.stop()]);
    restored.resolve(undefined);
    await stopped;
    expect([slowMetrics, lead, stop].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 1]);
  });
});

describe('a hosted session', () => {
  it.each(['client', 'broker'])('is destroyed once when the %s closes its connection', async (side) => {
    const destroy = vi.fn();
    alter({}, () => ({ destroy }));
    const running = await startBroker({});
    const client = open(running);
    await client.ask('MAKE a');
    if (side === 'client') client.close();
    else await new AdminApi(running).call('DELETE', 'connections/lines-1');
    await expect.poll(() => destroy).toHaveBeenCalled();
    await running.stop(0);
    expect(destroy).toHaveBeenCalledOnce();
  });

  it('is closed when its token expires, unless it has logged in with a newer one', async () => {
    const clock = new ManualClock();
    const running = await startBroker(AUTHENTICATION, { clock });
    const tokenFor = (seconds: number): Promise<string> =>
      new SignJWT({ ClientID: 'ann', exp: Math.floor(clock.now() / 1000) + seconds })
        .setProtectedHeader({ alg: 'HS256' })
        .sign(Buffer.from(KEY));
    const [expiring, renewing] = [open(running), open(running)];
    for (const client of [expiring, renewing])
      expect(await client.ask(`LOGIN ann ${await tokenFor(60)}`)).toBe('OK');
    expect(await renewing.ask(`LOGIN ann ${await tokenFor(600)}`)).toBe('OK');
    clock.advance(59_000);
    expect(await expiring.ask('MAKE a')).toBe('OK');
    clock.advance(10_000);
    await expiring.closed;
    expect(await renewing.ask('MAKE b')).toBe('OK');
    clock.advance(600_000);
    await renewing.closed;
  });

  it('writes nothing to the store before it has logged in', async () => {
    const running = await startBroker(AUTHENTICATION);
    expect(await askLines(running, 'MAKE a')).toMatch(/^ERROR unauthenticated/);
    expect(running.broker.registry.count(USED_KIND)).toBe(0);
  });
});

describe("a consumer on a session's broker", () => {
  async function setUp() {
    const sessions: SessionContext[] = [];
    alter({}, (context) => (sessions.push(context), {}));
    const running = await startBroker({ TEST_API_ENABLE: 'true' });
    const [client, api] = [open(running), new AdminApi(running)];
    await client.ask('MAKE a');
    const { broker } = await sessions[0]!.logIn({});
    const bodies: string[] = [];
    const reasons: BrokerError[] = [];
    const consume = () =>
      broker.consume({
        channel: channelName('lines.a'),
        dispatchMode: { kind: 'auto' },
        credit: 1,
        onDeliveries: (all) =>
          void bodies.push(...all.map(({ message }) => Buffer.from(message.body).toString())),
        onCancel: (reason) => void reasons.push(reason),
      });
    const add = (fault: object) =>
      api.call('POST', 'test/faults', { channel: 'lines.a', count: 1, ...fault });
    const applied = async () =>
      (await api.call<{ faults: { applied: number }[] }>('GET', 'test/faults')).faults[0]?.applied;
    return { running, client, bodies, reasons, consume, add, applied };
  }

  it('gets messages as it grants credit, until a disconnect fault cancels it once', async () => {
    const { running, client, bodies, reasons, consume, add } = await setUp();
    const consumer = consume();
    for (const word of ['first', 'second']) await client.ask(`PUT a ${word}`);
    consumer.grant(5);
    await expect.poll(() => bodies).toEqual(['first', 'second']);
    await add({ kind: 'disconnect' });
    expect(reasons).toMatchObject([{ faultKind: 'disconnect' }]);
    await client.ask('PUT a third');
    expect(running.broker.queueStats(channelName('lines.a'))).toMatchObject({ ready: 1, consumers: 0 });
  });

  it('is refused by an error fault that names receives', async () => {
    const { consume, add, reasons } = await setUp();
    await add({ kind: 'error', operation: 'receive' });
    expect(consume).toThrow(expect.objectContaining({ faultKind: 'error' }));
    expect(consume().active).toBe(true);
    expect(reasons).toEqual([]);
  });

  it('uses up no fault once it has ended', async () => {
    const { client, consume, add, applied, reasons } = await setUp();
    consume().cancel();
    consume();
    await client.ask('DROP a');
    await expect.poll(() => reasons).toHaveLength(1);
    expect(consume).toThrow();
    await client.ask('MAKE a');
    await add({ kind: 'disconnect' });
    expect([await applied(), reasons.length]).toEqual([0, 1]);
  });
});

describe("a log's subscription on a session's broker", () => {
  async function setUp() {
    const sessions: SessionContext[] = [];
    alter({}, (context) => (sessions.push(context), {}));
    const running = await startBroker({ TEST_API_ENABLE: 'true' });
    const [client, api, channel] = [open(running), new AdminApi(running), channelName('scroll.a')];
    await client.ask('ROLL a');
    const { broker } = await sessions[0]!.logIn({});
    const subscribe = () => broker.subscribe({ channel, start: { from: 'first' }, durable: 'reader' });
    const add = (fault: object) => api.call('POST', 'test/faults', { channel, count: 1, ...fault });
    return { client, api, subscribe, add };
  }

  it('ends with a disconnect fault, and keeps its position', async () => {
    const { client, subscribe, add } = await setUp();
    const subscription = subscribe();
    await client.ask('WRITE a first');
    expect(await subscription.next(1)).toMatchObject([{ sequence: 1 }]);
    subscription.advance(1);
    const waiting = subscription.next(1).catch((error: unknown) => error);
    await add({ kind: 'disconnect' });
    await client.ask('WRITE a second');
    expect(await waiting).toMatchObject({ faultKind: 'disconnect' });
    expect(await subscribe().next(1)).toMatchObject([{ sequence: 2 }]);
  });

  it('is refused by an error fault that names receives, and uses up no fault once it is closed', async () => {
    const { api, subscribe, add } = await setUp();
    await add({ kind: 'error', operation: 'receive' });
    expect(subscribe).toThrow(expect.objectContaining({ faultKind: 'error' }));
    subscribe().close();
    await add({ kind: 'disconnect' });
    expect(await api.call('GET', 'test/faults')).toMatchObject({ faults: [{ applied: 1 }, { applied: 0 }] });
  });
});
