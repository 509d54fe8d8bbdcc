import { once } from 'node:events';
import rhea, { type EventContext } from 'rhea';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BrokerError, NOT_ADMITTED } from '../../../src/core/errors.ts';
import { QueueService } from '../../../src/core/queue/queue-service.ts';
import { startDev } from '../../support/broker/dev.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';

async function start() {
  const { running } = await startDev();
  const { port } = running.address('amqp');
  const client = await LinkClient.connect(port);
  onTestFinished(() => {
    client.wire.destroy();
    vi.restoreAllMocks();
  });
  return { running, port, client };
}

describe('an AMQP 1.0 receiver', { timeout: 60_000 }, () => {
  it.each([
    ['/queue/jobs', 'settle'],
    ['queues/jobs', 'settle'],
    ['queues/jobs', 'receive'],
  ] as const)('of rhea on %s goes on after the node could not %s', async (address, call) => {
    const { port, client } = await start();
    const sender = await client.sender(address);
    await sender.send('first');
    vi.spyOn(QueueService.prototype, call).mockRejectedValueOnce(new BrokerError('unavailable', 'Not now'));
    const connection = rhea.create_container().connect({ host: '127.0.0.1', port });
    connection.on('disconnected', () => undefined);
    const receiver = connection.open_receiver(address);
    const error = await new Promise((resolve) => {
      connection.on('connection_error', (context: EventContext) => resolve(context.error));
      receiver.on('receiver_error', () => resolve(receiver.error));
    });
    expect(error).toMatchObject({ condition: 'amqp:connection:forced' });
    await Promise.all([once(receiver, 'message'), sender.send('second')]);
    connection.close();
    await once(connection, 'connection_close');
  });

  it('ends alone if a resource alarm refuses it', async () => {
    const { client } = await start();
    const alarm = new BrokerError('unavailable', 'No room', NOT_ADMITTED);
    vi.spyOn(QueueService.prototype, 'receive').mockRejectedValueOnce(alarm);
    expect((await (await client.receiver('queues/jobs')).grant(1).end()).scope).toBe('link');
  });

  it.each(['events/a', 'events-store/a', 'commands/a'])(
    'on %s stays attached until a stopping broker closes the connection',
    async (address) => {
      const { running, client } = await start();
      const receiver = await client.receiver(address);
      await running.stop();
      expect((await receiver.end()).message).toMatch(/^connection amqp:connection:forced/);
    },
  );
});

it('releases a message whose queue is deleted before it is stored', async () => {
  const { port, client } = await start();
  const raw = await RawAmqp.open(port);
  await raw.declare('jobs', { durable: true });
  await raw.bind('jobs', 'amq.direct', 'k');
  const sender = await client.sender('/exchanges/amq.direct/k');
  vi.spyOn(QueueService.prototype, 'send').mockImplementationOnce(async function (
    this: QueueService,
    ...args
  ) {
    await raw.call(1, 'queue.delete', {
      ticket: 0,
      queue: 'jobs',
      ifUnused: false,
      ifEmpty: true,
      nowait: false,
    });
    return this.send(...args, { form: 'send' });
  });
  expect(await sender.send('m')).toMatchObject({ kind: 'released' });
  await raw.close();
});
