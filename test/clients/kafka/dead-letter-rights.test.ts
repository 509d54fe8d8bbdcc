/* Whoever chooses a share group's dead-letter topic must not get records that it may not read. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { logInWithPlain } from '../../support/protocol-helpers/kafka-logins.ts';
import { setGroup, ShareMember } from '../../support/kafka/share-member.ts';
import { batchOf, fetchFrom, produce, wireOf } from './kafka-server.ts';
import { folderWith } from '../../support/broker/dev.ts';

const password = 'the-password';
const TOPIC = { 'errors.deadletterqueue.topic.name': 'dlq.ops' };
const COPY = { 'errors.deadletterqueue.copy.record.enable': 'true' };
const REFUSED = 'TOPIC_AUTHORIZATION_FAILED';
const ALLOW = 3;
const DENY = 2;

/** `ops` manages the group `workers`, and may read only the topics `own` and `dlq.ops`. */
async function start(isolateUsers: boolean, declared: object = {}, folder?: string) {
  const own = ['kafka.own', 'kafka.dlq.ops'];
  const users = [
    { name: 'root', password, admin: true },
    { name: 'ops', password, manage: ['kafka.~group.*'], read: own, write: own },
  ];
  const server = await startServer({
    connectors: ['kafka'],
    ...(folder !== undefined && { folder }),
    config: {
      authentication: { enable: true, users },
      authorization: { isolateUsers },
      connectors: {
        kafka: {
          topics: [
            { name: 'own' },
            { name: 'pay' },
            { name: 'dlq.ops', configs: { 'errors.deadletterqueue.group.enable': true } },
          ],
          groups: [{ name: 'workers', configs: { 'share.auto.offset.reset': 'earliest', ...declared } }],
        },
      },
    },
  });
  onTestFinished(() => server.stop(0));
  const logIn = async (name: string) => {
    const wire = await wireOf(server);
    await logInWithPlain(wire, name, password);
    return wire;
  };
  const root = await logIn('root');
  const ops = await logIn('ops');
  const offsets = new Map<string, number>();
  let count = 0;
  /** A member rejects a new record of the topic. Resolves with its dead letter's value. */
  const reject = async (topic: string): Promise<string> => {
    const offset = offsets.get(topic) ?? 0;
    offsets.set(topic, offset + 1);
    await produce(root, topic, batchOf(['secret']));
    const member = await new ShareMember(root, `member-${++count}`).join(topic);
    await member.fetch({ maxWaitMs: 60_000 });
    const { highWatermark } = await fetchFrom(root, 'dlq.ops', 0, { minBytes: 0 });
    expect(await member.ack(offset, offset, 'reject')).toBe('NONE');
    await member.leave();
    const { values } = await fetchFrom(root, 'dlq.ops', highWatermark, { maxWaitMs: 60_000 });
    return values.join().replace(/^\d+:/, '');
  };
  const addAcl = (permissionType: number, host: string) =>
    root.call('CreateAcls', 3, {
      creations: [
        { resourceType: 2, resourceName: 'pay', principal: 'User:ops', host, operation: 3, permissionType },
      ],
    });
  return { server, root, ops, reject, addAcl };
}

describe.each([
  ['isolated users', true, undefined],
  ['a denial', false, '*'],
  ['a denial for a host', false, '127.0.0.0/8'],
] as const)('with %s', (_name, isolateUsers, deniedHost) => {
  async function startGuarded() {
    const broker = await start(isolateUsers);
    if (deniedHost !== undefined) await broker.addAcl(DENY, deniedHost);
    return broker;
  }

  it('needs Read on the topics that the group has, to choose the topic or to turn copies on', async () => {
    const { root, ops, reject } = await startGuarded();
    await setGroup(root, 'workers', TOPIC);
    expect(await reject('pay')).toBe('null');
    expect(await setGroup(ops, 'workers', COPY)).toBe(REFUSED);
    await setGroup(root, 'workers', { 'errors.deadletterqueue.topic.name': null, ...COPY });
    expect(await setGroup(ops, 'workers', TOPIC)).toBe(REFUSED);
    expect(await setGroup(ops, 'workers', { 'share.delivery.count.limit': '3' })).toBe('NONE');
  });

  it('copies nothing from a later topic, until a user who may read it takes over', async () => {
    const { root, ops, reject } = await startGuarded();
    expect(await setGroup(ops, 'workers', TOPIC)).toBe('NONE');
    expect(await setGroup(ops, 'workers', COPY)).toBe('NONE');
    expect([await reject('own'), await reject('pay')]).toEqual(['secret', 'null']);
    await setGroup(root, 'workers', { 'share.delivery.count.limit': '3' });
    expect(await reject('pay')).toBe('null');
    await setGroup(root, 'workers', TOPIC);
    expect(await reject('pay')).toBe('secret');
  });
});

it("does not take over a user's copies at a restart that declares the topic again", async () => {
  const folder = folderWith({});
  const first = await start(true, TOPIC, folder);
  expect(await setGroup(first.ops, 'workers', COPY)).toBe('NONE');
  await first.server.stop(0);
  const { reject } = await start(true, TOPIC, folder);
  expect([await reject('own'), await reject('pay')]).toEqual(['null', 'null']);
});

it('counts a right that an ACL gives', async () => {
  const { ops, reject, addAcl } = await start(true);
  await addAcl(ALLOW, '127.0.0.0/8');
  expect(await setGroup(ops, 'workers', { ...TOPIC, ...COPY })).toBe('NONE');
  expect(await reject('pay')).toBe('secret');
});

it("asks only for Kafka's operations unless users are isolated", async () => {
  const { ops, reject } = await start(false);
  expect(await setGroup(ops, 'workers', { ...TOPIC, ...COPY })).toBe('NONE');
  expect(await reject('pay')).toBe('secret');
});
