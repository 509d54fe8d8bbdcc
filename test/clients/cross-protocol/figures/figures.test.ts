// Every figure on the front page, in the lists, on a resource's page and on the map, against what real clients did.
import { describe, expect, it } from 'vitest';
import { CONNECTORS } from '../../../../src/app/connector-list.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { CASES, WITHOUT_CASE, type Case, type Figures } from './cases.ts';
import { PATIENTLY, useStages, type Stage } from './stage.ts';

const COUNTS = ['ready', 'inFlight', 'delayed'] as const;
const RATES = ['inRate', 'outRate', 'deadLetterRate'] as const;

const cases = Object.entries(CASES).flatMap(([connector, row]) =>
  Object.entries(row).map(([title, one]) => [connector, title, one] as const),
);

/** The stage's resources of all kinds. A built-in dead-letter queue is left out while it is empty. */
async function listed({ api, name }: Stage): Promise<readonly Json<'ResourceSummary'>[]> {
  const { resources } = await api.call<Json<'ResourceSearchPage'>>('GET', `resources?search=${name}`);
  return resources.filter(({ kind, stats }) => !kind.endsWith('dead-letter-queue') || stats.ready !== 0);
}

function figuresOf({
  stats,
  subscriptions,
}: Pick<Json<'ResourceSummary'>, 'stats' | 'subscriptions'>): Figures {
  const { bytes: _bytes, idleMs: _idleMs, ...figures } = stats;
  return { ...figures, ...(subscriptions !== undefined && { subscriptions }) };
}

function byKind<T>(
  resources: readonly Json<'ResourceSummary'>[],
  show: (figures: Figures) => T,
): Record<string, T[]> {
  const found: Record<string, T[]> = {};
  for (const one of resources) (found[one.kind] ??= []).push(show(figuresOf(one)));
  return found;
}

function expectedOf<T>({ resources }: Case, show: (figures: Figures) => T): Record<string, T[]> {
  return Object.fromEntries(
    Object.entries(resources).map(([kind, figures]) => [kind, [figures].flat().map(show)]),
  );
}

/** The figures that need no sample. */
function countsOf({ ready, inFlight, delayed, events, lag, consumers }: Figures): Figures {
  return { ready, inFlight, delayed, events, lag, consumers };
}

function sumsOf({ resources }: Case, keys: readonly (keyof Figures)[]): Record<string, unknown> {
  const queues = Object.values(resources)
    .flat()
    .filter(({ ready }) => ready !== undefined);
  return Object.fromEntries(
    keys.map((key) => [key, expect.closeTo(queues.reduce((sum, one) => sum + (one[key] ?? 0), 0))]),
  );
}

async function checkPagesAndMap(stage: Stage, { edges = {} }: Case): Promise<void> {
  const map = await stage.api.call<Json<'Topology'>>('GET', `topology?search=${stage.name}`);
  for (const resource of await listed(stage)) {
    const { kind, id, stats } = resource;
    const page = (await stage.api.get(kind, id)) as Json<'ResourceDetail'>;
    expect.soft(figuresOf(page), `the page of ${kind}`).toEqual(figuresOf(resource));
    const node = map.nodes.find((one) => one.id === `${kind}:${id}`);
    if (node !== undefined) expect.soft(node.stats, `the node of ${kind}`).toEqual(stats);
    else expect.soft(stats.ready ?? stats.events ?? stats.lag, `${kind} is not on the map`).toBeUndefined();
    const held = (stats.ready ?? stats.events ?? 0) + (stats.inFlight ?? 0) + (stats.delayed ?? 0);
    expect.soft((stats.bytes ?? 0) > 0, `the size of ${kind}`).toBe(held > 0);
    const { points } = (await stage.api.get(kind, id, '/history')) as Json<'History'>;
    const charted = [...COUNTS, ...RATES, 'oldestAgeMs'] as const;
    expect
      .soft(points.at(-1), `the chart of ${kind}`)
      .toMatchObject(Object.fromEntries(charted.map((key) => [key, stats[key] ?? 0])));
  }
  for (const [relation, rate] of Object.entries(edges))
    expect
      .soft(
        map.edges.filter((edge) => edge.relation === relation && (edge.rate ?? 0) > 0),
        relation,
      )
      .toMatchObject([{ rate }]);
}

async function openConnections({ api }: Stage): Promise<number> {
  const { connections, cluster } = await api.call<Json<'Overview'>>('GET', 'overview');
  return cluster?.connections ?? Object.values(connections).reduce((sum, open) => sum + open);
}

describe('the cases', () => {
  const newStage = useStages();

  it('cover each connector and each kind of resource', async () => {
    expect(Object.keys(CASES).sort()).toEqual(CONNECTORS.map(({ name }) => name).sort());
    const { kinds } = await newStage().api.call<Json<'ResourceKindList'>>('GET', 'resource-kinds');
    const covered = new Set(cases.flatMap(([, , { resources }]) => Object.keys(resources)));
    expect([...covered, ...Object.keys(WITHOUT_CASE)].sort()).toEqual(kinds.map(({ kind }) => kind).sort());
  });
});

describe.each(cases)('%s: %s', (_connector, _title, one) => {
  // The front page adds up the whole broker, so each case has its own.
  const newStage = useStages();

  it('has the figures of what its clients did', async () => {
    const stage = newStage();
    await one.setUp(stage);
    await stage.sample();
    await one.act(stage);
    // Some protocols do not answer an acknowledgement.
    await expect
      .poll(async () => byKind(await listed(stage), countsOf), PATIENTLY)
      .toEqual(expectedOf(one, countsOf));
    const point = await stage.sample();

    const all = (figures: Figures): Figures => figures;
    expect.soft(byKind(await listed(stage), all), 'the lists').toEqual(expectedOf(one, all));
    await checkPagesAndMap(stage, one);
    expect
      .soft(point, "the front page's charts")
      .toMatchObject({ ...sumsOf(one, [...COUNTS, ...RATES]), logRate: 0, liveRate: 0, ...one.front });
    const { messages } = await stage.api.call<Json<'Overview'>>('GET', 'overview');
    expect.soft(messages, 'the front page').toMatchObject({ ...sumsOf(one, COUNTS), blocked: 0 });
    const unlisted = async (): Promise<number> =>
      (await openConnections(stage)) -
      (await stage.api.call<Json<'ConnectionList'>>('GET', 'connections')).total;
    await expect.poll(unlisted, PATIENTLY).toBe(0);
  });
});
