import { describe, expect, it } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import type { FaultInput } from '../../../src/core/ports/faults.ts';
import {
  amqpLine,
  bodies,
  fifoLine,
  HOUR_MS,
  orderingKeyLine,
  pubSubLine,
  snsLine,
  sqsLine,
  useRig,
} from './drivers.ts';

const rig = useRig();
const FAULTS = '/api/v1/test/faults';

async function listed(): Promise<unknown> {
  return (await rig().http('api', 'GET', FAULTS)).json();
}

describe('the fault routes', () => {
  it('add, list, remove and clear faults, and a reset removes them too', async () => {
    const line = await sqsLine(rig());
    const first = await rig().add({ channel: line.queue, kind: 'error', count: 1 });
    const second = await rig().add({ channel: (await sqsLine(rig())).queue, kind: 'error' });
    await expect(line.send('a')).rejects.toThrow(`injected error (${first.id}): the send was refused`);
    expect(await listed()).toEqual({ faults: [{ ...first, applied: 1 }, second] });
    expect((await rig().http('api', 'DELETE', `${FAULTS}/${first.id}`)).status).toBe(204);
    expect((await rig().http('api', 'DELETE', `${FAULTS}/${first.id}`)).status).toBe(404);
    expect(await listed()).toEqual({ faults: [second] });
    await rig().clear();
    expect(await listed()).toEqual({ faults: [] });
    await rig().add({ channel: line.queue, kind: 'error' });
    await rig().post('api', '/api/v1/test/reset', { keepResources: true });
    expect(await listed()).toEqual({ faults: [] });
  });

  it.each<[object, RegExp]>([
    [{ kind: 'drop' }, /kind: must be one of duplicate, reorder/],
    [{ channel: '' }, /cannot be empty/],
    [{ channel: 'a b' }, /white space/],
    [{ times: 1 }, /times.* is not among/],
    [{ count: 0 }, /count/],
    [{ count: 1.5 }, /count/],
    [{ probability: 0 }, /above 0 and at most 1/],
    [{ probability: 50 }, /above 0 and at most 1/],
    [{ seed: 1 }, /only with a probability/],
    [{ delayMs: 1 }, /only to the kinds delay, reorder/],
    [{ kind: 'delay' }, /delayMs: is required/],
    [{ kind: 'delay', delayMs: 1e12 }, /delayMs/],
    [{ kind: 'duplicate', operation: 'send' }, /only to the kinds error/],
    [{ kind: 'duplicate', channel: 'sqs.orders.fifo' }, /never delivers an acknowledged message again/],
    ...['sqs.orders.fifo', 'sqs.*.fifo', 'sns.a.fifo', 'amqp.default.orders', 'amqp.*', 'orders'].map(
      (channel): [object, RegExp] => [{ kind: 'reorder', channel }, /it delivers in order/],
    ),
  ])('refuse %j', async (fields, reason) => {
    const adding = rig().add({ channel: 'sqs.orders', kind: 'error', ...fields });
    await expect(adding).rejects.toThrow(/HTTP 400/);
    await expect(adding).rejects.toThrow(reason);
    expect(await listed()).toEqual({ faults: [] });
  });

  it('refuse a delay for a log that consumers read directly', async () => {
    const channel = channelName(rig().name());
    await rig().running.broker.change([{ do: 'create-log', channel }]);
    await expect(rig().add({ channel, kind: 'delay', delayMs: 1 })).rejects.toThrow(/Events Store channel/);
  });

  it('limit the number of active faults', () => {
    const add = (): unknown => rig().running.testApi?.faults.add({ channel: 'none', kind: 'error' });
    for (let i = 0; i < 1000; i++) add();
    expect(add).toThrow('1000 faults are active');
  });
});

