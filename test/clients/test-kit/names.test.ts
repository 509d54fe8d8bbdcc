import { describe, expect, it } from 'vitest';
import { topicName } from '../gcp/clients.ts';
import { PATIENT, startKit, topicArn } from './rig.ts';

const NOW = { timeoutMs: 0 };

/** A broker with the SQS queue `real`, and an AMQP channel. */
async function start(config: object = {}) {
  const mq = await startKit({ connectors: { aws: { queues: ['real'] } }, ...config });
  const amqp = await mq.amqp();
  return {
    mq,
    amqp,
    publish: async (queue: string, body: string | Buffer, options: object = {}) => {
      await amqp.assertQueue(queue);
      amqp.sendToQueue(queue, Buffer.from(body), options);
      await amqp.waitForConfirms();
    },
    alias: async (alias: string, channel: string) =>
      expect((await mq.post('../aliases', JSON.stringify({ alias, channel }))).status).toBeLessThan(300),
  };
}

async function expectMatch(mq: Awaited<ReturnType<typeof startKit>>, query: object) {
  await expect(mq.expectNoMessage({ ...query, ...NOW })).rejects.toThrow('Expected no message');
  return mq.waitForMessage({ ...query, ...NOW });
}

describe('a name that is percent-encoded in its channel', () => {
  it.each([
    ['orders:created', 'orders:created'],
    ['orders:created', 'orders%3Acreated'],
    ['orders:created', '*:created'],
    ['100%', '100%'],
  ])('is found: the queue %s as %s', async (queue, written) => {
    const { mq, publish } = await start();
    await publish(queue, 'x');
    const channel = `amqp.default.${written}`;
    await expectMatch(mq, { channel });
    await expect(mq.waitUntilIdle({ channel, ...NOW })).rejects.toThrow('1 ready');
  });

  it('is not taken for another queue whose name looks encoded', async () => {
    const { mq, amqp, publish } = await start();
    await amqp.assertQueue('a:b');
    await publish('a%3Ab', 'x');
    await mq.expectNoMessage({ channel: 'amqp.default.a%3Ab', ...NOW });
  });
});

describe('another spelling of a channel', () => {
  const connectors = {
    aws: { queues: ['orders', 'line.fifo'], topics: ['news'] },
    amqp: { queues: ['jobs', 'a:b'] },
    pubSub: { topics: ['prices'], subscriptions: [{ name: 'billing', topic: 'prices' }] },
  };

  it('is refused by assertions and faults', async () => {
    const mq = await startKit({ connectors });
    for (const [channel, meant] of [
      ['orders', 'sqs.orders'],
      ['news', 'sns.news'],
      ['SQS.Orders', 'sqs.orders'],
      ['amqp./.jobs', 'amqp.default.jobs'],
      ['amqp./.j*', 'amqp.default.jobs'],
      ['amqp.%2F.jobs', 'amqp.default.jobs'],
      ['amqp..jobs', 'amqp.default.jobs'],
      ['amqp./.a:b', 'amqp.default.a%3Ab'],
      ['gcp.billing', 'gcp.sub.billing'],
      ['pubsub.billing', 'gcp.sub.billing'],
      ['sqs.line.fifo.g.*', 'sqs.line.fifo'],
    ]) {
      const hint = `Did you mean ${meant}?`;
      await expect(mq.expectNoMessage({ channel, ...NOW })).rejects.toThrow(hint);
      await expect(mq.waitUntilIdle({ channel, ...PATIENT })).rejects.toThrow(hint);
      await expect(mq.waitForMessage({ channel, ...NOW })).rejects.toThrow(hint);
      await expect(mq.addFault({ channel, kind: 'error' })).rejects.toThrow(hint);
    }
    expect(mq.listFaults()).toEqual([]);
  });

  it('is refused by a fault also where a wait would match it', async () => {
    const mq = await startKit({ connectors });
    const add = (channel: string) => mq.addFault({ channel, kind: 'error' });
    await expect(add('sqs.line.fifo.g.a')).rejects.toThrow('Did you mean sqs.line.fifo?');
    for (const channel of ['amqp.default.a:b', 'amqp.default.a%3Ab'])
      expect(await add(channel)).toMatchObject({ channel });
    for (const channel of ['sqs.later', 'amqp.other.jobs'])
      await expect(add(channel)).rejects.toThrow('Nothing is named');
  });
});

