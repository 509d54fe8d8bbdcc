import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { MethodArgs, MethodName } from '../../../src/connectors/amqp/wire/methods.ts';
import { EMPTY_TABLE } from '../../../src/connectors/amqp/wire/field-table.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

let server: AmqpServer;
beforeAll(async () => {
  // This file holds back the commits of its journal, so it runs on one node.
  server = await startAmqpServer({ alone: true });
});
afterAll(async () => {
  await server.stop();
  expect(server.logged).toEqual([]);
});

const opened: RawAmqp[] = [];
const open = async (): Promise<RawAmqp> => {
  const raw = await RawAmqp.open(server.port);
  opened.push(raw);
  return raw;
};

afterEach(async () => {
  goOn();
  for (const raw of opened.splice(0)) await raw.close();
});

function goOn(): void {
  server.faults.holdCommits = false;
  server.journal.commit();
}

/**
 * Sends a method on a new connection, and returns the connection once the broker has read it. The
 * answer is still pending.
 */
async function under<N extends MethodName>(name: N, args: MethodArgs<N>): Promise<RawAmqp> {
  const raw = await open();
  raw.send(1, name, args);
  // Another channel does not wait for the first one.
  expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
  return raw;
}

const bind = (queue: string, exchange: string): Promise<RawAmqp> =>
  under('queue.bind', { ticket: 0, queue, exchange, routingKey: 'k', nowait: false, arguments: EMPTY_TABLE });

async function make(
  exchanges: readonly string[],
  queues: readonly string[],
  autoDelete = false,
): Promise<RawAmqp> {
  const raw = await open();
  for (const exchange of exchanges) await raw.exchange(exchange, 'direct', { durable: true, autoDelete });
  for (const queue of queues) await raw.declare(queue, { durable: true });
  return raw;
}

