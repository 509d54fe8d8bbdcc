import { describe, expect, it } from 'vitest';
import { DRAINED, fill, omit, setUpMigration, takeAll, until, type Edit } from './in-process.ts';

const QUORUM = { 'x-queue-type': 'quorum' };
const LAST_DELIVERY = { ...QUORUM, 'x-delivery-limit': 0 };
const TO_FANOUT = { 'x-dead-letter-exchange': 'amq.fanout' };

const policy = (pattern: string, definition: object, priority = 0) => ({ pattern, definition, priority });

describe('a message on its last delivery', () => {
  it.each([
    ['one that quorum queues ignore', LAST_DELIVERY, { 'max-length': 100, 'queue-mode': 'lazy' }],
    ['an ignored dead-letter exchange', LAST_DELIVERY, { 'dead-letter-exchange': 'x', 'ha-mode': 'all' }],
    ['one that would empty the catch queue', LAST_DELIVERY, { 'max-length': 0, 'queue-mode': 'lazy' }],
    ['a limit, and dead letters that go nowhere', { ...QUORUM, ...TO_FANOUT }, { 'delivery-limit': 0 }],
  ])('survives a kill if the policy is %s', async (_title, given, definition) => {
    const { old, here, manage, start, startDoomed } = await setUpMigration();
    await manage('PUT', 'policies/%2F/all', policy('.*', definition, 5));
    await old.assertQueue('jobs', { arguments: given });
    await fill(old, 'jobs', 'abc');
    expect(await startDoomed().ended).toContain('Polymq is gone');
    expect(await start().ended).toContain(DRAINED);
    expect(await takeAll(here, 'jobs')).toBe('abc');
    expect(await manage('GET', 'definitions')).not.toContain('polymq-migrate');
  });

  it('gets its safeguard back when a stronger policy replaces it between two batches', async () => {
    const { old, here, manage, start } = await setUpMigration();
    await old.assertQueue('jobs', { arguments: LAST_DELIVERY });
    await fill(old, 'jobs', 'abc');
    let batches = 0;
    await start({
      async around(step, call) {
        if (step === 'store' && ++batches === 1)
          await manage('PUT', 'policies/%2F/late', policy('^jobs$', { overflow: 'drop-head' }, 50));
        if (batches > 1) throw new Error('Polymq is gone');
        return call();
      },
    }).ended;
    expect(await start().ended).toContain(DRAINED);
    expect(await takeAll(here, 'jobs')).toBe('abc');
  });

  it.each([
    ['is unbound', 'DELETE', 'bindings/%2F/e/inner/q/dead/~', undefined],
    ['is cut off earlier', 'DELETE', 'bindings/%2F/e/amq.fanout/e/inner/~', undefined],
    ['gets a limit', 'PUT', 'policies/%2F/full', policy('^dead$', { 'max-length': 0 })],
    ['is replaced', 'PUT', 'policies/%2F/dlx', policy('^jobs$', { 'dead-letter-exchange': 'amq.topic' })],
  ])('stays in RabbitMQ if its dead-letter queue %s between two batches', async (_title, ...change) => {
    const { old, manage, start } = await setUpMigration();
    await manage('PUT', 'policies/%2F/dlx', policy('^jobs$', { 'dead-letter-exchange': 'amq.fanout' }));
    await old.assertQueue('jobs', { arguments: LAST_DELIVERY });
    await old.assertQueue('dead');
    await old.assertExchange('inner', 'fanout');
    await old.bindExchange('inner', 'amq.fanout', '');
    await old.bindQueue('dead', 'inner', '');
    await fill(old, 'jobs', 'abc');
    let batches = 0;
    const output = await start({
      async around(step, call) {
        if (step === 'store' && ++batches === 1) await manage(...change);
        if (batches > 1) throw new Error('Polymq is gone');
        return call();
      },
    }).ended;
    expect(await takeAll(old, 'jobs')).toBe('bc');
    expect(output).toContain('--accept last-delivery:jobs');
  });

  it.each([
    ['does not apply the policy', { ignoresPolicies: true }],
    [
      'does not show which policy applies',
      { edit: ((one) => omit(one, 'effective_policy_definition')) satisfies Edit },
    ],
  ])('stays in a RabbitMQ that %s, until that is accepted', async (_title, behaviour) => {
    const { old, here, rabbit, start } = await setUpMigration();
    Object.assign(rabbit, behaviour);
    await old.assertQueue('jobs', { arguments: LAST_DELIVERY });
    await fill(old, 'jobs', 'abc');
    expect(await start().ended).toMatch(/jobs 0 3 0\n[^]*does not show.*--accept last-delivery:jobs/);
    expect(await start({ accept: ['last-delivery:*'] }).ended).toContain(DRAINED);
    expect(await takeAll(here, 'jobs')).toBe('abc');
  });

  it('stays in RabbitMQ if no policy can protect it', async () => {
    const { old, manage, start } = await setUpMigration();
    await manage('PUT', 'operator-policies/%2F/ttl', policy('^polymq', { 'message-ttl': 60_000 }));
    await manage('PUT', 'operator-policies/%2F/limit', policy('^capped', { 'delivery-limit': 0 }));
    const to = (key: string) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': key });
    const queues = {
      uncaught: LAST_DELIVERY,
      unrouted: { ...LAST_DELIVERY, ...TO_FANOUT },
      capped: { ...QUORUM, ...TO_FANOUT },
      circling: { ...LAST_DELIVERY, ...to('retry') },
      retry: { 'x-message-ttl': 3_600_000, ...to('circling') },
      kept: { ...LAST_DELIVERY, ...to('dead') },
      dead: {},
      crowded: { ...LAST_DELIVERY, ...to('full') },
      full: { 'x-max-length': 1, 'x-overflow': 'reject-publish' },
      fading: { ...LAST_DELIVERY, ...to('brief') },
      brief: { 'x-message-ttl': 3_600_000 },
    };
    for (const [queue, given] of Object.entries(queues)) {
      await old.assertQueue(queue, { arguments: given });
      await fill(old, queue, 'a');
    }
    const [plan, rest] = (await start().ended).split('Copied the definitions.');
    const risks = (text = '') => [...new Set(text.match(/(?<=--accept last-delivery:)\w+/g))].sort();
    expect(risks(plan)).toEqual(['capped', 'circling', 'crowded', 'fading', 'unrouted']);
    expect(risks(rest)).toEqual(['capped', 'circling', 'crowded', 'fading', 'uncaught', 'unrouted']);
    for (const queue of risks(rest)) expect(rest).toContain(`${queue} 0 1 0`);
    expect(rest).toContain('kept 1 0 1');
  });

  it('is not forgotten in its catch queue when its own queue is deleted', async () => {
    const { old, start, startDoomed } = await setUpMigration();
    await old.assertQueue('jobs', { arguments: LAST_DELIVERY });
    await fill(old, 'jobs', 'a');
    await startDoomed().ended;
    await until(async () => (await old.checkQueue('jobs')).consumerCount === 0);
    await old.deleteQueue('jobs');
    expect(await start().ended).toContain('has caught 1 messages of a queue that RabbitMQ no longer lists');
  });
});