describe('an alias', () => {
  it('shows the attributes and the body as its own protocol does', async () => {
    const { mq, amqp, publish, alias } = await start();
    await alias('amqp.default.second', 'sqs.real');
    await publish('second', Buffer.from([0, 65, 66]), { headers: { h: 'v' }, correlationId: 'c' });
    await amqp.get('second', { noAck: true });
    const query = { attributes: { h: 'v', 'correlation-id': 'c' }, text: 'AB' };
    for (const more of [{ channel: 'amqp.default.second' }, { channel: 'amqp.*', event: 'acked' }, {}])
      expect((await expectMatch(mq, { ...query, ...more })).attributes).toEqual({ h: 'v' });
    await expectMatch(mq, { channel: 'sqs.real', attributes: { h: 'v', 'amqp.correlation-id': 'c' } });
    await mq.expectNoMessage({ channel: 'sqs.real', attributes: { 'correlation-id': 'c' }, ...NOW });
    await mq.expectNoMessage({ ...query, count: 2, ...NOW });
  });

  it('shows SQS attributes in an AMQP queue', async () => {
    const { mq, amqp, alias } = await start();
    await amqp.assertQueue('q');
    await alias('sqs.second', 'amqp.default.q');
    await mq.sqs.createQueue({ QueueName: 'second' });
    await mq.send('second', 'x', { MessageAttributes: { k: { DataType: 'String', StringValue: 'v' } } });
    await expectMatch(mq, { channel: 'sqs.second', attributes: { k: 'v' } });
    expect((await expectMatch(mq, { channel: 'sqs.second' })).attributes).toEqual({ k: 'v' });
  });

  it('cannot show the attributes of a message that is older than itself', async () => {
    const { mq, alias } = await start();
    await mq.send('real', 'x');
    await alias('second', 'sqs.real');
    await expectMatch(mq, { channel: 'second', text: 'x' });
    await expect(mq.expectNoMessage({ channel: 'second', attributes: { k: 'v' }, ...NOW })).rejects.toThrow(
      /Cannot know.*alias/,
    );
  });

  it("shows the AMQP headers in a native message's metadata", async () => {
    const { mq, publish, alias } = await start({ connectors: { native: { queues: ['n'] } } });
    await alias('amqp.default.second', 'n');
    await publish('second', 'x', { headers: { h: 'v' } });
    await expectMatch(mq, { channel: 'n', attributes: { h: 'v' } });
  });

  it('is matched by a pattern', async () => {
    const { mq, publish, alias } = await start();
    await alias('amqp.default.second', 'sqs.real');
    await publish('second', 'via');
    await expectMatch(mq, { channel: 'amqp.default.*', body: 'via' });
    await expect(mq.waitUntilIdle({ channel: 'amqp.default.sec*', ...NOW })).rejects.toThrow('1 ready');
  });

  it('is not certain when only its own name is traced', async () => {
    const { mq, alias } = await start({ trace: { channels: 'amqp.*' } });
    await alias('amqp.default.second', 'sqs.real');
    for (const channel of ['amqp.default.second', 'amqp.default.*'])
      await expect(mq.expectNoMessage({ channel, ...NOW })).rejects.toThrow('TRACE_CHANNELS');
  });
});

describe('a name that no attribute has stands for a property', () => {
  it('in AMQP queues and exchanges', async () => {
    const { mq, amqp } = await start();
    await amqp.assertQueue('q');
    await amqp.bindQueue('q', 'amq.direct', 'key');
    amqp.publish('amq.direct', 'key', Buffer.from('x'), {
      correlationId: 'c',
      type: 'p',
      headers: { type: 'h' },
    });
    await amqp.waitForConfirms();
    const attributes = { 'correlation-id': 'c', routingKey: 'key', exchange: 'amq.direct', type: 'h' };
    for (const channel of ['amqp.default.q', 'amqp.default.amq.direct']) {
      await expectMatch(mq, { channel, attributes });
      await mq.expectNoMessage({ channel, attributes: { type: 'p' }, ...NOW });
    }
  });

  it('in the other protocols', async () => {
    const mq = await startKit({
      connectors: {
        aws: { queues: ['q.fifo'], topics: [{ name: 't.fifo', subscriptions: ['q.fifo'] }] },
        pubSub: { topics: ['topic'], subscriptions: [{ name: 'sub', topic: 'topic' }] },
      },
    });
    const fifo = { MessageGroupId: 'g', MessageDeduplicationId: 'd' };
    await mq.sns.publish({ TopicArn: topicArn('t.fifo'), Message: 'x', ...fifo });
    for (const channel of ['sns.t.fifo', 'sqs.q.fifo'])
      await expectMatch(mq, { channel, attributes: { groupId: 'g', MessageDeduplicationId: 'd' } });
    const messages = [{ data: Buffer.from('x'), orderingKey: 'k' }];
    await mq.gcp().publisher.publish({ topic: topicName('topic'), messages });
    for (const channel of ['gcp.topic', 'gcp.sub.sub'])
      await expectMatch(mq, { channel, attributes: { groupId: 'k' } });
    for (const path of ['queue/send', 'send/event']) {
      await fetch(`http://127.0.0.1:${mq.ports['native-rest']}/${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ Channel: 'n', ClientID: 'c', Metadata: path, Body: btoa('x') }),
      });
      await expectMatch(mq, { event: 'published', attributes: { clientId: 'c', metadata: path } });
    }
  });
});
