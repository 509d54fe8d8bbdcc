import { afterAll, describe, expect, it, vi } from 'vitest';
import { natsMissing } from '../support/cluster/nats-server.ts';
import { formatScript } from '../support/harness/scripts.ts';
import { sampled, SCALE, scaled, seedOr } from '../support/harness/switches.ts';
import { nativeClient } from './clients/native.ts';
import { Explorer, formatFailure } from './explorer.ts';
import { DEAD_LETTER_WAYS, EXCHANGE_WAYS, PUBLISH_WAYS } from './race-script.ts';
import type { Message, Script } from './script.ts';

vi.setConfig({ testTimeout: 600_000 });

const seeds = (first: number, count: number): number[] => Array.from({ length: count }, (_, i) => first + i);

function useExplorer(isCluster: boolean): Explorer {
  const explorer = new Explorer({ isCluster });
  afterAll(() => explorer.close());
  return explorer;
}

function testSeeds(explorer: Explorer, first: number, count: number): void {
  // Few seeds have this shape. With the first seed's settings, it needs no broker of its own.
  it.each([true, false])(
    'accounts for messages on their way to deleted queues, if-empty %s',
    async (ifEmpty) => {
      const steps = [DEAD_LETTER_WAYS, [...PUBLISH_WAYS, ...EXCHANGE_WAYS]].map(
        (ways, i) =>
          ({ do: 'retire', name: `retired_${i}`, ways, ifEmpty, afterMs: [0, -1, 1, -4, 4] }) as const,
      );
      const failure = await explorer.run({ ...(await explorer.generate(first)), shapes: [], steps });
      if (failure) expect.fail(formatFailure(failure));
    },
  );

  it.each(seeds(seedOr(first), count))('keeps every message of seed %i', async (seed) => {
    const failure = await explorer.run(await explorer.generate(seed));
    if (failure) expect.fail(formatFailure(failure));
  });
}

describe('one node', () => testSeeds(useExplorer(false), 0, SCALE >= 1 ? scaled(240) : sampled(120)));

// Seeds from 24 on have the MQTT bridge, and those before have AMQP's queues spread.
describe.skipIf(natsMissing)('a cluster', () => {
  const explorer = useExplorer(true);
  testSeeds(explorer, 22, SCALE >= 1 ? scaled(15) : 1);

  it("keeps a relay's messages when a node stops that forwards its two protocols", async () => {
    const traffic = (['amqp10', 'stomp'] as const).map(
      (via, i) => ({ is: 'relay', name: `relay_${i}`, via, to: 'amqp-confirms', prefetch: 20 }) as const,
    );
    const steps = [{ do: 'restart', first: 'clients', traffic }] as const;
    const failure = await explorer.run({ ...(await explorer.generate(36)), shapes: [], steps });
    if (failure) expect.fail(formatFailure(failure));
  });
});