describe('concurrent binding and deletion', () => {
  it('bindings of one exchange share a commit', async () => {
    const queues = Array.from({ length: 10 }, (_, i) => `shared-${String(i)}`);
    await make(['shared'], queues);
    const before = server.journal.stats().groups;
    server.faults.holdCommits = true;
    const clients = await Promise.all(queues.map((queue) => bind(queue, 'shared')));
    goOn();
    expect(await Promise.all(clients.map((client) => client.answer()))).toEqual(
      queues.map(() => 'queue.bind-ok'),
    );
    // The first binding was already being committed when the others arrived.
    expect(server.journal.stats().groups - before).toBeLessThanOrEqual(2);
  });

  it('a binding to an exchange that is being deleted is refused, and its successor does not get it', async () => {
    const raw = await make(['goes'], ['stays']);
    server.faults.holdCommits = true;
    const deleting = await under('exchange.delete', {
      ticket: 0,
      exchange: 'goes',
      ifUnused: false,
      nowait: false,
    });
    const binding = await bind('stays', 'goes');
    goOn();
    expect(await deleting.answer()).toBe('exchange.delete-ok');
    expect(await binding.answer()).toBe("CH 404 NOT_FOUND - no exchange 'goes' in vhost '/' [50.20]");
    await raw.exchange('goes', 'direct', { durable: true });
    raw.publish('k', 'm', { exchange: 'goes', mandatory: true });
    expect(await raw.answer()).toContain('basic.return');
  });

  it('a binding to a queue that is being deleted is refused, and its successor does not get it', async () => {
    const raw = await make(['source'], ['gone']);
    server.faults.holdCommits = true;
    const deleting = await under('queue.delete', {
      ticket: 0,
      queue: 'gone',
      ifUnused: false,
      ifEmpty: false,
      nowait: false,
    });
    const binding = await bind('gone', 'source');
    goOn();
    expect(await deleting.answer()).toBe('queue.delete-ok 0');
    expect(await binding.answer()).toBe("CH 404 NOT_FOUND - no queue 'gone' in vhost '/' [50.20]");
    await raw.declare('gone', { durable: true });
    raw.publish('k', 'm', { exchange: 'source', mandatory: true });
    expect(await raw.answer()).toContain('basic.return');
  });

  it('an auto-delete exchange stays when it loses its last binding while it gains another', async () => {
    const raw = await make(['auto'], ['first', 'second'], true);
    server.faults.holdCommits = true;
    const first = await bind('first', 'auto');
    // The broker does not know yet that deleting this queue will remove a binding of the exchange.
    const deleting = await under('queue.delete', {
      ticket: 0,
      queue: 'first',
      ifUnused: false,
      ifEmpty: false,
      nowait: false,
    });
    const second = await bind('second', 'auto');
    goOn();
    expect(await first.answer()).toBe('queue.bind-ok');
    expect(await deleting.answer()).toBe('queue.delete-ok 0');
    expect(await second.answer()).toBe('queue.bind-ok');
    raw.publish('k', 'm', { exchange: 'auto', mandatory: true });
    expect(await raw.get('second')).toBe('get-ok #1 auto/k +0 "m"');
  });

  it('a deletion with if-unused fails when the exchange gains a binding first', async () => {
    const raw = await make(['used'], ['user']);
    server.faults.holdCommits = true;
    const binding = await bind('user', 'used');
    const deleting = await under('exchange.delete', {
      ticket: 0,
      exchange: 'used',
      ifUnused: true,
      nowait: false,
    });
    goOn();
    expect(await binding.answer()).toBe('queue.bind-ok');
    expect(await deleting.answer()).toBe(
      "CH 406 PRECONDITION_FAILED - exchange 'used' in vhost '/' in use [40.20]",
    );
    raw.publish('k', 'm', { exchange: 'used', mandatory: true });
    expect(await raw.get('user')).toBe('get-ok #1 used/k +0 "m"');
  });

  it('a deletion with if-empty fails when the queue gets a message while the deletion waits', async () => {
    const raw = await make(['before'], ['filled']);
    server.faults.holdCommits = true;
    const binding = await bind('filled', 'before');
    const deleting = await under('queue.delete', {
      ticket: 0,
      queue: 'filled',
      ifUnused: false,
      ifEmpty: true,
      nowait: false,
    });
    raw.publish('filled', 'm');
    expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
    goOn();
    expect(await binding.answer()).toBe('queue.bind-ok');
    expect(await deleting.answer()).toBe(
      "CH 406 PRECONDITION_FAILED - queue 'filled' in vhost '/' not empty [50.40]",
    );
    expect(await raw.get('filled')).toContain('"m"');
  });
});

