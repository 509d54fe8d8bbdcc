import { afterEach, describe, expect, it } from 'vitest';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';

/** Where counting stops: a message that is delivered this often has no limit. */
const UNLIMITED = 8;

describe('the default delivery limit', () => {
  let server: AmqpServer;
  let raw: RawAmqp;

  async function start(quorumDeliveryLimit: number, journal?: MemoryJournal): Promise<void> {
    server = await startAmqpServer({
      ...(journal && { journal }),
      config: { quorumDeliveryLimit, managementEnable: true, managementPort: 0 },
    });
    raw = await RawAmqp.open(server.port);
  }

  async function stop(): Promise<void> {
    await raw.close();
    await server.stop();
    expect(server.logged).toEqual([]);
  }
  afterEach(stop);

  async function restart(quorumDeliveryLimit: number): Promise<void> {
    await stop();
    await start(quorumDeliveryLimit, new MemoryJournal({ image: server.journal.image() }));
  }

  const declare = (queue: string, args: Parameters<typeof table>[0] = {}): Promise<string> =>
    raw.declare(queue, { durable: true, arguments: table({ 'x-queue-type': 'quorum', ...args }) });

  /** How often a message is delivered when it is requeued every time. */
  async function deliveries(queue: string): Promise<number> {
    await raw.call(1, 'queue.purge', { ticket: 0, queue, nowait: false });
    raw.publish(queue, 'poison');
    for (let count = 0; count < UNLIMITED; count++) {
      if ((await raw.get(queue, false)) === 'basic.get-empty') return count;
      raw.send(1, 'basic.nack', { deliveryTag: 0, multiple: true, requeue: true });
    }
    return UNLIMITED;
  }

  it('applies only to quorum queues without a limit of their own', async () => {
    await start(2);
    await declare('plain');
    await declare('own', { 'x-delivery-limit': 4 });
    await declare('classic', { 'x-queue-type': 'classic' });
    expect(await deliveries('plain')).toBe(3);
    expect(await deliveries('own')).toBe(5);
    expect(await deliveries('classic')).toBe(UNLIMITED);
    expect(await declare('plain')).toBe('queue.declare-ok plain 0 0');
  });

  it('gives way to a policy', async () => {
    await start(2);
    await declare('q');
    await fetch(`http://127.0.0.1:${String(server.ports.get('amqp-management'))}/api/policies/%2F/p`, {
      method: 'PUT',
      headers: { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json' },
      body: JSON.stringify({ pattern: '^q$', definition: { 'delivery-limit': 5 } }),
    });
    expect(await deliveries('q')).toBe(6);
  });

  it('is applied to stored queues, and removed from them, at the next start', ONE_NODE, async () => {
    await start(-1);
    await declare('q');
    expect(await deliveries('q')).toBe(UNLIMITED);
    await restart(1);
    expect(await deliveries('q')).toBe(2);
    await restart(-1);
    expect(await deliveries('q')).toBe(UNLIMITED);
  });
});
