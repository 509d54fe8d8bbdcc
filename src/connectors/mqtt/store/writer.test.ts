import { expect, it } from 'vitest';
import { message, named, Partitions } from '../../../../test/support/core/peer-brokers.ts';
import { Writer } from './writer.ts';

it('fails only the write of a batch whose lease has ended, and keeps the order of the others', async () => {
  const partitions = await Partitions.open({});
  for (const name of ['source', 'target']) await partitions.queue(name, 1);
  const broker = partitions.at(1);
  const take = (name: string) =>
    broker.receive({ channel: named(name), max: 9, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } });
  const bodiesIn = async (name: string) =>
    (await take(name)).map((one) => Buffer.from(one.message.body).toString());
  await broker.send([message('source', 'ended'), message('source', 'held')], { form: 'send' });
  const [ended, held] = await take('source');
  await broker.settle({ tokens: [ended!], settlement: { kind: 'nack', cause: 'failed', to: 'origin' } });

  const writer = new Writer(undefined as never, broker, undefined as never, () => undefined);
  const outcomes = await Promise.allSettled([
    writer.store([message('target', 'first')]),
    writer.store([message('target', 'ended')], [ended!]),
    writer.store([message('target', 'held')], [held!]),
    writer.store([message('target', 'last')]),
  ]);

  const stored = { status: 'fulfilled' };
  expect(outcomes).toMatchObject([stored, { reason: { kind: 'lease-lost' } }, stored, stored]);
  expect(await bodiesIn('target')).toEqual(['first', 'held', 'last']);
  expect(broker.holds(held!)).toBe(false);
  expect(await bodiesIn('source')).toEqual(['ended']);
});