describe('a client that arrives during a deletion', () => {
  const declaration = {
    ticket: 0,
    passive: false,
    durable: true,
    exclusive: false,
    autoDelete: true,
    nowait: false,
    arguments: EMPTY_TABLE,
  };
  const removal = { ticket: 0, ifUnused: false, ifEmpty: false, nowait: false };

  it('redeclares an auto-delete queue whose last consumer left, and gets a new one', async () => {
    const leaving = await open();
    await leaving.declare('again', { durable: true, autoDelete: true });
    await leaving.consume('again', 't');
    server.faults.holdCommits = true;
    expect(await leaving.call(1, 'basic.cancel', { consumerTag: 't', nowait: false })).toBe(
      'basic.cancel-ok t',
    );
    const coming = await under('queue.declare', { ...declaration, queue: 'again' });
    goOn();
    expect(await coming.answer()).toBe('queue.declare-ok again 0 0');
    expect(await coming.consume('again', 't')).toBe('basic.consume-ok t');
    expect(await coming.rest()).toEqual([]);
  });

  it('redeclares an exchange that is being deleted, and gets a new one', async () => {
    const raw = await make(['recreated'], []);
    server.faults.holdCommits = true;
    const deleting = await under('exchange.delete', { ...removal, exchange: 'recreated' });
    const coming = await under('exchange.declare', {
      ...declaration,
      autoDelete: false,
      exchange: 'recreated',
      type: 'direct',
      internal: false,
    });
    goOn();
    expect(await deleting.answer()).toBe('exchange.delete-ok');
    expect(await coming.answer()).toBe('exchange.declare-ok');
    expect(await raw.exchange('recreated', 'direct', { passive: true })).toBe('exchange.declare-ok');
  });

  it('cannot consume from a queue that is deleted as unused', async () => {
    await make([], ['lonely']);
    server.faults.holdCommits = true;
    const deleting = await under('queue.delete', { ...removal, queue: 'lonely', ifUnused: true });
    const coming = await under('basic.consume', {
      ticket: 0,
      queue: 'lonely',
      consumerTag: 't',
      noLocal: false,
      noAck: false,
      exclusive: false,
      nowait: false,
      arguments: EMPTY_TABLE,
    });
    goOn();
    expect(await deleting.answer()).toBe('queue.delete-ok 0');
    expect(await coming.answer()).toBe("CH 404 NOT_FOUND - no queue 'lonely' in vhost '/' [60.20]");
  });

  it.each(['before', 'behind'])(
    'publishes %s a deletion with if-empty, and loses no confirmed message',
    async (when) => {
      const queue = `empty-${when}`;
      const raw = await make([], [queue]);
      await raw.call(1, 'confirm.select', { nowait: false });
      server.faults.holdCommits = true;
      const publish = async (): Promise<void> => {
        raw.publish(queue, 'm', { properties: { deliveryMode: 2 } });
        expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
      };
      if (when === 'before') await publish();
      // Another change is on its way to the disk: the deletion waits for it.
      await under('queue.declare', { ...declaration, queue: `other-${when}` });
      const deletion = { ...removal, queue, ifEmpty: true };
      // A queue that already has the message refuses at once.
      const early = when === 'before' ? await (await open()).call(1, 'queue.delete', deletion) : undefined;
      const deleting = when === 'behind' ? await under('queue.delete', deletion) : undefined;
      if (when === 'behind') await publish();
      goOn();
      expect(await raw.answer()).toBe('basic.ack 1 false');
      expect(early ?? (await deleting?.answer())).toBe(
        `CH 406 PRECONDITION_FAILED - queue '${queue}' in vhost '/' not empty [50.40]`,
      );
      expect(await raw.get(queue)).toContain('"m"');
    },
  );

  it('gets a confirm for a publish to the deleted queue and others, so that it does not send duplicates', async () => {
    const raw = await make(['both'], ['going', 'staying']);
    for (const queue of ['going', 'staying']) await raw.bind(queue, 'both', 'k');
    await raw.call(1, 'confirm.select', { nowait: false });
    server.faults.holdCommits = true;
    const deleting = await under('queue.delete', { ...removal, queue: 'going' });
    raw.publish('k', 'm', { exchange: 'both', properties: { deliveryMode: 2 } });
    expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
    goOn();
    expect(await deleting.answer()).toBe('queue.delete-ok 0');
    expect(await raw.answer()).toBe('basic.ack 1 false');
    expect(await raw.get('staying')).toContain('"m"');
  });
});

