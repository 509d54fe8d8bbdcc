/* The settings of Kafka's groups that the model does not have. */
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { configureGroup, deleteGroup, kafkaWire, ShareConsumer } from '../clients/kafka-share.ts';
import { MINUTE_MS } from '../script.ts';
import { bodies, check, fields, messages, refuses, setting, type Conversation, type Talk } from './talk.ts';

const HEARTBEAT_MS = 20;
const LOCKS_MAX = 100;

async function configure(t: Talk, groupId: string, configs: object): Promise<void> {
  await configureGroup(t.world, groupId, t.note('kafka-group', { configs }).configs);
}

/** Returns a function that connects a new member. */
async function shareGroup(t: Talk, configs: object): Promise<() => Promise<ShareConsumer>> {
  const defaults = { 'share.auto.offset.reset': 'earliest', 'share.record.lock.duration.ms': 15 * MINUTE_MS };
  await configure(t, t.name, { ...defaults, 'share.session.timeout.ms': 10 * MINUTE_MS, ...configs });
  t.atEnd(() => deleteGroup(t.world, t.name));
  return async () => new ShareConsumer((await t.world.connect(kafkaWire)).wire, t.name).join(t.world, t.name);
}

async function renewals(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  await client.send(await t.create(client), messages('renewed plain'));
  const join = await shareGroup(t, {});
  const holder = await join();
  const other = await join();
  const renewed = (await holder.take(t.world, 2, false)).slice(0, 1);
  await t.advance(10);
  await holder.acknowledge(renewed, () => 'renew');
  await t.advance(10);
  check('After the first lock duration', bodies(await other.take(t.world, 1, false)), ['plain']);
  await configure(t, t.name, { 'share.renew.acknowledge.enable': false });
  await refuses(
    'A renewal',
    holder.acknowledge(renewed, () => 'renew'),
    /INVALID_RECORD_STATE/,
  );
  await t.advance(10);
  check('After the renewed lock', bodies(await other.take(t.world, 1, false)), ['renewed']);
}

/** The limit counts from the first unfinished record, so that one holds back all beyond it. */
async function recordLocks(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  await client.send(await t.create(client), messages('early '.repeat(LOCKS_MAX)));
  await client.send(t.name, messages('late'));
  const member = await (await shareGroup(t, { 'share.partition.max.record.locks': LOCKS_MAX }))();
  const [first, ...rest] = await member.take(t.world, LOCKS_MAX, false);
  check('The records of a full window', rest.length + 1, LOCKS_MAX);
  await member.acknowledge(rest, () => 'accept');
  check('While the first record is held', await member.take(t.world, 0, false), []);
  await member.acknowledge([first!], () => 'accept');
  check('When it is finished', bodies(await member.take(t.world, 1, false)), ['late']);
}

/** A member of each kind of group goes silent, and is removed long before the default of 45 seconds, so that others get its partitions. */
export async function silentMembers(t: Talk): Promise<void> {
  const { wire } = await t.world.connect(kafkaWire);
  const subscribedTopicNames = [await t.create(await t.world.connect(kafka))];
  const member = { memberId: 'silent', subscribedTopicNames };
  const consumer = {
    ...member,
    groupId: `${t.name}-consumer`,
    rebalanceTimeoutMs: MINUTE_MS,
    topicPartitions: [],
  };
  const answers = [
    await wire.call('ConsumerGroupHeartbeat', 1, consumer),
    await wire.call('ShareGroupHeartbeat', 1, { ...member, groupId: `${t.name}-share` }),
  ];
  check(
    'The intervals',
    answers.map((one) => one.heartbeatIntervalMs),
    [HEARTBEAT_MS, HEARTBEAT_MS],
  );
  for (const type of ['consumer', 'share']) {
    const path = `/resources/kafka-group/${t.name}-${type}`;
    const isEmpty = async () =>
      (await t.world.broker.api<{ members: unknown[] }>('GET', path)).members.length === 0;
    await t.world.until(`the end of the ${type} group's member`, isEmpty);
    t.atEnd(() => deleteGroup(t.world, `${t.name}-${type}`));
  }
}

async function sessionTimeouts(t: Talk): Promise<void> {
  for (const type of ['consumer', 'share'])
    await configure(t, `${t.name}-${type}`, {
      [`${type}.heartbeat.interval.ms`]: HEARTBEAT_MS,
      [`${type}.session.timeout.ms`]: 5 * HEARTBEAT_MS,
    });
  await silentMembers(t);
}

const configs = (names: string): string[] => fields('kafka-group configs.', names);

export const SHARE_GROUPS: readonly Conversation[] = [
  setting(renewals, configs('share.renew.acknowledge.enable')),
  setting(recordLocks, configs('share.partition.max.record.locks')),
  setting(
    sessionTimeouts,
    configs('consumer.heartbeat.interval.ms consumer.session.timeout.ms share.heartbeat.interval.ms'),
  ),
];
