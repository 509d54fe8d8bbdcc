/* Crosses every way to store a message with every reason to refuse it. The product's table says which checks apply to each way. */
import { describe, expect, it } from 'vitest';
import { BrokerError } from '../../../../src/core/errors.ts';
import { amended, AMENDMENTS, FORMS, type Check } from '../../../../src/core/queue/enqueue/forms.ts';
import { REFUSALS, type Outcome, type Refusal } from './refusals.ts';
import { BODY, LAYOUTS, OVERFLOW, Scene, SOURCE, SOURCE_PARTITION, TARGET, type Layout } from './scene.ts';
import { ALL_WAYS, WAYS, type NamedWay } from './ways.ts';
import { thinned } from '../../../support/harness/switches.ts';

/** Longer than the pauses between the retries of an outbox, a dead letter or a failed write. */
const SETTLING_MS = 2500;

interface Copies {
  readonly source: number;
  readonly target: number;
  readonly overflow: number;
}

/** `drops` is left out where a refusal is counted although the message is kept. */
interface Seen extends Copies {
  readonly answer: 'ok' | 'error' | 'none';
  readonly drops?: number;
}

function expectedOf(way: NamedWay, outcome: Outcome): Seen {
  const gone = { source: 0, target: 0, overflow: 0, answer: 'ok', drops: 0 } as const;
  const refused = {
    source: way.inSource === undefined ? 0 : 1,
    target: 0,
    overflow: 0,
    answer: way.isUnattended ? 'ok' : 'error',
  } as const;
  const isDropped = way.dropsBecause !== undefined;
  const outcomes: Record<Outcome, Seen> = {
    stored: { ...gone, target: 1 },
    displaces: { ...gone, target: 1, drops: 1 },
    refused,
    declined: isDropped ? { ...gone, drops: 1 } : refused,
    'passed on': { ...(isDropped ? gone : refused), overflow: 1 },
    diverted: { ...gone, overflow: 1 },
    dropped: { ...gone, drops: 1 },
  };
  return outcomes[outcome];
}

async function copiesIn(scene: Scene, way: NamedWay): Promise<Copies> {
  return {
    source: (await way.inSource?.(scene)) ?? 0,
    target: await scene.count(TARGET),
    overflow: await scene.count(OVERFLOW),
  };
}

const sumOf = ({ source, target, overflow }: Copies): number => source + target + overflow;

async function run(way: NamedWay, layout: Layout, refusal: Omit<Refusal, 'expected'>, expected: Seen) {
  const scene = new Scene(layout);
  const content = { body: BODY };
  const admitting = way.formName === 'intake' ? scene.targetPartition : SOURCE_PARTITION;
  for (const name of refusal.metered ?? []) scene.metered.add(name);
  Object.assign(scene.limits, refusal.limits);
  await scene.open(refusal.target ?? {});
  const { partitions } = scene;
  if (way.isThroughTopic) await scene.addTopic();
  await way.stock?.(scene, content);
  if (refusal.laterLimits !== undefined) {
    Object.assign(scene.limits, refusal.laterLimits);
    await partitions.restart(admitting);
  }
  await refusal.prepare?.(scene);
  const store = await way.begin(scene, content);
  await refusal.impose?.(scene, admitting);
  const dropsBefore = scene.drops;
  let answer: Seen['answer'] = 'none';
  store().then(
    () => (answer = 'ok'),
    (caught: unknown) =>
      (answer = caught instanceof BrokerError && caught.kind !== 'internal' ? 'error' : 'none'),
  );
  await refusal.meanwhile?.(scene);
  await partitions.pass(SETTLING_MS);
  const copies = await copiesIn(scene, way);
  const seen = { ...copies, answer, ...('drops' in expected && { drops: scene.drops - dropsBefore }) };
  expect.soft(seen, layout).toEqual(expected);
  // The journals must agree. A restart ends the refusal, so a message that has waited may go on.
  if (refusal.target?.durable !== false && expected.source === 0) {
    for (const partition of new Set([SOURCE_PARTITION, scene.targetPartition]))
      await partitions.restart(partition);
    expect.soft(await copiesIn(scene, way), `${layout}, after a restart`).toEqual(copies);
  } else if (refusal.target?.durable !== false && way.dropsBecause === undefined) {
    await partitions.restart(SOURCE_PARTITION);
    await partitions.pass();
    expect.soft(sumOf(await copiesIn(scene, way)), `${layout}, after a restart`).toBe(sumOf(copies));
  }
  await scene.close();
}

const CASES = Object.entries(REFUSALS).flatMap(([check, refusals]) =>
  Object.entries<Refusal>(refusals).map(([name, refusal]) => ({ check: check as Check, name, refusal })),
);

it('has a sample for every form, amendment and check', () => {
  expect(new Set(ALL_WAYS.map(({ formName }) => formName))).toEqual(new Set(Object.keys(FORMS)));
  expect(new Set(ALL_WAYS.flatMap(({ amendments = [] }) => amendments))).toEqual(
    new Set(Object.keys(AMENDMENTS)),
  );
  expect(new Set(CASES.map(({ check }) => check))).toEqual(new Set(Object.keys(FORMS.send)));
});

it('keeps the source of a whole batch if a quota refuses one of its messages', async () => {
  const scene = new Scene('one node');
  scene.metered.add(TARGET);
  await scene.open({});
  await WAYS.settlement['a settlement that moves']!.stock!(scene, { body: BODY });
  scene.quota.usedBytes = scene.quota.bytesMax;
  const copies = [OVERFLOW, TARGET].map((channel) => ({ channel, body: BODY }));
  const acks = await scene.partitions.take(SOURCE);
  await expect(
    scene.broker.send(copies, { form: 'move', allOrNothing: false, onlyAsLeader: false, acks }),
  ).rejects.toMatchObject({ errorCode: 'storage-quota' });
  expect([await scene.count(SOURCE), await scene.count(OVERFLOW)]).toEqual([1, 0]);
  await scene.close();
});

describe.each(ALL_WAYS)('$name', (way) => {
  const own = (way.amendments ?? []).reduce(amended, FORMS[way.formName]);
  const skipsRoom = way.isThroughTopic && own.subscriberRoom === 'skip';
  const form = skipsRoom ? { ...own, room: 'skip', remoteRoom: 'skip' } : own;
  const layouts = way.layouts ?? LAYOUTS;

  it('is stored if nothing refuses it', async () => {
    for (const layout of layouts) await run(way, layout, {}, expectedOf(way, 'stored'));
  });

  for (const { check, name, refusal } of thinned(CASES, 4, ALL_WAYS.indexOf(way))) {
    const concerned = layouts.filter((layout) => refusal.concerns?.(way, layout) !== false);
    if (concerned.length === 0) continue;
    it(`meets ${name} (${check}: ${form[check]})`, async () => {
      const given = refusal.expected[form[check]];
      if (given === undefined) throw new Error(`The sample does not say what '${form[check]}' does`);
      const expected = expectedOf(way, typeof given === 'string' ? given : given(way));
      for (const layout of concerned) await run(way, layout, refusal, expected);
    });
  }
});