it('lets no policy drop the messages that Polymq has already', async () => {
  const { old, here, manage, start } = await setUpMigration();
  for (const side of [old, here]) await side.assertQueue('bills');
  await fill(here, 'bills', 'abc');
  await manage('PUT', 'policies/%2F/m', policy('.*', { 'max-length': 1 }));
  expect(await start().ended).toMatch(/Already in Polymq.*\n.*'bills'[^]*policy 'm'[^]*Nothing was changed/);
  await manage('PUT', 'policies/%2F/z', policy('.*', { 'queue-version': 2 }, 1));
  expect(await start().ended).toContain(DRAINED);
  expect(await takeAll(here, 'bills')).toBe('abc');
});

describe('a durable queue that only Polymq has', () => {
  it('gets what RabbitMQ has confirmed for it, although the command has failed or the queue was full', async () => {
    const { old, here, manage, start, startDoomed } = await setUpMigration();
    await manage('PUT', 'policies/%2F/all', policy('^(?!new$)', { 'max-length': 1 }));
    await here.assertQueue('new', { maxLength: 2 });
    await here.bindQueue('new', 'amq.fanout', '');
    const command = startDoomed({ follow: true });
    await command.prints(/Forwarding to queue 'new'/);
    for (const body of 'abc') old.publish('amq.fanout', '', Buffer.from(body), { mandatory: true });
    await old.waitForConfirms();
    command.interrupt();
    expect(await command.ended).not.toContain(DRAINED);
    expect(await start().ended).toMatch(/1 copies for queue 'new' wait in RabbitMQ.*it is full/);
    expect(await takeAll(here, 'new')).toBe('ab');
    expect(await start().ended).toContain(DRAINED);
    expect(await takeAll(here, 'new')).toBe('c');
    expect(await manage('GET', 'definitions')).not.toContain('polymq-migrate');
  });

  /** Leaves the messages `abc` in the proxy queue. */
  async function interrupt({ old, here, startDoomed }: Awaited<ReturnType<typeof setUpMigration>>) {
    await here.assertQueue('new');
    await here.bindQueue('new', 'amq.fanout', '');
    const command = startDoomed({ follow: true });
    await command.prints(/Forwarding to queue 'new'/);
    for (const body of 'abc') old.publish('amq.fanout', '', Buffer.from(body));
    await old.waitForConfirms();
    command.interrupt();
    await command.ended;
  }

  it('is protected from a policy that RabbitMQ does not show', async () => {
    const setup = await setUpMigration();
    setup.rabbit.edit = (one) => omit(one, 'effective_policy_definition');
    await setup.manage('PUT', 'policies/%2F/all', policy('^polymq', { 'max-length': 1 }));
    await interrupt(setup);
    expect(await setup.start({ accept: ['proxy:new'] }).ended).toContain(DRAINED);
    expect(await takeAll(setup.here, 'new')).toBe('abc');
  });

  it('fails the command if an operator policy may have dropped its messages', async () => {
    const setup = await setUpMigration();
    await setup.manage('PUT', 'operator-policies/%2F/all', policy('^polymq', { 'message-ttl': 3_600_000 }));
    await interrupt(setup);
    const output = await setup.start().ended;
    expect(output).toMatch(/message-ttl of an operator policy.*--accept proxy:new/);
    expect(output).not.toContain(DRAINED);
  });

  it('has its repeats counted if RabbitMQ has got such a queue between two runs', async () => {
    const setup = await setUpMigration();
    await interrupt(setup);
    await setup.old.assertQueue('new');
    const output = await setup.start().ended;
    expect(output).toContain("RabbitMQ now has queue 'new' too");
    expect(Number(/may have been repeated: (\d+)/.exec(output)?.[1])).toBeGreaterThanOrEqual(3);
  });
});

