import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { EMPTY_TABLE } from '../../../src/connectors/amqp/wire/field-table.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

const clock = new ManualClock();
let server: AmqpServer;
beforeAll(async () => {
  // This file holds back the commits of its journal, so it runs on one node.
  server = await startAmqpServer({ alone: true, clock });
});
afterAll(async () => {
  await server.stop();
  expect(server.logged).toEqual([]);
});

const opened: RawAmqp[] = [];
async function open(options: Parameters<typeof RawAmqp.open>[1] = {}): Promise<RawAmqp> {
  const raw = await RawAmqp.open(server.port, options);
  opened.push(raw);
  return raw;
}

afterEach(async () => {
  goOn();
  for (const raw of opened.splice(0)) await raw.close();
});

function goOn(): void {
  server.faults.holdCommits = false;
  server.journal.commit();
}

/**
 * Opens a connection whose first channel waits for the disk, with an exclusive queue's declaration
 * queued behind that.
 */
async function making(queue: string): Promise<RawAmqp> {
  const raw = await open();
  server.faults.holdCommits = true;
  const declaration = { ticket: 0, passive: false, autoDelete: false, nowait: false, arguments: EMPTY_TABLE };
  raw.send(1, 'queue.declare', { ...declaration, queue: `before-${queue}`, durable: true, exclusive: false });
  expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
  raw.send(2, 'queue.declare', { ...declaration, queue, durable: false, exclusive: true });
  // A third channel waits for neither.
  expect(await raw.call(3, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @3');
  return raw;
}

describe('closing while a command is running', () => {
  it.each(['cut', 'closed'])('an exclusive queue is deleted when its connection is %s', async (how) => {
    const name = `own-${how}`;
    const raw = await making(name);
    if (how === 'cut') {
      await raw.close();
      await expect.poll(() => server.connector.status().connections).toBe(0);
    } else {
      const bystander = await open();
      raw.send(0, 'connection.close', { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 });
      expect(await raw.restWhileHeld(bystander)).toEqual([]);
    }
    goOn();
    // The exclusive queue has been created by now, and deleted again.
    await expect.poll(() => server.broker.queues('amqp.')).toEqual([`amqp.default.before-${name}`]);
    const next = await open();
    expect(await next.declare(name, { exclusive: true })).toBe(`queue.declare-ok ${name} 0 0`);
    const deletion = { ticket: 0, queue: `before-${name}`, ifUnused: false, ifEmpty: false, nowait: false };
    expect(await next.call(1, 'queue.delete', deletion)).toBe('queue.delete-ok 0');
  });

  it('a channel that the broker closed gets no answer, nor does the next one of its number', async () => {
    const raw = await open({ capabilities: table({}) });
    await raw.declare('late', { durable: true, arguments: table({ 'x-consumer-timeout': 1_000 }) });
    raw.publish('late', 'm');
    expect(await raw.consume('late', 't')).toBe('basic.consume-ok t');
    expect(await raw.answer()).toContain('"m"');
    server.faults.holdCommits = true;
    const binding = { ticket: 0, queue: 'late', exchange: 'amq.direct', routingKey: 'k', nowait: false };
    raw.send(1, 'queue.bind', { ...binding, arguments: EMPTY_TABLE });
    expect(await raw.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
    clock.advance(60_000);
    expect(await raw.answer()).toContain('CH 406 PRECONDITION_FAILED - delivery acknowledgement');
    expect(await raw.call(1, 'channel.open', { reserved1: '' })).toBe('channel.open-ok');
    goOn();
    expect(await raw.rest()).toEqual([]);
  });
});
