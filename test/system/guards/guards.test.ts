// Starts `serve` with each way to give a guard, and with none, and tries every listener from another network namespace.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SETTINGS } from '../../../src/app/settings.ts';
import {
  adminRoute,
  answerTo,
  attempt,
  ENTRANCES,
  type Entrance,
  type Person,
} from '../../clients/security/entrances.ts';
import { folderWith } from '../../support/broker/dev.ts';
import {
  EVERY_LISTENER,
  spawnBroker,
  UNOPTIMIZED,
  type BrokerProcess,
} from '../../support/broker/process.ts';
import { Network, networkMissing } from '../../support/deployments/network.ts';
import { NOT_GUARDS, OTHER_WAYS, WAYS_BY_SETTING, type Given } from './ways.ts';

/** The broker has the namespace to itself, so the listeners that need a fixed port can have one. */
const ALL_PORTS = {
  ...EVERY_LISTENER,
  CONNECTORS_AMQP_TLS_PORT: '0',
  CONNECTORS_AMQP10_PORT: '7001',
  CONNECTORS_AWS_EXTRA_PORTS: '7002',
  CONNECTORS_PUB_SUB_EXTRA_PORTS: '7003',
};
/** The `ready` line leaves these out. */
const EXTRA_PORTS = [
  { name: 'aws:extra', port: 7002 },
  { name: 'gcp:extra', port: 7003 },
];
const OPEN = { POLYMQ_HOST: '0.0.0.0', AUTHENTICATION_ENABLE: 'false' };
const GUEST: Person = { name: 'guest', password: 'guest', signingKey: 'guest', token: 'guest~guest' };
const WAYS = Object.entries({ ...WAYS_BY_SETTING, ...OTHER_WAYS });
const waysThatGive = (...kinds: string[]) => WAYS.filter(([, { gives }]) => kinds.includes(gives));
const BROKEN_HANDSHAKE =
  /certificate required|ECONNRESET|EPIPE|socket (hang up|closed)|UNAVAILABLE|ended without a frame|closed the connection/i;

function listenersOf({ addresses }: BrokerProcess): { name: string; port: number }[] {
  return [...Array.from(addresses, ([name, { port }]) => ({ name, port })), ...EXTRA_PORTS];
}

it('knows every setting of security, and every secret', () => {
  const wanted = SETTINGS.filter(
    ({ key, secret }) =>
      secret || /^(security|authentication|authorization)\.|\.(acls|authorizer)$/.test(key),
  );
  const known = [...Object.keys(WAYS_BY_SETTING), ...Object.values(NOT_GUARDS).flat()];
  expect(known.toSorted()).toEqual(wanted.map(({ key }) => key).toSorted());
});

