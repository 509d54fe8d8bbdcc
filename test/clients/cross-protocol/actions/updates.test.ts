/* Creates a resource of every kind, and sets and clears each of its fields. The dry run, the report and the broker must agree. */
import { describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { useServer } from '../../../support/broker/server.ts';
import { thinned } from '../../../support/harness/switches.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { filledIn, useHook } from './hook.ts';
import { SAMPLES } from './samples.ts';
import { act, dryRun, tryThenAct, type Report } from './reports.ts';

const server = useServer({ config: { store: { engine: 'memory' } } });
const hook = useHook();
const api = (): AdminApi => new AdminApi(server());
const kinds = async () => (await api().call<Json<'ResourceKindList'>>('GET', 'resource-kinds')).kinds;

const nested = (path: readonly string[], value: unknown): Record<string, unknown> =>
  path.reduceRight((inner, name) => ({ [name]: inner }), value) as Record<string, unknown>;

/** An empty text or map is the same as none. */
const withoutEmpty = (definition: unknown): unknown =>
  JSON.parse(JSON.stringify(definition), (key, value: unknown) =>
    key !== '' && (value === '' || JSON.stringify(value) === '{}') ? undefined : value,
  );

it('has a sample of each kind that can be created, and a value for each field that can be changed', async () => {
  const offered = (await kinds()).flatMap(({ kind, actions, fields }) => {
    const changeable = actions.includes('update') ? fields.filter(({ fixed }) => fixed !== true) : [];
    return actions.includes('create') ? [[kind, changeable.map(({ path }) => path.join('.')).sort()]] : [];
  });
  const covered = Object.entries(SAMPLES).map(([kind, { values = {}, others = [] }]) => [
    kind,
    [...Object.keys(values), ...others].sort(),
  ]);
  expect(Object.fromEntries(covered)).toEqual(Object.fromEntries(offered));
});

describe.each(Object.entries(SAMPLES))('%s', (kind, sample) => {
  const { needs = [], values = {} } = sample;
  const named = <T>(value: T): T => filledIn(value, kind, hook());
  const look = async (id: string): Promise<unknown> =>
    withoutEmpty((await api().get(kind, id))['definition']);
  const tried = thinned(Object.keys(values), 4);
  let id: string;

  it('is created once, and a second creation is refused or says that it exists', async () => {
    for (const [other, its] of needs) await api().create(other, named(its));
    const creation = { action: 'create', kind, definition: named(sample.definition) } as const;
    const list = (): Promise<unknown> => api().names(`kind=${kind}&sort=name`);
    const report = await tryThenAct(api(), creation, list);
    expect(report).toMatchObject({ outcome: 'created', summary: expect.stringMatching(/^This creates /) });
    ({ id } = report.resource);

    const before = await look(id);
    const [planned, done] = [
      await dryRun(api(), creation).then(({ summary }) => summary, String),
      await act(api(), creation).then(({ summary }) => summary, String),
    ];
    expect(planned).toMatch(/already|exists/i);
    expect(done).toBe(planned.replace('This changes nothing', 'Changed nothing'));
    expect(await look(id)).toEqual(before);
  });

  it.each(Object.entries(values))('sets %s, and returns it to its default', async (key, sampled) => {
    const value = named(sampled);
    const field = (await kinds())
      .find((one) => one.kind === kind)!
      .fields.find(({ path }) => path.join('.') === key)!;
    const update = (given: unknown) =>
      ({ action: 'update', kind, id, definition: nested(field.path, given) }) as const;
    // The dry run of an update is the same code for every field.
    const run = (given: unknown): Promise<Report> =>
      tried.includes(key) ? tryThenAct(api(), update(given), () => look(id)) : act(api(), update(given));
    const original = await look(id);
    const set = await run(value);
    expect(set.outcome).toBe('changed');
    expect(set.changes.map((change) => change.field)).toContainEqual(expect.stringContaining(key));
    expect(await look(id)).not.toEqual(original);
    expect(await act(api(), update(value))).toMatchObject({ outcome: 'unchanged', changes: [] });
    if (field.required === true) {
      await expect(act(api(), update(null))).rejects.toThrow(`400 Cannot clear ${key}`);
      return;
    }
    if (field.type === 'map') {
      const [[first, old], second] = Object.entries(value as object) as [[string, string], [string, string]];
      const { changes } = await run({ [first]: null });
      expect(changes).toEqual([{ field: `${key}.${first}`, from: old }]);
      expect(await look(id)).toMatchObject(nested(field.path, Object.fromEntries([second])));
    }
    expect((await run(null)).outcome).toBe('changed');
    expect(await look(id)).toEqual(original);
  });
});
