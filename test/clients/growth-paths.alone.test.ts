import { setMaxListeners } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client } from '../../bench/growth/client.ts';
import { addBystanders, PATHS, type Path, type Step } from '../../bench/growth/paths.ts';
import { RegistryStore } from '../../src/core/registry/registry-store.ts';
import { useServer } from '../support/broker/server.ts';

const BYSTANDERS = 60;
const STEPS = 4;

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Counts the items that this process reads from maps and sets by iterating, and the entries that it reads from a registry. */
async function countVisits(step: Step): Promise<number> {
  let visits = 0;
  const counted: readonly [owner: object, method: string, weigh: (self: never) => number][] = [
    [Object.getPrototypeOf(new Map().keys()), 'next', () => 1],
    [Object.getPrototypeOf(new Set().keys()), 'next', () => 1],
    [Map.prototype, 'forEach', ({ size }: Map<unknown, unknown>) => size],
    [Set.prototype, 'forEach', ({ size }: Set<unknown>) => size],
    [RegistryStore.prototype, 'get', () => 1],
  ];
  // A spy would count its own bookkeeping.
  const restorers = counted.map(([owner, name, weigh]) => {
    const methods = owner as Record<string, Method>;
    const original = methods[name]!;
    methods[name] = function (...args) {
      visits += weigh(this as never);
      return original.apply(this, args);
    };
    return () => (methods[name] = original);
  });
  try {
    await step();
  } finally {
    for (const restore of restorers) restore();
  }
  return visits;
}

/** The cheapest of some messages, because housekeeping and first uses add to the others. */
async function fewestVisits(step: Step): Promise<number> {
  let fewest = Infinity;
  for (let i = 0; i < STEPS; i++) fewest = Math.min(fewest, await countVisits(step));
  return fewest;
}

describe.each([false, true])('among other resources, with tracing %s', { timeout: 120_000 }, (enable) => {
  // The heartbeats of a cluster would add to the counts.
  const server = useServer({
    alone: true,
    config: { trace: { enable }, connectors: { stomp: { enable: true } } },
  });
  const paths = PATHS.filter(({ hasWrongName }) => !(enable && hasWrongName));
  const clients = new AbortController();
  setMaxListeners(0, clients.signal);
  const alone = new Map<Path, { step: Step; visits: number }>();

  beforeAll(async () => {
    const port = (listener: string): number => server().address(listener).port;
    for (const path of paths) {
      const step = await path.open({ port }, path.name, clients.signal);
      alone.set(path, { step, visits: await fewestVisits(step) });
    }
    const client = new Client({ api: port('api') });
    await addBystanders(client, 'other', BYSTANDERS).finally(() => client.close());
  }, 300_000);
  afterAll(() => clients.abort());

  it.each(paths)('a message visits none of them on the path $name', async (path) => {
    const { step, visits } = alone.get(path)!;
    expect((await fewestVisits(step)) - visits).toBeLessThan(BYSTANDERS / 2);
  });
});
