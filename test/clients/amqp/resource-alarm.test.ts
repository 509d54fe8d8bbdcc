import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

// The order of the answers is that of RabbitMQ 4.2 after `rabbitmqctl set_disk_free_limit`.
describe('under a disk alarm', () => {
  let server: AmqpServer;
  let raw: RawAmqp;

  beforeEach(async () => {
    // This file fills its journal, so it runs on one node.
    server = await startAmqpServer({ alone: true });
    raw = await RawAmqp.open(server.port);
    await raw.declare('q', { durable: true });
    server.faults.lowSpace = true;
  });

  afterEach(async () => {
    await raw.close();
    await server.stop();
    expect(server.logged).toEqual([]);
  });

  async function expectBlockedUntilAlarmEnds(): Promise<void> {
    expect(await raw.answer()).toMatch(/^connection\.blocked .*disk/);
    server.faults.lowSpace = false;
  }

  async function answers(count: number): Promise<string[]> {
    const all: string[] = [];
    while (all.length < count) all.push(await raw.answer());
    return all;
  }

  it('does not block a connection that publishes nothing', async () => {
    expect(await raw.get('q')).toBe('basic.get-empty');
    expect(await raw.declare('q', { passive: true })).toBe('queue.declare-ok q 0 0');
  });

  it('blocks at an unroutable publish', async () => {
    raw.publish('nowhere', 'x');
    await expectBlockedUntilAlarmEnds();
    expect(await raw.answer()).toBe('connection.unblocked');
  });

  it('returns and confirms an unroutable publish only after the alarm', async () => {
    await raw.call(1, 'confirm.select', { nowait: false });
    raw.publish('nowhere', 'x', { mandatory: true });
    await expectBlockedUntilAlarmEnds();
    const after = await answers(3);
    expect(after).toContain('connection.unblocked');
    expect(after.filter((text) => text.startsWith('basic.'))).toEqual([
      'basic.return 312 NO_ROUTE  nowhere "x"',
      'basic.ack 1 false',
    ]);
  });

  it('confirms none of the publishes that it discards when their client leaves', async () => {
    await raw.call(1, 'confirm.select', { nowait: false });
    const received: Buffer[] = [];
    raw.socket.on('data', (chunk: Buffer) => received.push(chunk));
    raw.socket.cork();
    for (const body of 'abc') raw.publish('q', body);
    raw.send(0, 'connection.close', { replyCode: 200, replyText: '', classId: 0, methodId: 0 });
    raw.socket.end();
    await once(raw.socket, 'close');
    // The class and the method of basic.ack.
    expect(Buffer.concat(received).includes(Buffer.of(0, 60, 0, 80))).toBe(false);
    expect(server.broker.queueStats(channelName('amqp.default.q'))?.sent).toBe(0);
  });

  it('blocks at a publish in a transaction, before the commit', async () => {
    await raw.call(1, 'tx.select', {});
    raw.publish('q', 'x');
    await expectBlockedUntilAlarmEnds();
    expect(await raw.answer()).toBe('connection.unblocked');
    expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
    expect(await raw.get('q')).toContain('"x"');
  });

  it('unblocks when an unroutable publish waits behind a routed one', async () => {
    await raw.call(2, 'channel.open', { reserved1: '' });
    raw.socket.cork();
    raw.publish('q', 'x');
    // A purge hands the publishes before it to the broker, so the next one is in a batch of its own.
    raw.send(1, 'queue.purge', { ticket: 0, queue: 'q', nowait: true });
    raw.publish('nowhere', 'y', { channel: 2 });
    raw.socket.uncork();
    await expectBlockedUntilAlarmEnds();
    expect(await raw.answer()).toBe('connection.unblocked');
    expect(await raw.get('q')).toBe('basic.get-empty');
  });
});
