import { describe, expect, it, vi } from 'vitest';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import { SETTINGS } from '../../../src/app/settings.ts';
import { declaringKeys } from '../../../src/app/sources/declaration-files.ts';
import { formOf } from '../../../src/input/files/form.ts';
import { Kinds } from '../../../src/ops/declarations/kinds.ts';
import { pathsIn } from '../../explorer/fields/declared.ts';
import { optionsOf } from '../../explorer/fields/paths.ts';
import { filesOf } from './generate/files.ts';
import { settingsFor, Site, useHook } from './rig.ts';

const FILES_MAX = 200;
const PLANS_MAX = 10;

/** No file can give these a value that another broker would accept. */
const ASSIGNED_BY_THE_BROKER = [
  'connectors.pubSub.topics.schemaSettings.firstRevisionId',
  'connectors.pubSub.topics.schemaSettings.lastRevisionId',
  'connectors.pubSub.subscriptions.topicMessageRetentionDuration',
];

/** The check of a transform's code has 500 ms of real time, which a busy machine misses. */
const TIMED = /\.messageTransforms\./;

const hook = useHook();

describe('the random files', () => {
  it('have every field of every list that declares resources', () => {
    const lists = SETTINGS.filter(({ key }) => declaringKeys(DESCRIPTORS).includes(key));
    const fields = lists.flatMap(({ key, field }) => [
      key,
      ...pathsIn(formOf(field)).map((path) => `${key}.${path}`),
    ]);
    const files = Array.from({ length: FILES_MAX }, (_, seed) => filesOf(seed, hook())[0]);
    const generated = new Set(files.flatMap((file) => optionsOf('file', file)));
    expect(fields.filter((field) => !generated.has(`file ${field}`) && !TIMED.test(field))).toEqual(
      ASSIGNED_BY_THE_BROKER,
    );
  });

  it('have every kind of resource', async () => {
    const load = vi.spyOn(Kinds, 'load');
    const site = await new Site(settingsFor(hook())).start();
    const groups = await Promise.all(load.mock.calls[0]![0].groups.map((group) => group.load()));
    const missing = new Set(groups.flatMap(({ kinds }) => kinds.map(({ kind }) => kind)));
    // The connectors, the aliases and the routes.
    expect(groups).toHaveLength(DESCRIPTORS.length + 2);
    for (let seed = 0; seed < PLANS_MAX && missing.size > 0; seed++)
      for (const { kind } of (await site.run('plan', filesOf(seed, hook())[0])).steps) missing.delete(kind);
    expect([...missing]).toEqual([]);
  });
});