describe('what cannot be read', () => {
  const ofQueues =
    (edit: Edit): Edit =>
    (one, path) =>
      path.startsWith('queues?') ? edit(one, path) : one;

  it.each([
    ['off', { disable_stats: true }, true],
    ['without rates', { rates_mode: 'none' }, true],
    ['late', {}, false],
  ])('keeps a polled queue in RabbitMQ while the statistics are %s', async (_title, overview, isInPlan) => {
    const { old, here, rabbit, start } = await setUpMigration();
    rabbit.edit = (one, path) => (path === 'overview' ? { ...one, ...overview } : omit(one, 'message_stats'));
    await old.assertQueue('jobs');
    await old.get('jobs');
    const command = start({ follow: true });
    await command.prints(/Following/);
    await fill(old, 'jobs', 'a');
    await command.prints(/jobs 0 0 (forwarding|waiting: RabbitMQ's statistics)/);
    expect(command.output).not.toContain('forwarding');
    expect(await takeAll(old, 'jobs')).toBe('a');
    expect(command.output.includes('cannot tell whether a client polls')).toBe(isInPlan);
    command.interrupt();
    expect(await command.ended).toContain(DRAINED);
    expect(await takeAll(here, 'jobs')).toBe('');
  });

  it.each([
    ['the statistics show its own poll', undefined],
    ['their absence is accepted', ['polling']],
  ])('forwards when %s', async (_title, accept) => {
    const { old, here, rabbit, start } = await setUpMigration();
    if (accept) rabbit.edit = (one) => omit(one, 'message_stats');
    await old.assertQueue('jobs');
    const command = start({ follow: true, ...(accept && { accept }) });
    await command.prints(/Following/);
    await fill(old, 'jobs', 'a');
    await until(() => here.get('jobs', { noAck: true }));
    command.interrupt();
    expect(await command.ended).toContain(DRAINED);
  });

  it.each<[string, Edit, RegExp]>([
    ['a count', ofQueues((one) => omit(one, 'messages')), /'own': RabbitMQ does not say how many/],
    [
      'a queue in a minority',
      ofQueues((one) => ({ ...one, state: 'minority', messages: 0 })),
      /'jobs': RabbitMQ does not say how many/,
    ],
    ['a queue', ofQueues(() => undefined), /'jobs' is new, or RabbitMQ has left it out/],
    ["a queue's auto-delete flag", ofQueues((one) => omit(one, 'auto_delete')), /Cannot read/],
    ['the bindings', (one) => omit(one, 'bindings'), /Cannot read/],
    [
      'the delayed messages',
      (one) => (one['name'] === 'amq.topic' ? { ...one, type: 'x-delayed-message' } : one),
      /does not say how many messages wait in exchange 'amq.topic'/,
    ],
    ['the protocols', (one) => omit(one, 'listeners', 'protocols'), /which protocols.*--accept mqtt/],
    [
      'the listeners, and MQTT is one',
      (one) => ({ ...omit(one, 'listeners'), protocols: ['mqtt'] }),
      /serves MQTT.*--accept mqtt/,
    ],
  ])('does not report success if RabbitMQ leaves out %s', async (_title, edit, problem) => {
    const { old, rabbit, start } = await setUpMigration();
    await old.assertQueue('jobs', { arguments: QUORUM });
    await old.assertQueue('own', { exclusive: true });
    rabbit.edit = edit;
    const output = await start().ended;
    expect(output).toMatch(problem);
    expect(output).not.toContain(DRAINED);
  });

  it.each<[string, Edit]>([
    ['the logins', (one, path) => (path === 'nodes' ? { ...one, name: '' } : one)],
    [
      'that a backlog is newer than the count of logins',
      (one) => ({ ...one, message_stats: { publish: 1 } }),
    ],
  ])('takes a backlog for AMQP 1.0 messages if RabbitMQ does not show %s', async (_title, edit) => {
    const { old, rabbit, start } = await setUpMigration();
    await old.assertQueue('jobs');
    await fill(old, 'jobs', 'ab');
    rabbit.edit = edit;
    expect(await start().ended).toMatch(/jobs 0 2 0\n[^]*--accept amqp-1\.0/);
    expect(await start({ accept: ['amqp-1.0'] }).ended).toContain(DRAINED);
  });

  it("does not believe a quorum queue's count from before the interruption", async () => {
    const { old, rabbit, start } = await setUpMigration();
    await old.assertQueue('jobs', { arguments: QUORUM });
    await old.consume('jobs', () => undefined);
    const command = start({ follow: true });
    const world = { surveys: 0, isStaleUntil: Infinity };
    rabbit.edit = (one, path) => {
      if (!path.includes('enable_queue_totals') || one['name'] !== 'jobs') return one;
      return ++world.surveys > world.isStaleUntil ? one : { ...one, messages: 0, messages_unacknowledged: 0 };
    };
    await until(() => world.surveys > 8);
    await fill(old, 'jobs', 'a');
    // That of the last turn, and the first one of the final check.
    world.isStaleUntil = world.surveys + 2;
    command.interrupt();
    expect(await command.ended).toContain("'jobs' has 1 left in RabbitMQ");
  });

  it('moves nothing without its lock', async () => {
    const { old, manage, start } = await setUpMigration();
    await old.assertQueue('jobs');
    await fill(old, 'jobs', 'a');
    await manage('PUT', 'vhost-limits/%2F/max-queues', { value: 1 });
    expect(await start().ended).toMatch(/jobs 0 1 0\n[^]*--accept lock:\//);
    expect(await start({ accept: ['lock:/'] }).ended).toContain(DRAINED);
  });

  it("acknowledges nothing if Polymq's answer does not say what it has stored", async () => {
    const { old, start } = await setUpMigration();
    await old.assertQueue('jobs');
    await fill(old, 'jobs', 'a');
    const output = await start({ around: async (step, call) => (step === 'store' ? {} : call()) }).ended;
    expect(output).toContain("lacks the field 'stored'");
    await until(() => old.get('jobs'));
  });
});