describe('a fault', () => {
  it('makes the same decisions again with the seed that it reported', async () => {
    const line = await sqsLine(rig());
    const run = async (
      input: Partial<FaultInput>,
    ): Promise<{ seed: number | undefined; results: string }> => {
      await rig().clear();
      const { seed } = await rig().add({ channel: line.queue, kind: 'error', probability: 0.5, ...input });
      let results = '';
      for (let i = 0; i < 16; i++)
        results += await line.send('a').then(
          () => '.',
          () => 'x',
        );
      return { seed, results };
    };
    const first = await run({});
    expect(first.seed).toEqual(expect.any(Number));
    expect(await run({ seed: first.seed })).toEqual(first);
    expect((await run({ seed: 1 })).results).not.toBe((await run({ seed: 2 })).results);
  });

  it('applies by pattern and by alias, and to no other channel', async () => {
    const [aliased, other, queue] = [await sqsLine(rig()), await sqsLine(rig()), await amqpLine(rig())];
    await rig().post('api', '/api/v1/aliases', { alias: 'legacy.orders', channel: aliased.queue });
    await rig().add({ channel: 'legacy.*', kind: 'reorder', delayMs: HOUR_MS });
    await rig().add({ channel: 'amqp.*.line-*', kind: 'duplicate', count: 1 });
    for (const line of [aliased, other, queue]) for (const body of ['a', 'b']) await line.send(body);
    expect(await bodies(aliased)).toEqual(['b', 'a']);
    expect(await bodies(other)).toEqual(['a', 'b']);
    expect(await bodies(queue)).toEqual(['a', 'a', 'b']);
  });

  it('on a topic counts a message once and reaches all its copies', async () => {
    const [one, two] = [await snsLine(rig(), 'shared'), await snsLine(rig(), 'shared')];
    const [three, four] = [await amqpLine(rig(), 'shared'), await amqpLine(rig(), 'shared')];
    for (const line of [one, three]) {
      await rig().add({ channel: line.entry, kind: 'duplicate', count: 1 });
      for (const body of ['a', 'b']) await line.send(body);
    }
    for (const line of [one, two, three, four]) expect((await bodies(line)).sort()).toEqual(['a', 'a', 'b']);
  });
});

describe('duplicate', () => {
  it('applies to a message that is already waiting, and does not need its acknowledgement', async () => {
    const line = await sqsLine(rig());
    await line.send('a');
    await rig().add({ channel: line.queue, kind: 'duplicate' });
    expect([...(await line.receive()), ...(await line.receive()), ...(await line.receive())]).toHaveLength(2);
  });

  it('spares FIFO queues and exactly-once subscriptions', async () => {
    const [fifo, once] = [
      await fifoLine(rig()),
      await pubSubLine(rig(), { enableExactlyOnceDelivery: true }),
    ];
    await expect(rig().add({ channel: once.queue, kind: 'duplicate' })).rejects.toThrow(/HTTP 400/);
    await rig().add({ channel: '*', kind: 'duplicate' });
    for (const line of [fifo, once]) {
      await line.send('a');
      expect(await bodies(line)).toEqual(['a']);
    }
  });

  it('repeats the later messages of an ordering key too', async () => {
    const line = await orderingKeyLine(rig());
    for (const body of ['a', 'b']) await line.send(body);
    await rig().add({ channel: line.queue, kind: 'duplicate', count: 1 });
    expect(await bodies(line)).toEqual(['a', 'b', 'a', 'b']);
  });

  it('does not dead-letter a message that may be delivered only once', async () => {
    const dead = await sqsLine(rig());
    const deadLetterTargetArn = `arn:aws:sqs:us-east-1:000000000000:${dead.queue.slice('sqs.'.length)}`;
    const line = await sqsLine(rig(), {
      RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 }),
    });
    await rig().add({ channel: line.queue, kind: 'duplicate' });
    await line.send('a');
    expect(await bodies(line)).toEqual(['a', 'a']);
    expect(await bodies(dead)).toEqual([]);
  });
});

describe('delay', () => {
  it('holds back only its own FIFO group', async () => {
    const line = await fifoLine(rig());
    await rig().add({ channel: line.queue, kind: 'delay', delayMs: HOUR_MS, count: 1 });
    for (const body of ['a1', 'b1', 'a2']) await line.send(body, body[0]);
    expect(await bodies(line)).toEqual(['b1']);
  });

  it("does not use up a message's TTL", async () => {
    const { channel } = await rig().amqp();
    await channel.assertQueue('short-lived', { messageTtl: HOUR_MS });
    await rig().add({ channel: 'amqp.default.short-lived', kind: 'delay', delayMs: 2 * HOUR_MS });
    channel.sendToQueue('short-lived', Buffer.from('a'));
    await channel.waitForConfirms();
    await rig().advance(2 * HOUR_MS);
    expect(await channel.get('short-lived', { noAck: true })).not.toBe(false);
  });

  it('holds back nothing that is sent after a reset', async () => {
    const line = await amqpLine(rig());
    await rig().add({ channel: line.queue, kind: 'delay', delayMs: HOUR_MS });
    await line.send('a');
    await rig().post('api', '/api/v1/test/reset', { keepResources: true });
    await line.send('b');
    expect(await bodies(line)).toEqual(['b']);
  });
});
