import { expect, it, vi } from 'vitest';
import { message, named, Partitions } from '../../../../test/support/core/peer-brokers.ts';
import { applyOutcome } from './outcome.ts';

it.each(['full', 'missing'])(
  'reports no drop for a dead letter that waits for a %s queue',
  async (target) => {
    const p = await Partitions.open({});
    const events: string[] = [];
    p.events.attach(({ event }) => events.push(event));
    await p.queue('q', 1);
    await p.queue('full', 1, { maxLength: 1, overflow: 'reject' });
    const broker = p.at(1);
    await broker.send([message('q', 'a'), message('full', 'b')], { form: 'send' });
    const channel = named('q');
    const deliveries = await broker.receive({
      channel,
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    const letter = message(target, 'a', { id: 'a', provenance: { source: channel } });
    const decision = { kind: 'dead-letter', message: letter, onStored: vi.fn(), onRefused: vi.fn() } as const;
    await applyOutcome(broker, deliveries, { kind: 'failed', policy: () => decision }, false);
    expect(decision.onRefused).toHaveBeenCalledOnce();
    expect(events).not.toContain('dropped');
    expect(p.events.drops.get('queue-full')).toBe(0);
  },
);
