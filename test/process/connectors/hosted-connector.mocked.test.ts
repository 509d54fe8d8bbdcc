import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type StartOptions } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { installHooks } from '../../../src/connectors/kit/core-hooks.ts';
import { LOGIN_MS_MAX } from '../../../src/connectors/kit/hosting/login-deadline.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { askLines, LinesClient, linesConfig } from '../../support/lines-connector/client.ts';
import { linesDescriptor } from '../../support/lines-connector/descriptor.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';

const defaults = vi.hoisted(() => ({ port: 0 }));

vi.mock('../../../src/app/connector-list.ts', async (original) => ({
  CONNECTORS: [
    ...(await original<{ CONNECTORS: readonly unknown[] }>()).CONNECTORS,
    (await import('../../support/lines-connector/descriptor.ts')).linesDescriptor,
  ],
}));
// The tests need a default port that the system has chosen.
vi.mock('../../support/lines-connector/config.ts', async (original) => ({
  ...(await original<object>()),
  get DEFAULT_PORT() {
    return defaults.port;
  },
}));

const folder = temporaryFolder();
afterAll(() => folder.remove());
let stores = 0;
beforeEach(() => {
  stores++;
});

/** Within one test, each start opens the same store. */
async function start(lines: object = {}, more: ConfigOverrides = {}, options: StartOptions = {}) {
  const store = { path: join(folder.path, String(stores)) };
  const config = { ...linesConfig({ enable: true, ...lines }), store, ...more };
  const running = await startPolymq({ ...options, config });
  onTestFinished(() => running.stop(0));
  return running;
}

describe('the code of a hosted protocol', () => {
  it('is loaded once, at the first connection', async () => {
    const load = vi.spyOn(linesDescriptor.code, 'load');
    const running = await start();
    await fetch(`http://127.0.0.1:${running.address('api').port}/metrics`);
    expect(load).not.toHaveBeenCalled();
    expect(await Promise.all([askLines(running, 'MAKE a'), askLines(running, 'MAKE b')])).toEqual([
      'OK',
      'OK',
    ]);
    expect(load).toHaveBeenCalledOnce();
  });

  it('is loaded at the start of a store that has its messages, so that other protocols can read them', async () => {
    const first = await start();
    await askLines(first, 'MAKE a', 'PUT a word red');
    const [box, other] = [channelName('lines.a'), channelName('other')];
    await first.broker.change([{ do: 'create-queue', channel: other }]);
    const dispatchMode = { kind: 'lease', leaseMs: 1000 } as const;
    const tokens = await first.broker.receive({ channel: box, max: 1, waitMs: 0, dispatchMode });
    await first.broker.settle({ tokens, settlement: { kind: 'move', channel: other }, durable: true });
    await new AdminApi(first).call('DELETE', 'resources/lines-box/a');
    await first.stop();
    const [kept] = await (await start()).broker.peek(other, 1);
    expect(kept?.message.tags.get('colour')).toBe('red');
  });

  it('must describe every prefix of its descriptor, and no other', () => {
    const hooks = { channels: {}, registryRules: {}, translators: {}, routers: {} };
    expect(() => installHooks({} as never, hooks, linesDescriptor.channels)).toThrow("prefix 'lines.'");
    expect(() => installHooks({} as never, { ...hooks, channels: { 'x.': {} as never } }, [])).toThrow(
      "prefix 'x.'",
    );
  });
});