describe.skipIf(networkMissing !== undefined)('another machine', { timeout: 180_000 }, () => {
  let network: Network;
  let host: string;
  beforeAll(() => {
    network = new Network(1);
    host = network.hosts[0]!;
  });
  afterAll(() => network.remove());

  async function serve({ settings = {}, configFile = '' }: Given, more = {}): Promise<BrokerProcess> {
    const variables = Object.entries(settings).map(([key, value]) => [
      SETTINGS.find((one) => one.key === key)!.environment,
      value,
    ]);
    const broker = await spawnBroker({
      folder: folderWith({}),
      wrapper: network.on(host),
      nodeFlags: UNOPTIMIZED,
      // An empty variable counts as not set.
      environment: {
        ...ALL_PORTS,
        POLYMQ_HOST: '',
        POLYMQ_CONFIG: configFile,
        ...Object.fromEntries(variables),
        ...more,
      },
    });
    onTestFinished(async () => {
      await broker.kill();
    });
    return broker;
  }

  /** What the kernel reports, so that a listener which the broker does not announce is found too. */
  function listeningSockets(): { address: string; port: number }[] {
    const [program, ...args] = [...network.on(host), 'ss', '--no-header', '--listening', '-tun'];
    const lines = execFileSync(program, args, { encoding: 'utf8' }).trim().split('\n');
    return lines.map((line) => {
      const [, address = '', port] = /^(.*):(\d+)$/.exec(line.split(/\s+/)[4]!)!;
      return { address, port: Number(port) };
    });
  }

  /** The test's clients call 127.0.0.1, so each listener gets a relay there. The broker sees the address of the bridge. */
  async function relayed(broker: BrokerProcess) {
    const addresses = [];
    for (const { name, port } of listenersOf(broker)) {
      const relay = createServer((socket) => pipeline(socket, connect(port, host), socket, () => undefined));
      await once(relay.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => void relay.close());
      addresses.push({ name, host, port: (relay.address() as AddressInfo).port });
    }
    return { addresses };
  }

  /** Each entrance, on each listener that serves it. */
  function entrancesOf(broker: BrokerProcess): Entrance[] {
    const known = listenersOf(broker);
    expect(new Set(listeningSockets().map(({ port }) => port))).toEqual(
      new Set(known.map(({ port }) => port)),
    );
    return known.flatMap(({ name }) => {
      const served = ENTRANCES.filter(({ listeners }) => listeners.includes(name.replace(':extra', '')));
      expect(served, `the entrances of the listener ${name}`).not.toEqual([]);
      return served.map((one) => ({ ...one, name: `${one.name} on ${name}`, listeners: [name] }));
    });
  }

  /** The entrances whose outcome is not the expected one, each with its outcome. */
  async function unexpected(
    broker: BrokerProcess,
    { authority }: Given,
    expected: (entrance: Entrance, outcome: string) => boolean,
    person?: Person,
  ): Promise<string[]> {
    const running = await relayed(broker);
    const outcomes = entrancesOf(broker).map(async (entrance) => {
      const outcome = await attempt(running, entrance, person, authority);
      return expected(entrance, outcome) ? [] : `${entrance.name}: ${outcome}`;
    });
    return (await Promise.all(outcomes)).flat();
  }

  it.each(waysThatGive('no login', 'rules'))('reaches no listener with %s', async (_name, way) => {
    const given = await way.make();
    await expect(serve(given, { POLYMQ_HOST: '0.0.0.0' })).rejects.toThrow(
      /polymq secure.*AUTHENTICATION_ENABLE=false.*polymq dev/,
    );

    const broker = await serve(given);
    const sockets = listeningSockets();
    for (const { port } of listenersOf(broker)) {
      const own = sockets.filter((one) => one.port === port).map(({ address }) => address);
      expect(own.toSorted()).toEqual(['127.0.0.1', '[::1]']);
      await expect(once(connect(port, host), 'connect')).rejects.toThrow('ECONNREFUSED');
    }
    expect(sockets).toHaveLength(2 * listenersOf(broker).length);
  });

  it.each(waysThatGive('logins'))('is refused by every listener with %s', async (name, way) => {
    const given = await way.make();
    const broker = await serve(given);
    const isRefusal = (_: Entrance, outcome: string): boolean =>
      outcome === 'refused' || (name.startsWith('security.ca') && BROKEN_HANDSHAKE.test(outcome));
    for (const person of [undefined, GUEST])
      expect(await unexpected(broker, given, isRefusal, person)).toEqual([]);

    const running = await relayed(broker);
    for (const route of ['GET /metrics', 'POST /api/v1/backups', 'GET /api/v1/queues']) {
      const outcome = await answerTo(running, adminRoute(route), undefined, given.authority);
      expect(outcome, route).toMatch(name.startsWith('security.ca') ? BROKEN_HANDSHAKE : /HTTP 401/);
    }
  });

  it.each(waysThatGive('rules'))(
    'is refused by %s on a broker that is open on purpose',
    async (_name, way) => {
      const given = await way.make();
      const isRight = ({ listeners }: Entrance, outcome: string): boolean =>
        !way.refusedBy!.test(listeners[0]!) || outcome === 'refused';
      expect(await unexpected(await serve(given, OPEN), given, isRight)).toEqual([]);
    },
  );

  it('gets in on every listener with AUTHENTICATION_ENABLE=false', async () => {
    expect(await unexpected(await serve({}, OPEN), {}, (_, outcome) => outcome === 'in')).toEqual([]);
  });
});