describe('the explorer', () => {
  const explorer = useExplorer(false);
  const script: Script = {
    seed: 0,
    isCluster: false,
    hasBridge: false,
    steps: [
      { do: 'create', name: 'native-log_1' },
      { do: 'create', name: 'native-queue_2' },
      { do: 'send', to: 'native-log_1', via: 'admin', messages: [{ body: '#1' }] },
      {
        do: 'send',
        to: 'native-queue_2',
        via: 'native',
        messages: [{ body: '#2', attributes: [['a', 'v']] }, { body: '#3' }, { body: '#4' }],
      },
      { do: 'receive', from: 'native-queue_2', via: 'native', outcomes: ['ack'] },
    ],
  };
  const honest = { ...nativeClient };

  /** The broker gets other messages than the model does. */
  function plant(change: (messages: readonly Message[]) => Message[]): void {
    vi.spyOn(nativeClient, 'send').mockImplementation(async (world, send) => {
      await honest.send!(world, { ...send, messages: change(send.messages) });
      return send.messages.map(() => true);
    });
  }

  it.each<[string, Parameters<typeof plant>[0]]>([
    ['lost', (messages) => messages.slice(1)],
    ['altered', (messages) => messages.map(({ body }) => ({ body }))],
    ['reordered', (messages) => messages.toReversed()],
    ['repeated', (messages) => [...messages, messages[0]!]],
  ])('finds a message that is %s in a real broker', async (verdict, change) => {
    plant(change);
    // Wrong counts never come right, so waiting for them would only cost time.
    const failure = await explorer.run(
      script,
      verdict === 'lost' || verdict === 'repeated' ? 1000 : undefined,
    );
    expect(failure?.verdict).toBe(verdict === 'repeated' ? 'surplus' : verdict);
  });

  it('shrinks a failure to a script that can be replayed', async () => {
    plant((messages) => messages.map((one) => (one.body === '#2' ? { body: 'other' } : one)));
    const shrunk = await explorer.shrink((await explorer.run(script))!, Infinity);
    expect(shrunk.script.steps).toEqual([
      script.steps[1],
      { ...script.steps[3], messages: [{ body: '#2' }] },
      script.steps[4],
    ]);
    expect((await explorer.run(JSON.parse(formatScript(shrunk.script))))?.verdict).toBe('altered');
  });

  it('keeps an MQTT session beyond its expiry while a route reads it', async () => {
    const steps: Script['steps'] = [
      { do: 'create', name: 'mqtt-topic_1' },
      { do: 'create', name: 'mqtt-session_2', from: 'mqtt-topic_1', idleMinutes: 15 },
      { do: 'create', name: 'native-queue_3' },
      { do: 'create', name: 'route_4', from: 'mqtt-session_2', to: 'native-queue_3' },
      { do: 'advance', minutes: 20 },
      { do: 'send', to: 'mqtt-topic_1', via: 'mqtt', messages: [{ body: '#1' }] },
      { do: 'delete', name: 'route_4' },
      { do: 'advance', minutes: 20 },
    ];
    expect(await explorer.run({ ...script, steps })).toBeUndefined();
  });

  it('expects the attributes that a message has brought to a bus behind the next route', async () => {
    const messages = ['colour', 'a:b'].map((name, i): Message => ({
      body: `#${i}`,
      attributes: [
        [name, 'red'],
        ['n', '7', 'int'],
      ],
    }));
    const steps: Script['steps'] = [
      ...['amqp-queue_1', 'eventbridge-bus_2', 'eventbridge-bus_3', 'sqs-queue_4'].map(
        (name) => ({ do: 'create', name }) as const,
      ),
      { do: 'create', name: 'route_5', from: 'amqp-queue_1', to: 'eventbridge-bus_2' },
      { do: 'create', name: 'eventbridge-rule_6', from: 'eventbridge-bus_2', to: 'eventbridge-bus_3' },
      { do: 'create', name: 'route_7', from: 'eventbridge-bus_3', to: 'sqs-queue_4' },
      { do: 'send', to: 'amqp-queue_1', via: 'amqp', messages },
      { do: 'receive', from: 'sqs-queue_4', via: 'sqs', outcomes: ['ack'] },
    ];
    expect(await explorer.run({ ...script, steps })).toBeUndefined();
  });

  it('gets every message once an empty filter policy has replaced a filter', async () => {
    const subscription = { name: 'sns-subscription_3', from: 'sns-topic_1', to: 'sqs-queue_2' };
    const steps: Script['steps'] = [
      { do: 'create', name: 'sns-topic_1' },
      { do: 'create', name: 'sqs-queue_2' },
      { do: 'create', ...subscription, filter: 'red' },
      { do: 'edit', ...subscription },
      { do: 'send', to: 'sns-topic_1', via: 'sns', messages: [{ body: '#1' }] },
    ];
    expect(await explorer.run({ ...script, steps })).toBeUndefined();
  });
});
