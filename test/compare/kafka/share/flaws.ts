/* Requests that a broker must refuse. None of them may change a record's state. */
import { codeName } from '../client.ts';
import { partitionOf, topicOf } from '../context.ts';
import type { GroupParts } from './consumer.ts';
import type { HeartbeatFields, Member, ShareMembers } from './members.ts';
import { CLOSING_EPOCH, type FetchFields, type ShareSession } from './sessions.ts';

const UNKNOWN_ID = 'AgICAgICAgICAgICAgICAg';

interface Scene {
  readonly group: GroupParts;
  readonly members: ShareMembers;
  readonly member: Member;
  readonly session: ShareSession;
  readonly at: string;
}

type Range = readonly [first: number, last: number, ...types: number[]];

/** The ranges count from the first record that the member holds. */
function acking({ group, member, at }: Scene, ...ranges: Range[]) {
  const base = group.books.heldBy(member.consumer.name).find((one) => one.at === at)?.offset ?? 0;
  const acknowledgementBatches = ranges.map(([first, last, ...acknowledgeTypes]) => ({
    firstOffset: base + first,
    lastOffset: base + last,
    acknowledgeTypes,
  }));
  const topicId = group.context.topics.get(topicOf(at))!.id;
  return { topics: [{ topicId, partitions: [{ partitionIndex: partitionOf(at), acknowledgementBatches }] }] };
}

function elsewhere(scene: Scene, topic: { topicId?: string }, partitionIndex: number): FetchFields {
  const own = acking(scene, [0, 0, 1]).topics[0]!;
  return { topics: [{ ...own, ...topic, partitions: [{ ...own.partitions[0]!, partitionIndex }] }] };
}

/** Each is sent as ShareFetch and as ShareAcknowledge. */
const IN_SESSION: Readonly<Record<string, (scene: Scene) => FetchFields>> = {
  'later epoch': (scene) => ({ ...acking(scene, [0, 0, 1]), shareSessionEpoch: scene.session.epoch + 1 }),
  'negative epoch': () => ({ shareSessionEpoch: -2 }),
  'opens with acknowledgements': (scene) => ({ ...acking(scene, [0, 0, 1]), shareSessionEpoch: 0 }),
  'no session': () => ({ memberId: UNKNOWN_ID, shareSessionEpoch: 1 }),
  'closes no session': () => ({ memberId: UNKNOWN_ID, shareSessionEpoch: CLOSING_EPOCH }),
  'no member id': () => ({ memberId: '', shareSessionEpoch: 1 }),
  'no group id': () => ({ groupId: null, shareSessionEpoch: 1 }),
  'reversed range': (scene) => acking(scene, [1, 0, 1]),
  'unordered ranges': (scene) => acking(scene, [1, 1, 1], [0, 0, 1]),
  'no type': (scene) => acking(scene, [0, 0]),
  'too few types': (scene) => acking(scene, [0, 2, 1, 1]),
  'unknown type': (scene) => acking(scene, [0, 0, 5]),
  'renews without the flag': (scene) => acking(scene, [0, 0, 4]),
  'unknown topic': (scene) => elsewhere(scene, { topicId: UNKNOWN_ID }, 0),
  'unknown partition': (scene) => elsewhere(scene, {}, 9),
};

const HEARTBEATS: Readonly<Record<string, (scene: Scene) => HeartbeatFields>> = {
  'later epoch': ({ member }) => ({ memberEpoch: member.epoch + 100 }),
  'negative epoch': () => ({ memberEpoch: -2 }),
  'unknown member': () => ({ memberId: UNKNOWN_ID }),
  'unknown member leaves': () => ({ memberId: UNKNOWN_ID, memberEpoch: -1 }),
  'no member id': () => ({ memberId: '' }),
  'no topics': () => ({ memberId: UNKNOWN_ID, memberEpoch: 0 }),
  'empty rack': () => ({ rackId: '' }),
};

/** The error codes anywhere in a response, other than 0. */
function errorsIn(value: unknown, path = ''): string[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([field, one]) =>
    typeof one === 'number' && one !== 0 && /errorCode$/i.test(field)
      ? `${path}${field} ${codeName(one)}`
      : errorsIn(one, Array.isArray(value) ? path : `${field}.`),
  );
}

/** A second request shows whether the first has used up its epoch. The session then starts again with its own partitions. */
async function inSession({ session }: Scene, name: 'ShareFetch' | 'ShareAcknowledge', fields: FetchFields) {
  const answer = await session.send(name, fields);
  const next = await session.send('ShareAcknowledge', {});
  session.epoch = 0;
  await session.fetch(session.partitions, [], {});
  return { answer, next };
}

async function asConsumerGroup({ group: { context, name }, at }: Scene) {
  const groupId = context.full(name);
  const to = [context.admin, name] as const;
  const topics = context.byTopic([at], (partitionIndex) => ({ partitionIndex }));
  return [
    await context.coordinate(to, 'ConsumerGroupHeartbeat', 1, {
      groupId,
      memberId: UNKNOWN_ID,
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames: [topics[0]!.name],
      topicPartitions: [],
    }),
    await context.coordinate(to, 'JoinGroup', 9, {
      groupId,
      sessionTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range' }],
    }),
    await context.coordinate(to, 'ConsumerGroupDescribe', 1, { groupIds: [groupId] }),
    await context.coordinate(to, 'DescribeGroups', 6, { groups: [groupId] }),
    await context.coordinate(to, 'OffsetCommit', 9, { groupId, topics }),
    await context.coordinate(to, 'OffsetFetch', 9, { groups: [{ groupId, topics: null }] }),
    await context.coordinate(to, 'OffsetDelete', 0, { groupId, topics }),
  ];
}

const SENDERS = new Map<string, (scene: Scene) => Promise<unknown>>([
  ['as a consumer group', asConsumerGroup],
  [
    'ShareFetch: renews and fetches',
    (scene) =>
      inSession(scene, 'ShareFetch', { ...acking(scene, [0, 0, 4]), isRenewAck: true, maxRecords: 1 }),
  ],
]);
for (const [flaw, fieldsOf] of Object.entries(IN_SESSION))
  for (const name of ['ShareFetch', 'ShareAcknowledge'] as const)
    SENDERS.set(`${name}: ${flaw}`, (scene) => inSession(scene, name, fieldsOf(scene)));
for (const [flaw, fieldsOf] of Object.entries(HEARTBEATS))
  SENDERS.set(`ShareGroupHeartbeat: ${flaw}`, (scene) =>
    scene.members.heartbeat(scene.member, fieldsOf(scene)),
  );

export const FLAWS = [...SENDERS.keys()];

export async function sendFlawed(flaw: string, scene: Scene): Promise<void> {
  const answers = [await SENDERS.get(flaw)!(scene)].flat();
  scene.group.context.note(flaw, ...answers.map((answer) => errorsIn(answer).join(', ') || 'ok'));
}
