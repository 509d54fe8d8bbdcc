// Every field that crosses nodes, against the codecs of the previous release's own build.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { builtRelease, RELEASE } from '../../../scripts/build-release.ts';
import type { Partition } from '../../../src/cluster/partitions/partition.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { LEASE_END_CAUSES, type LeaseEnd } from '../../../src/core/lease-ends.ts';
import { PREVIOUS_RELEASE } from '../../../src/core/ports/releases.ts';
import { FIELD_CASES } from '../../support/cluster/crossing/cases.ts';
import { callLeader, loadBuild, THIS_BUILD, type Build } from '../../support/cluster/crossing/link.ts';
import { SEND_FORMS } from '../../support/cluster/crossing/send-forms.ts';
import { CALL, MESSAGE } from '../../support/cluster/crossing/values.ts';

const folder = builtRelease(RELEASE);
/** The options of a send have other names there, so `SEND_FORMS` covers them. */
const released = FIELD_CASES.filter(
  ({ field, title }) => field.is === 'sent' && field.since === PREVIOUS_RELEASE && !title.startsWith('SEND_'),
);
const newer = FIELD_CASES.filter(({ field }) => field.is === 'sent' && field.since !== PREVIOUS_RELEASE);

/** These calls of the previous release carry flags beside the cause of a lease's end. It does not need them, so this version sends none. */
const FLAG = Buffer.from('uncounted').toString('hex');
const hasFlags = (bytes: readonly string[]): boolean => bytes.some((one) => one.includes(FLAG));

const ENDS = LEASE_END_CAUSES.flatMap((cause) =>
  (['every-return', 'only-failures'] as const).map((counting): LeaseEnd => ({ cause, counting })),
);
const channel = 'q' as ChannelName;
const token = { channel, sequence: 1, attempt: 1 };

/** Each call that ends a lease: the leader's method, its request and its answer. */
function callsWith(end: LeaseEnd): [string, object, (p: Partition, request: never) => unknown, unknown][] {
  const settle = { tokens: [token], settlement: { ...end, kind: 'nack', to: 'tail' } };
  const window = { channel, window: 'w', holder: 'ann' };
  const releases = [
    { fetches: [], rest: { upTo: 7, end } },
    { fetches: [{ fetch: 7, end }], rest: undefined },
  ];
  return [
    ['settle', settle, (p, one) => p.settle(one), { refused: [] }],
    [
      'commit',
      { settlements: [{ ...end, token, outcome: 'nack' }] },
      (p, one) => p.commit(one),
      { sent: [] },
    ],
    ['reclaim', { node: 'a', held: [], settled: [settle], locks: [] }, (p, one) => p.reclaim(one), undefined],
    ...releases.map((settlements): ReturnType<typeof callsWith>[number] => [
      'settle',
      { ...window, settlements },
      (p, one) => p.batches.settle(one),
      undefined,
    ]),
  ];
}

describe.skipIf(folder === undefined)('beside the previous release', () => {
  let release: Build;
  beforeAll(async () => {
    release = await loadBuild(join(folder!, 'dist'));
  });

  it.each(released)('$title has the same bytes, and arrives in both directions', async (one) => {
    const { bytes } = await one.cross(release, release);
    const own = hasFlags(bytes) ? (await one.cross(THIS_BUILD, THIS_BUILD)).bytes : bytes;
    expect(await one.cross(THIS_BUILD, THIS_BUILD)).toEqual({ got: one.value, bytes: own });
    expect(await one.cross(THIS_BUILD, release)).toEqual({ got: one.value, bytes: own });
    expect(await one.cross(release, THIS_BUILD)).toEqual({ got: one.value, bytes });
  });

  it.each(ENDS)(
    'the end of a lease by $cause, counting $counting, arrives in both directions',
    async (end) => {
      for (const [method, request, call, answer] of callsWith(end))
        for (const [caller, leader] of [
          [THIS_BUILD, release],
          [release, THIS_BUILD],
        ] as const) {
          const crossing = { caller, leader, bytes: [] };
          const { args } = await callLeader(crossing, method, (p) => call(p, request as never), answer);
          expect(args[0]).toMatchObject(request);
        }
    },
  );

  it.each(Object.entries(SEND_FORMS))(
    'a send of the form %s has the same bytes as its options there',
    async (form, given) => {
      const cross = async (caller: Build, leader: Build, options: object) => {
        const crossing = { caller, leader, bytes: [] };
        const numbered = { ...options, call: CALL, early: form === 'checked-send' };
        const { args } = await callLeader(crossing, 'send', (p) => p.send([MESSAGE], numbered as never), []);
        return { bytes: crossing.bytes, got: args[1] };
      };
      const own = await cross(THIS_BUILD, THIS_BUILD, { form, ...given.options });
      expect(await cross(release, THIS_BUILD, given.released)).toEqual(own);
      expect((await cross(THIS_BUILD, release, { form, ...given.options })).bytes).toEqual(own.bytes);
    },
  );

  it('every name that it announces is still announced', () => {
    const namesOf = (build: Build): string[] => String(build.withFeatures({})['features']).split(' ');
    expect(namesOf(THIS_BUILD)).toEqual(expect.arrayContaining(namesOf(release)));
  });

  it.each(newer)(
    "$title is left out if it needs a feature, and otherwise does not fail that release's leader",
    async (one) => {
      const { bytes } = await one.cross(THIS_BUILD, release);
      const without = await one.cross(THIS_BUILD, release, 'without');
      expect(bytes.join() === without.bytes.join()).toBe('feature' in one.field);
    },
  );

  // A plain value carries any field, so its bytes do not show that the release knows it.
  it('the fields that are dated to it are in its types', () => {
    const core = join(folder!, 'src/core');
    const types = readdirSync(core)
      .filter((file) => /(-types|message|lease-ends)\.ts$/.test(file))
      .map((file) => join(core, file))
      .concat(join(folder!, 'src/cluster/partitions/partition.ts'))
      .map((file) => readFileSync(file, 'utf8'))
      .join();
    const unknown = released.filter(({ key }) => !new RegExp(`readonly ${key}\\??:`).test(types));
    expect(unknown.map(({ title }) => title)).toEqual([]);
  });
});
