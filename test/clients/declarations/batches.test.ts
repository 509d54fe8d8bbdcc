import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Vhost } from '../../../src/connectors/amqp/topology/vhost.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import { STEPS_PER_BATCH_MAX } from '../../../src/ops/declarations/batches.ts';
import { settle, startSite, type Site } from './edits.ts';
import { amqp, aws } from './rig.ts';

const NAMES = Array.from({ length: STEPS_PER_BATCH_MAX + 20 }, (_, i) => `q${i}`);
const queues = (names: readonly string[], VisibilityTimeout: number) =>
  aws({ queues: names.map((name) => ({ name, attributes: { VisibilityTimeout } })) });
const isOfQueue = (change: Change) => change.do.endsWith('-queue');

/** Holds back each change of a queue until as many wait as `sizes` lists next. Steps that run one by one would never end. */
function expectBatches({ running }: Site, sizes: number[]) {
  const { broker } = running();
  const change = broker.change.bind(broker);
  const waiting: (() => void)[] = [];
  vi.spyOn(broker, 'change').mockImplementation(async (changes) => {
    if (changes.some(isOfQueue))
      await new Promise<void>((resolve) => {
        if (waiting.push(resolve) !== sizes[0]) return;
        sizes.shift();
        for (const resume of waiting.splice(0).reverse()) resume();
      });
    return change(changes);
  });
}

describe('apply', () => {
  it('creates, changes and removes in batches, and lists the steps as the plan does', async () => {
    const site = await startSite();
    const sizes = Array.from({ length: 3 }, () => [STEPS_PER_BATCH_MAX, 20]).flat();
    expectBatches(site, sizes);
    for (const file of [queues(NAMES, 10), queues(NAMES, 20), {}]) {
      const planned = JSON.parse((await site.plan('shop.yaml', file, '--prune', '--json')).out) as object;
      const applied = JSON.parse((await site.apply('shop.yaml', file, '--prune', '--json')).out) as object;
      expect(planned).toHaveProperty('steps.length', NAMES.length);
      expect(applied).toEqual({ ...planned, isApplied: true });
    }
    expect([sizes, await site.ids('sqs-queue')]).toEqual([[], []]);
  });

  it('finds a binding without going through the others of its queue', async () => {
    const site = await startSite();
    const scans = vi.spyOn(Vhost.prototype, 'bindingsTo');
    onTestFinished(() => scans.mockRestore());
    const binding = { source: 'amq.topic', destination: 'all' };
    const bindings = [
      ...NAMES.map((name) => ({ ...binding, routingKey: `${name}.*/%` })),
      ...[1, 2].map((n) => ({ ...binding, routingKey: 'q0.*/%', arguments: { n } })),
    ];
    expect(await settle(site, amqp({ queues: ['all'], bindings }))).toContain(
      `${bindings.length + 1} created`,
    );
    await settle(site, amqp({ queues: ['all'], bindings: bindings.slice(-1) }));
    expect(await site.get('resources?kind=amqp-binding')).toMatchObject({
      resources: [{ name: expect.stringContaining('{"n":2}') }],
    });
    expect(scans.mock.calls.length).toBeLessThan(NAMES.length);
  });

  it('refuses a step of a batch only if it also fails alone, and does the others', async () => {
    const site = await startSite();
    const { broker } = site.running();
    const change = broker.change.bind(broker);
    const failures = ['sqs.once', 'sqs.twice', 'sqs.twice'];
    vi.spyOn(broker, 'change').mockImplementation((changes) => {
      const at = failures.findIndex((name) =>
        changes.some((one) => 'channel' in one && one.channel === name),
      );
      if (at < 0) return change(changes);
      failures.splice(at, 1);
      return Promise.reject(new BrokerError('unavailable', 'The disk is full'));
    });
    const file = queues(['first', 'once', 'twice', 'last'], 10);
    const { code, out, error } = await site.apply('shop.yaml', file);
    expect([code, out.match(/'\w+'/g)]).toEqual([1, ["'first'", "'once'", "'last'"]]);
    expect(error).toMatch(/queues\[2\] \(twice\).*disk is full/);
    expect(await settle(site, file)).toContain('1 created');
  });
});
