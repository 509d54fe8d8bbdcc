import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';
import { PolicyGate, type Isolation } from './gatekeeper.ts';
import { CLAIM_KIND, GROUP_CLAIMS_MAX, RECORD_OWN_GROUPS } from './group-claims.ts';
import { AccessPolicy, type AccessRule } from './policy.ts';
import { NO_HOST } from './resource.ts';

const reading = (clientId: string, channel: string): AccessRule => ({
  clientId,
  channel,
  kinds: ['events'],
  accesses: ['read'],
});
const RULES = [reading('ann|bob|sharer', 'news|sport'), reading('sharer', 'polymq\\.group\\..*')];
const REFUSED = 'grant Read on polymq.group.jobs';

async function start(isolation: Isolation) {
  const broker = await openBroker({ journal: new MemoryJournal(), clock: new ManualClock(), log: silentLog });
  onTestFinished(() => broker.close());
  const gate = new PolicyGate(broker, new AccessPolicy(RULES), undefined, isolation);
  const join = (user: string, { channel = 'news', group = 'jobs', members = [] as string[] } = {}): string =>
    gate
      .clientOf(user, NO_HOST)
      .joinGroup({ kind: 'events', channel: channel as ChannelName, group, members });
  return { broker, gate, join };
}

it('lets everyone share a group without isolation', async () => {
  const { join } = await start('off');
  expect([join('ann'), join('bob')]).toEqual(['jobs', 'jobs']);
});

it.each(['chosen', 'by-default'] as const)(
  'gives each user its own group in a new store (%s)',
  async (isolation) => {
    const { broker, join } = await start(isolation);
    if (isolation === 'by-default') await broker.change([RECORD_OWN_GROUPS]);
    expect([join('ann'), join('bob'), join('sharer')]).toEqual(['jobs~ann', 'jobs~bob', 'jobs']);
  },
);

describe('a group in a store whose users were not isolated', () => {
  it('keeps its name, and is closed to a second user without the right', async () => {
    const { join } = await start('by-default');
    expect([join('ann'), join('ann'), join('sharer')]).toEqual(['jobs', 'jobs', 'jobs']);
    expect(() => join('bob')).toThrow(REFUSED);
    expect(join('bob', { channel: 'sport' })).toBe('jobs');
  });

  it('is closed to others by a user with the right, and by its present members', async () => {
    const { join } = await start('by-default');
    join('sharer');
    expect(() => join('bob')).toThrow(REFUSED);
    expect(() => join('bob', { channel: 'sport', members: ['ann'] })).toThrow(REFUSED);
  });

  it('is not split when the store changes to groups for each user', async () => {
    const { broker, join } = await start('by-default');
    join('ann');
    await broker.change([RECORD_OWN_GROUPS]);
    expect([join('ann'), join('ann', { group: 'other' })]).toEqual(['jobs', 'other~ann']);
    expect(() => join('bob')).toThrow(REFUSED);
  });

  it('goes to the next user when the first may no longer read its channel', async () => {
    const { gate, join } = await start('by-default');
    join('ann');
    gate.replace(new AccessPolicy([reading('bob', 'news')]));
    expect(join('bob')).toBe('jobs');
    gate.replace(new AccessPolicy(RULES));
    expect(() => join('ann')).toThrow(REFUSED);
  });

  it("stays with its user when another user's groups reach the limit", async () => {
    const { broker, join } = await start('by-default');
    join('ann');
    await broker.change(
      Array.from({ length: GROUP_CLAIMS_MAX - 1 }, (_, i) => ({
        do: 'put' as const,
        kind: CLAIM_KIND,
        key: String(i),
        value: { principal: 'bob', number: i + 2 },
      })),
    );
    join('bob', { group: 'one-more' });
    await expect.poll(() => broker.registry.get(CLAIM_KIND, '0')).toBeUndefined();
    expect(broker.registry.count(CLAIM_KIND)).toBe(GROUP_CLAIMS_MAX);
    expect(() => join('bob')).toThrow(REFUSED);
  });
});