describe('a message for a queue that is being deleted with if-empty', () => {
  const text = (value: string) => ({ tag: 'S', value: Buffer.from(value) }) as const;
  let names = 0;

  /** A queue and an exchange of one name, whose alternate exchange leads to the queue `spare`. */
  async function bound(options: Parameters<RawAmqp['declare']>[1] = { durable: true }) {
    const name = `retired-${String(++names)}`;
    const spare = `${name}-spare`;
    const raw = await make([spare], [spare]);
    await raw.bind(spare, spare, 'k');
    await raw.exchange(name, 'direct', { arguments: new Map([['alternate-exchange', text(spare)]]) });
    await raw.declare(name, options);
    await raw.bind(name, name, 'k');
    return { raw, name, spare };
  }

  /** Calls `act` after the queue was found empty, while its deletion is being written. */
  async function duringDeletion(queue: string, raw: RawAmqp, act: () => void): Promise<void> {
    server.faults.holdCommits = true;
    // The deletion of a queue in memory writes nothing, but waits for earlier entries.
    void server.broker.send([{ channel: channelName('earlier'), body: Buffer.from('m') }], {
      form: 'send',
      createMissing: true,
    });
    const args = { ticket: 0, queue, ifUnused: false, ifEmpty: true, nowait: false };
    const deleting = await under('queue.delete', args);
    act();
    expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
    goOn();
    expect(await deleting.answer()).toBe('queue.delete-ok 0');
  }

  const stream = { durable: true, arguments: new Map([['x-queue-type', text('stream')]]) };

  describe.each([
    ['a queue', { durable: true }],
    ['a queue in memory', { durable: false }],
    ['a stream', stream],
  ])('which is %s', (_, options) => {
    it('is returned before its confirm', async () => {
      const { raw, name } = await bound(options);
      await raw.call(1, 'confirm.select', { nowait: false });
      await duringDeletion(name, raw, () => raw.publish(name, 'm', { mandatory: true }));
      expect(await raw.answer()).toContain('basic.return');
      expect(await raw.answer()).toBe('basic.ack 1 false');
    });

    it('reaches the alternate exchange', async () => {
      const { raw, name, spare } = await bound(options);
      await raw.call(1, 'confirm.select', { nowait: false });
      await duringDeletion(name, raw, () => raw.publish('k', 'm', { exchange: name, mandatory: true }));
      expect(await raw.answer()).toBe('basic.ack 1 false');
      expect(await raw.get(spare)).toContain('"m"');
    });
  });

  it('is neither returned nor repeated if another queue has it', async () => {
    const { raw, name, spare } = await bound();
    await raw.bind(spare, name, 'k');
    await raw.call(1, 'confirm.select', { nowait: false });
    await duringDeletion(name, raw, () => raw.publish('k', 'm', { exchange: name, mandatory: true }));
    expect(await raw.answer()).toBe('basic.ack 1 false');
    expect(await raw.get(spare)).toBe(`get-ok #1 ${name}/k +0 "m"`);
  });

  it('is routed again when its transaction commits', async () => {
    const { raw, name, spare } = await bound();
    await raw.call(1, 'tx.select', {});
    raw.publish('k', 'rerouted', { exchange: name, mandatory: true });
    raw.publish(name, 'returned', { mandatory: true });
    await duringDeletion(name, raw, () => raw.send(1, 'tx.commit', {}));
    expect(await raw.answer()).toContain('basic.return');
    expect(await raw.answer()).toBe('tx.commit-ok');
    expect(await raw.get(spare)).toBe(`get-ok #1 ${name}/k +0 "rerouted"`);
  });

  it('reaches the alternate exchange when its delay ends', async () => {
    const clock = new ManualClock(Date.now());
    const shared = server;
    const own = await startAmqpServer({ alone: true, clock });
    server = own;
    onTestFinished(() => {
      server = shared;
      return own.stop();
    });
    const { raw, name, spare } = await bound();
    await raw.exchange('later', 'x-delayed-message', {
      arguments: new Map([
        ['x-delayed-type', text('direct')],
        ['alternate-exchange', text(name)],
      ]),
    });
    await raw.call(1, 'confirm.select', { nowait: false });
    const headers = new Map([['x-delay', { tag: 'I', value: 1000 } as const]]);
    // Only a message without a queue waits to be routed.
    for (const queue of [name, spare])
      await raw.call(1, 'queue.unbind', {
        ticket: 0,
        queue,
        exchange: queue,
        routingKey: 'k',
        arguments: EMPTY_TABLE,
      });
    raw.publish('k', 'm', { exchange: 'later', properties: { headers } });
    expect(await raw.answer()).toBe('basic.ack 1 false');
    for (const queue of [name, spare]) await raw.bind(queue, queue, 'k');
    await duringDeletion(name, raw, () => clock.advance(1000));
    await vi.waitFor(async () => expect(await raw.get(spare)).toContain('"m"'));
  });

  it('reaches the alternate exchange as a dead letter', async () => {
    const { raw, name, spare } = await bound();
    await raw.declare('k', { durable: true, arguments: new Map([['x-dead-letter-exchange', text(name)]]) });
    raw.publish('k', 'm');
    await raw.get('k', false);
    await duringDeletion(name, raw, () => raw.send(1, 'basic.reject', { deliveryTag: 1, requeue: false }));
    await vi.waitFor(async () => expect(await raw.get(spare)).toContain('"m"'));
  });
});
