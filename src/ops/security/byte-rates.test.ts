import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import type { QuotaSubject } from '../../connectors/kit/quotas/quota.ts';
import { openBroker } from '../../core/broker.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import type { QuotasConfig } from '../config/quotas.ts';
import { UserQuotas } from './quotas.ts';

const RATE = 1000;
const NONE = { connections: 0, messagesPerSecond: 0, bytesPerSecond: 0, users: [], storage: [] };

/** Every entity that can name a client of the user `shop` with the client id `a`. */
const SUBJECTS: readonly QuotaSubject[] = ['shop', null, undefined]
  .flatMap((user) => ['a', null, undefined].map((application) => ({ user, application })))
  .slice(0, -1);

const DECLARATIONS: Readonly<Record<string, Partial<QuotasConfig>>> = {
  'for the user': { users: [{ name: 'shop', bytesPerSecond: RATE }] },
  'for every user': { bytesPerSecond: RATE },
  'for the user, below that of the others': {
    bytesPerSecond: 100 * RATE,
    users: [{ name: 'shop', bytesPerSecond: RATE }],
  },
};

/** Returns a function that starts the quotas on one store, as after a restart with that configuration. */
async function openStore() {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  onTestFinished(() => broker.close());
  return (config: Partial<QuotasConfig>): UserQuotas => {
    const quotas = new UserQuotas({ ...NONE, ...config }, clock, silentLog);
    quotas.follow(broker);
    return quotas;
  };
}

/** Sends one second's worth under each of two client ids and with another protocol, and returns the last wait. */
function waitAfterThreeSends(quotas: UserQuotas): number | undefined {
  return ['a', 'b', undefined]
    .map((id) => quotas.of('shop', id)?.charge({ messages: 1, bytes: RATE }))
    .at(-1);
}

describe.each(Object.entries(DECLARATIONS))('a rate that is declared %s', (_name, config) => {
  const pairs = SUBJECTS.flatMap((one, i) => SUBJECTS.slice(i).map((other) => [one, other]));

  it.each([RATE, 1e12])('holds against stored rates of %d that were there first', async (send) => {
    for (const subjects of pairs) {
      const start = await openStore();
      const before = start({});
      for (const subject of subjects) await before.changeRates({ subject, rates: { send } }, false);
      expect(waitAfterThreeSends(start(config)), JSON.stringify(subjects)).toBe(2000);
    }
  });

  it.each([RATE, 1e12])('holds against stored rates of %d that come later', async (send) => {
    for (const subjects of pairs) {
      const quotas = (await openStore())(config);
      for (const subject of subjects)
        await quotas.changeRates({ subject, rates: { send } }, false).catch(() => undefined);
      expect(waitAfterThreeSends(quotas), JSON.stringify(subjects)).toBe(2000);
    }
  });

  it('can be narrowed for a client id, and refuses a higher rate for it', async () => {
    const quotas = (await openStore())(config);
    const subject = { user: 'shop', application: 'a' };
    await expect(quotas.changeRates({ subject, rates: { send: RATE + 1 } }, true)).rejects.toThrow('QUOTAS_');
    await quotas.changeRates({ subject, rates: { send: RATE / 10, receive: 1e12 } }, false);
    expect(quotas.of('shop', 'a')?.charge({ messages: 1, bytes: RATE })).toBe(9000);
    expect(quotas.of('shop', 'b')?.charge({ messages: 1, bytes: RATE })).toBe(1000);
  });
});

it('lets a stored rate limit a user whose declared rate is 0, and no default limit that user', async () => {
  const quotas = (await openStore())({ bytesPerSecond: RATE, users: [{ name: 'shop', bytesPerSecond: 0 }] });
  await quotas.changeRates({ subject: { user: 'shop', application: 'a' }, rates: { send: 2 * RATE } }, false);
  expect([quotas.of('shop', 'a')?.bytesPerSecond, quotas.of('shop', 'b')]).toEqual([2 * RATE, undefined]);
});
