import { describe, expect, it, vi } from 'vitest';
import { silentLog } from '../../../base/log.ts';
import { ManualClock } from '../../../base/clock.ts';
import { openBroker } from '../../../core/broker.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { OpenGate, PolicyGate } from '../../../core/access/gatekeeper.ts';
import { AccessPolicy } from '../../../core/access/policy.ts';
import { channelName } from '../../../core/channel-name.ts';
import { authorize, need, type Declaration } from './declarations.ts';
import { NO_HOST } from '../../../core/access/resource.ts';

const POLICY = new AccessPolicy([
  { clientId: '.*', channel: 'a|b', kinds: ['queue'], accesses: ['read', 'write'] },
]);
const MOVE: Declaration<string> = {
  needs: (to) => [need('read', 'queue', 'a'), false, need('write', 'queue', to)],
  audit: 'change',
};
const open = () => openBroker({ journal: new MemoryJournal(), clock: new ManualClock(), log: silentLog });

describe('a declaration', () => {
  it('is checked as a whole, and audited only on success', async () => {
    const observer = { refused: vi.fn(), changed: vi.fn() };
    const client = new PolicyGate(await open(), POLICY, observer, 'off').clientOf('ann', NO_HOST);
    expect(() => authorize(client, 'move', MOVE, 'c')).toThrow('may not write queue c');
    const audit = authorize(client, 'move', MOVE, 'b');
    expect(observer.changed).not.toHaveBeenCalled();
    audit?.();
    expect(observer.changed).toHaveBeenCalledWith(client, 'move', 'a b', undefined);
  });

  it('is not evaluated without rules', async () => {
    const needs = vi.fn();
    expect(
      authorize(new OpenGate(await open()).clientOf('ann', NO_HOST), 'move', { ...MOVE, needs }, 'b'),
    ).toBeUndefined();
    expect(needs).not.toHaveBeenCalled();
  });
});

it.each([true, false])(
  'lets a reader take from an internal queue unless users are isolated (%s)',
  async (isolates) => {
    const broker = await open();
    const channel = channelName('a');
    await broker.change([{ do: 'create-queue', channel, settings: { isInternal: true } }]);
    const client = new PolicyGate(broker, POLICY, undefined, isolates ? 'chosen' : 'off').clientOf(
      'ann',
      NO_HOST,
    );
    const [{ status }] = await Promise.allSettled([
      client.broker.purge(channel, { ready: true, delayed: true, inFlight: true }),
    ]);
    expect(status).toBe(isolates ? 'rejected' : 'fulfilled');
  },
);