describe("a new protocol's port", () => {
  async function takenPort(): Promise<number> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => void server.close());
    return (server.address() as { port: number }).port;
  }

  /** With only this connector. */
  function startDev(more: ConfigOverrides, options: StartOptions = {}) {
    const off = { enable: false };
    const others = { aws: off, gcp: off, amqp: off, amqp10: off, kafka: off, mqtt: off, serviceBus: off };
    const connectors = { ...others, lines: { enable: true } };
    return start({}, { profile: 'dev', grpc: off, rest: off, connectors, ...more }, options);
  }

  it('stops the start if another program has the default', async () => {
    defaults.port = await takenPort();
    await expect(start({ port: undefined })).rejects.toThrow(/already in use.*CONNECTORS_LINES_PORT/);
  });

  it('stops the start if another listener is set to its default', async () => {
    defaults.port = await freePort();
    await expect(start({ port: undefined }, { api: { port: defaults.port } })).rejects.toThrow(
      `CONNECTORS_LINES_PORT: port ${defaults.port} is already used by API_PORT`,
    );
  });

  it('stays closed with a warning in dev if another program has the default', async () => {
    defaults.port = await takenPort();
    const log = warningLog();
    const running = await startDev({}, { log });
    expect(running.addresses.map(({ name }) => name)).not.toContain('lines');
    expect(log.lines.join()).toContain(`default port ${defaults.port} is in use. Set CONNECTORS_LINES_PORT`);
  });

  it('leaves its default in dev to another listener that is set to it', async () => {
    defaults.port = await freePort();
    const running = await startDev({ api: { port: defaults.port } });
    expect(running.addresses.filter(({ port }) => port === defaults.port)).toMatchObject([{ name: 'api' }]);
  });

  it('stops the start if the user has set it, even to the default', async () => {
    defaults.port = await takenPort();
    await expect(start({ port: defaults.port })).rejects.toThrow(/already in use.*CONNECTORS_LINES_PORT/);
  });
});

describe('a native channel whose name has a new prefix', () => {
  it('keeps working, and the new protocol cannot take it over', async () => {
    const before = await start({ enable: false });
    await new AdminApi(before).send('lines.old');
    await before.stop();

    const running = await start({}, { grpc: { enable: true, port: 0 } });
    const api = new AdminApi(running);
    const client = new NativeClient(`127.0.0.1:${running.address('native-grpc').port}`);
    onTestFinished(() => client.close());
    expect(await askLines(running, 'MAKE old')).toMatch(/^ERROR already-exists/);
    expect(await askLines(running, 'TAKE old')).toMatch(/^ERROR not-found/);
    expect(await askLines(running, 'MAKE box')).toBe('OK');
    await client.send({ Channel: 'lines.new', Body: Buffer.from('x') });
    expect(await api.names('kind=native-queue')).toEqual(['lines.new', 'lines.old']);
    expect(await api.names('role=queue')).toHaveLength(3);
    expect((await client.receive('lines.old')).Messages).toHaveLength(1);

    const remove = (channel: string) =>
      client.ask({
        Channel: 'kubemq.cluster.internal.requests',
        Metadata: 'delete-channel',
        Tags: { channel_type: 'queues', channel },
      });
    expect(await remove('lines.old')).toMatchObject({ Executed: true });
    expect(await remove('lines.box')).toMatchObject({ Executed: false });
  });
});

describe("a session's broker", () => {
  it('checks the access rules, also for registry entries', async () => {
    const filePath = join(folder.path, 'policy.json');
    writeFileSync(
      filePath,
      JSON.stringify([
        { ClientID: '^ann$', Channel: '^lines\\.own$', Queues: true, Read: true, Write: true },
      ]),
    );
    const running = await start({}, { authorization: { enable: true, filePath, autoReload: 0 } });
    const client = new LinesClient(running.address('lines').port);
    onTestFinished(() => client.close());
    await client.ask('LOGIN ann');
    expect(await client.ask('MAKE own')).toBe('OK');
    expect(await client.ask('MAKE other')).toMatch(/^ERROR (forbidden|permission)/);
    expect(await askLines(running, 'PUT own word')).toMatch(/^ERROR (forbidden|permission)/);
    expect(await new AdminApi(running, 'ann').names('kind=lines-box')).toEqual(['own']);
  });

  it('applies faults without any code of the connector', async () => {
    const running = await start({ boxes: [{ name: 'a' }] }, { testApi: { enable: true } });
    await new AdminApi(running).call('POST', 'test/faults', { channel: 'lines.a', kind: 'error', count: 1 });
    expect(await askLines(running, 'PUT a word')).toMatch(/^ERROR unavailable/);
    expect(await askLines(running, 'PUT a word')).toMatch(/^OK /);
  });

  it('needs a login with authentication, which must come in time', async () => {
    const clock = new ManualClock();
    const authentication = { enable: true, jwtConfig: { key: 'a-secret-of-at-least-thirty-two-bytes' } };
    const running = await start({}, { authentication }, { clock });
    const client = new LinesClient(running.address('lines').port);
    expect(await client.ask('MAKE a')).toMatch(/^ERROR unauthenticated/);
    expect(await client.ask('LOGIN ann forged')).toMatch(/^ERROR unauthenticated/);
    clock.advance(LOGIN_MS_MAX);
    await client.closed;
  });
});
