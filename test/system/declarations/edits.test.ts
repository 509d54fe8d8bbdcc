import { describe, expect, it, vi } from 'vitest';
import { FILE_KIND, type FileRecord } from '../../../src/ops/declarations/marks.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { applyAsPlanned, expectDeclared, expectPruned, referenceOf, seeds } from './checks.ts';
import { startRecorded, writeStore } from './crash.ts';
import { filesOf } from './generate/files.ts';
import { expectNoLoss, withLedger } from './ledger.ts';
import { settingsFor, Site, useHook } from './rig.ts';

const hook = useHook();

describe('a random file after another gives the broker that it gives alone', { timeout: 300_000 }, () => {
  it.each(seeds(200, 14))('with apply, apart from what waits (seed $seed)', async ({ seed }) => {
    const [a, b] = filesOf(seed, hook());
    const reference = await referenceOf(b, hook());
    const site = await new Site(settingsFor(hook())).start();
    await site.run('apply', a);
    await applyAsPlanned(site, b);
    await expectDeclared(site, b, reference);
    await expectPruned(site, b, reference);
  });

  it.each(seeds(300, 14))('with a restart (seed $seed)', async ({ seed }) => {
    const [a, b] = filesOf(seed, hook());
    const reference = await referenceOf(b, hook());
    const site = new Site(settingsFor(hook()));
    for (const file of [a, b]) {
      site.write(file);
      await site.start(true);
    }
    await expectDeclared(site, b, reference);
    await expectPruned(site, b, reference);
  });

  it.each(seeds(400, 14))('with a reload (seed $seed)', async ({ seed }) => {
    const [a, b] = filesOf(seed, hook());
    const reference = await referenceOf(b, hook());
    const site = new Site(settingsFor(hook()));
    site.write(a);
    await site.start(true);
    const version = () =>
      site.running.broker.registry.get<FileRecord>(FILE_KIND, 'shop.json')?.value.versions;
    site.reload(b);
    // The version is recorded when the edit begins, and a plan waits for its end.
    await vi.waitFor(() => expect(version(), site.logged.join('\n')).toHaveLength(2), 60_000);
    await expectDeclared(site, b, reference);
    await expectPruned(site, b, reference);
  });

  it.each(seeds(500, 14))('under traffic, and loses no message (seed $seed)', async ({ seed }) => {
    const [a, b] = withLedger(seed, filesOf(seed, hook()));
    const site = await new Site(settingsFor(hook())).start();
    await site.run('apply', a);
    await expectNoLoss(site, () => site.run('apply', b));
  });

  it.each(seeds(600, 14))(
    'with apply --prune, also when it is run again after a crash (seed $seed)',
    async ({ seed }) => {
      const [a, b] = filesOf(seed, hook());
      const reference = await referenceOf(b, hook());
      const original = new Site(settingsFor(hook()));
      const entries = await startRecorded(original);
      await applyAsPlanned(original, a);
      const before = entries.length;
      await expectPruned(original, b, reference);
      await original.stop();
      const site = new Site(settingsFor(hook()));
      await writeStore(site, entries.slice(0, before + randomFrom(seed).below(entries.length - before)));
      await expectPruned(await site.start(), b, reference);
    },
  );
});
