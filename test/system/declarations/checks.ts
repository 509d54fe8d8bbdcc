// What must hold after any edit, however it has reached the broker.
import { expect } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { sampled, seedOr } from '../../support/harness/switches.ts';
import type { File } from './generate/files.ts';
import { comparable, expectSame, keyOf, pictureOf, resourcesOf, type Whole } from './picture.ts';
import { settingsFor, Site, type Result } from './rig.ts';

/** `POLYMQ_TEST_SEED=N POLYMQ_TEST_SCALE=0` repeats the one in a test's name. */
export function seeds(first: number, count: number): { seed: number }[] {
  const start = seedOr(first);
  return Array.from({ length: sampled(count) }, (_, i) => ({ seed: start + i }));
}

/** What a new broker with only this file has. */
export async function referenceOf(file: object, hook: string): Promise<Whole> {
  const site = new Site({ ...settingsFor(hook), STORE_ENGINE: 'memory' });
  site.write(file);
  await site.start(true);
  const reference = await pictureOf(site);
  await site.stop();
  return reference;
}

/** Applies the file, and checks that this does what the plan has said. */
export async function applyAsPlanned(site: Site, file: object, ...flags: readonly string[]): Promise<Result> {
  const told = ({ steps, waiting, adopted }: Result) => ({
    steps: steps.map(comparable),
    waiting: waiting.map(comparable),
    adopted,
  });
  const planned = await site.run('plan', file, ...flags);
  const applied = await site.run('apply', file, ...flags);
  expect(told(applied)).toEqual(told(planned));
  return applied;
}

/** The broker is as the file declares, apart from what waits for `--prune`, and `problems` names exactly that. */
export async function expectDeclared(site: Site, file: object, reference: Whole): Promise<void> {
  const { steps, waiting, adopted } = await site.run('plan', file);
  expect({ steps, adopted }).toEqual({ steps: [], adopted: 0 });
  expect(waiting.filter(({ needsPrune }) => needsPrune !== true)).toEqual([]);
  const codes = { remove: 'no-longer-declared', replace: 'needs-replacement' } as Record<string, string>;
  expect(await site.differences()).toEqual(
    waiting.map(({ action, name }) => `${codes[action]} ${name}`).sort(),
  );
  const resources = await resourcesOf(site);
  const kept = waiting.flatMap((step) => [
    keyOf(step),
    ...partsOf(step, Object.keys({ ...resources, ...reference.resources })),
  ]);
  expectSame(resources, reference.resources, kept);
}

/** The keys of the resources that exist only for the sake of one that waits. */
function partsOf({ kind, id, name }: Result['waiting'][number], keys: readonly string[]): string[] {
  if (kind.startsWith('servicebus-'))
    return [
      `servicebus-dead-letter-queue ${id}`,
      ...keys.filter((key) => key.startsWith(`servicebus-rule ${id},`)),
    ];
  if (kind.startsWith('amqp-'))
    return keys.filter((key) => key.startsWith(`amqp-exchange ${id.split('/')[0]}/amq%2E`));
  if (kind !== 'eventbridge-archive') return [];
  return keys.filter((key) => key.endsWith(`:Events-Archive-${name}`));
}

/** One `apply --prune` leaves no trace of any earlier file. */
export async function expectPruned(site: Site, file: File, reference: Whole): Promise<void> {
  expect((await applyAsPlanned(site, file, '--prune')).waiting).toEqual([]);
  expect(await site.run('plan', file, '--prune')).toMatchObject({ steps: [], waiting: [], adopted: 0 });
  expect(await site.differences()).toEqual([]);
  await expectLogins(site, file);
  const { resources, listings } = await pictureOf(site);
  expectSame({ ...resources, ...listings }, { ...reference.resources, ...reference.listings });
}

/** A password is stored with a random salt, so only a login shows that it is the declared one. */
async function expectLogins({ running }: Site, file: File): Promise<void> {
  const [{ users }] = file.connectors['amqp']!['inlineDefinitions'] as [{ users: Record<string, string>[] }];
  for (const { name, password } of users.filter(({ tags }) => tags !== '')) {
    const headers = { authorization: `Basic ${btoa(`${name}:${password}`)}` };
    const response = await fetch(`${urlOf(running, 'amqp-management')}/api/whoami`, { headers });
    expect(await response.json()).toMatchObject({ name });
  }
}
