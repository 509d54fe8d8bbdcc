import { afterEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';
import type { BrokerError } from '../errors.ts';
import { NO_TAGS } from '../message.ts';
import type { DeadLetterSettings } from '../queue-types.ts';
import { OpenGate, PolicyGate, type Client } from './gatekeeper.ts';
import { AccessPolicy, compilePattern, type AccessRule } from './policy.ts';
import { NO_HOST, AccessDenied, ACCESSES, RESOURCE_KINDS, USER_KIND } from './resource.ts';
import { createGrants } from './own-authority.ts';

const name = (text: string): ChannelName => text as ChannelName;
const body = Buffer.from('x');

const all: Pick<AccessRule, 'kinds' | 'accesses'> = { kinds: RESOURCE_KINDS, accesses: ACCESSES };
const RULES: readonly AccessRule[] = [
  { clientId: 'owner', channel: '.*', ...all },
  { clientId: 'writer', channel: 'jobs', kinds: ['queue', 'log', 'events'], accesses: ['write'] },
  { clientId: 'reader', channel: 'jobs', kinds: ['queue', 'log', 'events'], accesses: ['read'] },
  { clientId: 'reader', channel: 'a\\..*', kinds: ['events'], accesses: ['read'] },
  { clientId: 'family', channel: 'f', kinds: ['queue'], accesses: ACCESSES },
];

const brokers: OpenBroker[] = [];
afterEach(async () => {
  for (const broker of brokers.splice(0)) await broker.close();
});

async function gate(rules = RULES): Promise<{
  readonly broker: OpenBroker;
  readonly gate: PolicyGate;
  readonly client: (id: string) => Client;
}> {
  const broker = await openBroker({ journal: new MemoryJournal(), clock: new ManualClock(), log: silentLog });
  brokers.push(broker);
  const gate = new PolicyGate(broker, new AccessPolicy(rules), undefined, 'off');
  return { broker, gate, client: (id) => gate.clientOf(id, NO_HOST) };
}

describe('a pattern', () => {
  it.each([
    ['foo.bar', 'foo.bar', true],
    ['foo.bar', 'foo.bar.baz', false],
    ['client*', 'client-7', true],
    ['client*', 'my-client', false],
    ['foo.bar*', 'foo.bar.baz', true],
    ['.*', 'anything at all', true],
    ['sqs\\.(a|b)', 'sqs.a', true],
    ['sqs\\.(a|b)', 'sqs.c', false],
    ['a|b', 'b', true],
    ['a|b', 'ab', false],
    ['[a-c]*', 'abcabc', true],
    ['[a-c]*', 'abd', false],
  ])('%s on %s: %s', (pattern, text, matches) => {
    expect(compilePattern(pattern).test(text)).toBe(matches);
  });
});

describe('a policy', () => {
  it('remembers a bounded number of clients and channels', () => {
    const policy = new AccessPolicy(RULES);
    for (let i = 0; i < 10_050; i++) policy.grantsOf(`c${i}`);
    const grants = policy.grantsOf('owner');
    for (let i = 0; i < 10_050; i++) expect(grants.of(`q${i}`)).not.toBe(0);
    expect(policy.ruleCount).toBe(RULES.length);
  });
});

describe('a client behind a policy', () => {
  const writes: Readonly<Record<string, (client: Client) => unknown>> = {
    append: ({ broker }) => broker.append([{ channel: name('jobs'), body }]),
    change: ({ broker }) => broker.change([{ do: 'create-queue', channel: name('jobs') }]),
    publish: ({ broker }) =>
      broker.live.publish({ id: '', clientId: '', channel: name('jobs'), metadata: '', tags: NO_TAGS, body }),
  };
  const lease = { channel: name('jobs'), sequence: 1, attempt: 1 };
  const reads: Readonly<Record<string, (client: Client) => unknown>> = {
    receive: ({ broker }) =>
      broker.receive({ channel: name('jobs'), max: 1, waitMs: 0, dispatchMode: { kind: 'auto' } }),
    consume: ({ broker }) =>
      broker.consume({
        channel: name('jobs'),
        credit: 1,
        dispatchMode: { kind: 'auto' },
        onDeliveries: () => undefined,
        onCancel: () => undefined,
      }),
    settle: ({ broker }) => broker.settle({ tokens: [lease], settlement: { kind: 'ack' } }),
    holds: ({ broker }) => broker.holds(lease),
    peek: ({ broker }) => broker.peek(name('jobs'), 1),
    browse: ({ broker }) =>
      broker.browse({ channel: name('jobs'), select: { refs: [] }, max: 1, maxBytes: 1 }),
    inspect: ({ broker }) => broker.inspect({ channel: name('jobs') }),
    take: ({ broker }) => broker.take({ channel: name('jobs'), orders: [], reason: '', client: '' }),
    purge: ({ broker }) => broker.purge(name('jobs'), { ready: true, delayed: true, inFlight: true }),
    subscribe: ({ broker }) => broker.subscribe({ channel: name('jobs'), start: { from: 'new' } }),
    readLog: ({ broker }) => broker.readLog({ channel: name('jobs'), fromSequence: 1, max: 1 }),
    sequenceAt: ({ broker }) => broker.sequenceAt(name('jobs'), 0),
    listen: ({ broker }) =>
      broker.live.subscribe({ pattern: 'jobs', group: '', sink: { open: true, take: () => undefined } }),
  };

  /** Async calls reject, others throw: both are the refusal. */
  const outcome = async (act: () => unknown): Promise<unknown> => {
    try {
      return await act();
    } catch (error) {
      return error;
    }
  };

  it.each(Object.keys(writes))('%s needs the right to write', async (key) => {
    const { broker, client } = await gate();
    await broker.change([{ do: 'create-log', channel: name('jobs') }]);
    const act = writes[key];
    expect(await outcome(() => act?.(client('reader')))).toBeInstanceOf(AccessDenied);
    expect(await outcome(() => act?.(client('writer')))).not.toBeInstanceOf(AccessDenied);
  });

  it.each(Object.keys(reads))('%s needs the right to read', async (key) => {
    const { broker, client } = await gate();
    await broker
      .change([
        { do: 'create-queue', channel: name('jobs') },
        { do: 'create-log', channel: name('jobs') },
      ])
      .catch(() => broker.change([{ do: 'create-queue', channel: name('jobs'), ifMissing: true }]));
    const act = reads[key];
    expect(await outcome(() => act?.(client('writer')))).toBeInstanceOf(AccessDenied);
    expect(await outcome(() => act?.(client('reader')))).not.toBeInstanceOf(AccessDenied);
    expect(await outcome(() => act?.(client('nobody')))).toMatchObject({
      kind: 'forbidden',
      clientId: 'nobody',
    });
  });

  it('sends the allowed messages of a batch, and reports a refusal for each of the others', async () => {
    const { broker, gate: own, client } = await gate();
    const outcomes = await client('writer').broker.send(
      [
        { channel: name('secret'), body },
        { channel: name('jobs'), body },
        { channel: name('jobs'), body, policy: { maxReceiveCount: 1, maxReceiveQueue: name('secret') } },
        { channel: name('jobs'), body },
      ],
      { form: 'send', createMissing: true },
    );
    expect(outcomes.map(({ ok }) => ok)).toEqual([false, true, false, true]);
    expect(broker.queueStats(name('jobs'))?.ready).toBe(2);
    expect(broker.queueStats(name('secret'))).toBeUndefined();
    expect(own.refusals.filter(({ count }) => count > 0)).toEqual([
      { kind: 'queue', access: 'write', count: 2 },
    ]);
    const refused = client('writer').broker.send(
      [
        { channel: name('jobs'), body },
        { channel: name('secret'), body },
      ],
      { form: 'send', allOrNothing: true },
    );
    await expect(refused).rejects.toBeInstanceOf(AccessDenied);
    expect(broker.queueStats(name('jobs'))?.ready).toBe(2);
  });

  it('appends along with a send only to logs that may be written', async () => {
    const { broker, client } = await gate();
    await broker.change([{ do: 'create-log', channel: name('secret') }]);
    const append = [{ channel: name('secret'), body }];
    const sent = client('writer').broker.send([{ channel: name('jobs'), body }], {
      form: 'send',
      createMissing: true,
      append,
    });
    await expect(sent).rejects.toBeInstanceOf(AccessDenied);
    expect(broker.logStats(name('secret'))?.events).toBe(0);
    expect(broker.queueStats(name('jobs'))).toBeUndefined();
  });

  it('a message group has the rights of its queue, and an alias grants none', async () => {
    const { broker, client } = await gate();
    await broker.change([
      { do: 'create-queue', channel: name('f'), settings: { subChannelMarks: ['.g.'] } },
      { do: 'create-queue', channel: name('secret') },
      { do: 'set-alias', alias: name('jobs'), channel: name('secret') },
    ]);
    const [sent] = await client('family').broker.send([{ channel: name('f.g.1'), body }], { form: 'send' });
    expect(sent?.ok).toBe(true);
    const [refused] = await client('writer').broker.send([{ channel: name('jobs'), body }], { form: 'send' });
    expect(refused?.ok).toBe(false);
  });

  it('moves and dead letters need the right to write where they go', async () => {
    const { broker, client } = await gate();
    await broker.change([
      { do: 'create-queue', channel: name('f') },
      { do: 'create-queue', channel: name('secret') },
    ]);
    const { broker: own } = client('family');
    await own.send([{ channel: name('f'), body }], { form: 'send' });
    const tokens = await own.receive({
      channel: name('f'),
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    await expect(
      own.settle({ tokens, settlement: { kind: 'move', channel: name('secret') } }),
    ).rejects.toBeInstanceOf(AccessDenied);
    const deadLetter = { target: { channel: name('secret') }, reasons: ['expired'] as const };
    await expect(
      own.change([{ do: 'update-queue', channel: name('f'), settings: { deadLetter } }]),
    ).rejects.toBeInstanceOf(AccessDenied);
    await own.change([{ do: 'update-queue', channel: name('f'), settings: { maxLength: 1 } }]);
  });

  it('changing where dead letters go needs Read on the queue, and keeping it does not', async () => {
    const { broker, client } = await gate([
      { clientId: 'writer', channel: '.*', kinds: ['queue'], accesses: ['write', 'manage'] },
    ]);
    const deadLetter = {
      target: { channel: name('dead') },
      maxReceiveCount: 5,
      reasons: ['max-receives'] as const,
    };
    await broker.change([{ do: 'create-queue', channel: name('jobs'), settings: { deadLetter } }]);
    const update = (changed: Partial<DeadLetterSettings>): Promise<unknown> =>
      client('writer').broker.change([
        {
          do: 'update-queue',
          channel: name('jobs'),
          settings: { deadLetter: { ...deadLetter, ...changed } },
        },
      ]);
    await update({});
    await expect(update({ target: { channel: name('mine') } })).rejects.toThrow('may not read queue jobs');
    await expect(update({ maxReceiveCount: 1 })).rejects.toThrow('may not read queue jobs');
  });

  it.each(['log', 'events', 'commands', 'queries'] as const)(
    'an alias cannot divert the %s channel of its name to a client that may not read it',
    async (kind) => {
      const rules: AccessRule[] = [
        { clientId: '.*', channel: 'mine', kinds: ['queue', kind], accesses: ACCESSES },
        { clientId: '.*', channel: 'orders', kinds: ['queue'], accesses: ACCESSES },
        { clientId: 'reader', channel: 'orders', kinds: [kind], accesses: ['read'] },
      ];
      const { client } = await gate(rules);
      const change = { do: 'set-alias', alias: name('orders'), channel: name('mine') } as const;
      await expect(client('other').broker.change([change])).rejects.toThrow(`may not read ${kind} orders`);
      await client('reader').broker.change([change]);
    },
  );

  it('lists and counts only the channels that it may see', async () => {
    const { broker, client } = await gate();
    await broker.change([
      { do: 'create-queue', channel: name('jobs') },
      { do: 'create-queue', channel: name('secret') },
    ]);
    const { broker: own } = client('reader');
    expect(own.queues('')).toEqual(['jobs']);
    expect(own.queueStats(name('jobs'))).toBeDefined();
    expect(() => own.queueStats(name('secret'))).toThrow(AccessDenied);
    expect(client('nobody').broker.queues('')).toEqual([]);
  });

  it('gets only the events of readable channels from a wildcard subscription', async () => {
    const { broker, client } = await gate([
      ...RULES.filter(({ clientId }) => clientId !== 'reader'),
      { clientId: 'reader', channel: 'a\\.(\\*|public)', kinds: ['events'], accesses: ['read'] },
    ]);
    const heard: string[] = [];
    const sink = { open: true, take: ({ channel }: { channel: string }) => void heard.push(channel) };
    client('reader').broker.live.subscribe({ pattern: 'a.*', group: '', sink });
    for (const channel of ['a.public', 'a.secret']) {
      broker.live.publish({
        id: '',
        clientId: '',
        channel: name(channel),
        metadata: '',
        tags: NO_TAGS,
        body,
      });
    }
    expect(heard).toEqual(['a.public']);
    expect(() => client('reader').broker.live.subscribe({ pattern: 'b.*', group: '', sink })).toThrow(
      AccessDenied,
    );
  });

  it('registry entries need the access that their connector registered, or else access to a queue named after them', async () => {
    const { gate: own, client } = await gate([
      ...RULES,
      { clientId: 'maker', channel: 'topic\\.t', kinds: ['log'], accesses: ['write'] },
      { clientId: 'maker', channel: 'x\\.other\\.k', kinds: ['queue'], accesses: ['manage'] },
    ]);
    own.describe('x.topic', (key) => [{ kind: 'log', access: 'write', channel: name(`topic.${key}`) }]);
    const put = (kind: string, key: string) =>
      client('maker').broker.change([{ do: 'put', kind, key, value: 1 }]);
    await put('x.topic', 't');
    await put('x.other', 'k');
    await expect(put('x.topic', 'u')).rejects.toBeInstanceOf(AccessDenied);
    await expect(put('x.other', 'l')).rejects.toBeInstanceOf(AccessDenied);
  });

  it('a new policy applies immediately, and ends what it no longer allows', async () => {
    const { broker, gate: own, client } = await gate();
    await broker.change([{ do: 'create-queue', channel: name('jobs') }]);
    const reader = client('reader');
    const ends: BrokerError[] = [];
    const heard: number[] = [];
    reader.broker.consume({
      channel: name('jobs'),
      credit: 10,
      dispatchMode: { kind: 'auto' },
      onDeliveries: (deliveries) => void heard.push(deliveries.length),
      onCancel: (reason) => void ends.push(reason),
    });
    own.replace(new AccessPolicy(RULES));
    expect(ends).toEqual([]);
    own.replace(new AccessPolicy(RULES.slice(0, 2)));
    expect(ends).toEqual([expect.any(AccessDenied)]);
    await broker.send([{ channel: name('jobs'), body }], { form: 'send' });
    expect(heard).toEqual([]);
    await expect(reader.broker.peek(name('jobs'), 1)).rejects.toBeInstanceOf(AccessDenied);
    own.replace(new AccessPolicy(RULES));
    expect(await reader.broker.peek(name('jobs'), 1)).toHaveLength(1);
  });

  it('a new policy ends a long poll with the refusal, and later messages go to other clients', async () => {
    const { broker, gate: own, client } = await gate();
    await broker.change([
      { do: 'create-queue', channel: name('jobs') },
      { do: 'create-log', channel: name('f') },
    ]);
    own.replace(
      new AccessPolicy([...RULES, { clientId: 'reader', channel: 'f', kinds: ['log'], accesses: ['read'] }]),
    );
    const { broker: reader } = client('reader');
    const wanted = { channel: name('jobs'), max: 1, dispatchMode: { kind: 'auto' } } as const;
    const waiting = outcome(() => reader.receive({ ...wanted, waitMs: 60_000 }));
    const subscription = reader.subscribe({ channel: name('f'), start: { from: 'new' } });
    const next = outcome(() => subscription.next(1));
    own.replace(new AccessPolicy(RULES.slice(0, 2)));
    expect(await waiting).toBeInstanceOf(AccessDenied);
    expect(await next).toBeInstanceOf(AccessDenied);
    expect(broker.queueStats(name('jobs'))?.waiters).toBe(0);
    await broker.send([{ channel: name('jobs'), body }], { form: 'send' });
    expect(await client('owner').broker.receive({ ...wanted, waitMs: 0 })).toHaveLength(1);
  });

  it('a long poll ends when its signal aborts, and is no longer tracked', async () => {
    const { broker, gate: own, client } = await gate();
    await broker.change([{ do: 'create-queue', channel: name('jobs') }]);
    const { broker: reader } = client('reader');
    const gone = new AbortController();
    const wanted = { channel: name('jobs'), max: 1, dispatchMode: { kind: 'auto' }, waitMs: 60_000 } as const;
    const waiting = reader.receive({ ...wanted, signal: gone.signal });
    gone.abort();
    expect(await waiting).toEqual([]);
    expect(await reader.receive({ ...wanted, signal: gone.signal })).toEqual([]);
    own.replace(new AccessPolicy([]));
    expect(own.refusals.every(({ count }) => count === 0)).toBe(true);
  });

  it('no rule lets a client change users', async () => {
    const { client } = await gate();
    await expect(
      client('owner').broker.change([{ do: 'remove', kind: USER_KIND, key: 'x' }]),
    ).rejects.toMatchObject({ kind: 'forbidden' });
  });

  it('a grant reaches the queues behind a topic, and is refused once the right is gone', async () => {
    const { broker, gate: own, client } = await gate();
    await broker.change([{ do: 'create-queue', channel: name('behind') }]);
    const grant = () => createGrants(broker).toPublish(client('writer'), 'queue', name('jobs'));
    const copies = [{ channel: name('behind'), body }];
    expect(await client('writer').broker.send(copies, { form: 'send' })).toMatchObject([{ ok: false }]);
    expect(await grant().send(copies, { form: 'send' })).toMatchObject([{ ok: true }]);
    own.replace(new AccessPolicy([]));
    expect(grant).toThrow(AccessDenied);
  });
});

describe('an open gate', () => {
  it('returns the unchecked broker', async () => {
    const { broker } = await gate();
    const open = new OpenGate(broker);
    expect(open.enabled).toBe(false);
    expect(open.clientOf('anybody', NO_HOST).broker).toBe(broker);
  });
});
