import { TOPICS, type Sketch, type SketchedGroup } from './sketch.ts';
import { isClassic, isStatic, type Claim, type Step } from './steps.ts';

export function groupSteps(sketch: Sketch): Step[] {
  const entry = sketch.pick(sketch.groups);
  const { name: group, members } = entry;
  const other = entry.protocol === 'classic' ? 'consumer' : 'classic';
  if (members.size === 0 && sketch.random.chance(0.2)) entry.protocol = other;
  const anyone = (sketch.maybe(0.02, other) ?? entry.protocol) + sketch.pick(['1', '2', '3s', '4s']);
  const member = members.size === 0 || sketch.random.chance(0.05) ? anyone : sketch.pick([...members.keys()]);
  const claim = sketch.maybe<Claim>(0.25, 'stale', 'previous', 'ahead', 'replaced');
  const asMember = members.size === 0 ? {} : sketch.maybe(0.9, { member, claim });
  // With offsets in an open transaction, a deletion meets a listed difference, which ends the script.
  const deleting = sketch.open.size > 0 ? 0.25 : 1.5;
  const settle: Step = { do: 'settle', group };
  const settles = members.size > 0 && sketch.random.chance(0.4);
  const isBusy = Number(members.size > 0);
  const inTransaction = (make: (producer?: string) => Step): Step | Step[] => {
    const producer = sketch.maybe(0.4, sketch.anyTransactional());
    return producer === undefined ? make() : sketch.withRestart(producer, make(producer));
  };
  const leave = (): Step => {
    const how = isStatic(member) ? sketch.maybe(0.7, 'removed', 'for-restart', 'for-restart') : undefined;
    if (how !== 'for-restart' || isClassic(member)) members.delete(member);
    return { do: 'leave', group, member, how };
  };
  const commit = {
    group,
    ...asMember,
    at: sketch.somePartitions(),
    offset: sketch.random.below(8),
    metadata: sketch.maybe(0.3, 'note', ''),
  };
  return sketch.choose([
    [members.size < 3 ? 7 : 2, () => [join(sketch, entry, anyone), ...(settles ? [settle] : [])]],
    [2 * isBusy, () => join(sketch, entry, member)],
    [isClassic(member) ? 2 * isBusy : 0, () => ({ do: 'sync', group, member })],
    [3 * isBusy, () => ({ do: 'heartbeat', group, member, claim })],
    [Math.min(members.size, 3), leave],
    [1.5 * isBusy, () => settle],
    [
      3 * isBusy,
      () =>
        inTransaction((producer) => ({
          do: 'consume',
          group,
          isCommitted: sketch.maybe(0.6, true),
          producer,
        })),
    ],
    [4, () => inTransaction((producer) => ({ do: 'commit', ...commit, producer }))],
    [
      2,
      () => ({
        do: 'fetchOffsets',
        group,
        ...sketch.maybe(0.4, asMember),
        at: sketch.maybe(0.6, commit.at),
        isStable: sketch.maybe(0.5, true),
      }),
    ],
    [deleting, () => ({ do: 'deleteOffsets', group, at: commit.at })],
    [deleting * (1 - 0.7 * isBusy), () => ({ do: 'deleteGroup', group })],
    [1, () => ({ do: 'describeGroup', group })],
  ]);
}

function join(sketch: Sketch, { name: group, protocol, members }: SketchedGroup, member: string): Step {
  const topics = sketch.maybe(0.6, members.get(member)) ?? sketch.pick([['a'], ['a'], TOPICS, TOPICS, ['b']]);
  const isRestart = isStatic(member) && members.has(member) ? sketch.maybe(0.5, true) : undefined;
  if (member.startsWith(protocol)) members.set(member, topics);
  if (!isClassic(member)) return { do: 'join', group, member, topics, isRestart };
  return {
    do: 'join',
    group,
    member,
    topics,
    isRestart,
    protocols: sketch.maybe(0.25, ['sticky', 'range'], ['sticky', 'range'], ['sticky']),
    version: sketch.maybe(0.3, isStatic(member) ? 5 : 3, 5),
    pauses: sketch.maybe(0.1, true),
  };
}
