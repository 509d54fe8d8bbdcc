import {
  ChangeMessageVisibilityCommand,
  DeleteQueueCommand,
  SendMessageBatchCommand,
} from '@aws-sdk/client-sqs';
import { createHash } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { urlOf } from '../../support/broker/server.ts';
import { bodies } from './aws-server.ts';
import { queueArn } from './sns-rig.ts';
import { EVENTUALLY, startHandler, startWithTriggers, type Invoked, type Reply } from './trigger-rig.ts';

type Options = Partial<NonNullable<ConfigOverrides['triggers']>[number]>;

const EMULATOR_PATH = '/2015-03-31/functions/function/invocations';
const FIFO = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
const redrive = (maxReceiveCount: number, queue = 'dead'): Record<string, string> => ({
  RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn(queue), maxReceiveCount }),
});
const receiveCounts = ({ records }: Invoked): readonly (string | undefined)[] =>
  records.map(({ attributes }) => attributes['ApproximateReceiveCount']);

/** A trigger on the queue `orders`, which is created after the start, as are its dead-letter queues. */
async function start(options: Options = {}, attributes: Record<string, string> = {}, path = '/handler') {
  const handler = await startHandler();
  const isFifo = 'FifoQueue' in attributes;
  const queue = isFifo ? 'orders.fifo' : 'orders';
  const rig = await startWithTriggers({ triggers: [{ queue, url: handler.url + path, ...options }] });
  const dead = await rig.queues.create(isFifo ? FIFO : {}, 'dead');
  const url = await rig.queues.create(attributes, 'orders');
  /** Sends one batch. In a FIFO queue, the first letter of a body is its group. */
  const send = (...texts: readonly string[]): Promise<unknown> => {
    const Entries = texts.map((MessageBody, i) => ({
      Id: String(i),
      MessageBody,
      ...(isFifo && { MessageGroupId: MessageBody.charAt(0) }),
    }));
    return rig.aws.sqs.send(new SendMessageBatchCommand({ QueueUrl: url, Entries }));
  };
  return { ...rig, handler, url, dead, send };
}

describe('the event of a trigger', () => {
  it("is Lambda's SQS event, and a success deletes its messages", async () => {
    const { handler, queues, aws, url, clock, untilCounter } = await start({}, FIFO);
    const sent = await queues.send(url, 'héllo', {
      MessageGroupId: 'g',
      MessageDeduplicationId: 'd',
      MessageAttributes: {
        n: { DataType: 'Number', StringValue: '7' },
        b: { DataType: 'Binary', BinaryValue: Uint8Array.of(0, 255) },
      },
    });
    const call = await handler.next();
    const lists = { stringListValues: [], binaryListValues: [] };
    expect(call.records).toEqual([
      {
        messageId: sent.MessageId,
        receiptHandle: expect.any(String) as string,
        body: 'héllo',
        attributes: {
          ApproximateReceiveCount: '1',
          SentTimestamp: String(clock.now()),
          SenderId: 'AKIDEXAMPLE',
          ApproximateFirstReceiveTimestamp: expect.stringMatching(/^\d{13}$/) as string,
          SequenceNumber: sent.SequenceNumber,
          MessageGroupId: 'g',
          MessageDeduplicationId: 'd',
        },
        messageAttributes: {
          n: { stringValue: '7', dataType: 'Number', ...lists },
          b: { binaryValue: 'AP8=', dataType: 'Binary', ...lists },
        },
        md5OfMessageAttributes: sent.MD5OfMessageAttributes,
        md5OfBody: createHash('md5').update('héllo').digest('hex'),
        eventSource: 'aws:sqs',
        eventSourceARN: queueArn('orders.fifo'),
        awsRegion: 'kubemq',
      },
    ]);
    call.reply({ body: 'OK' });
    await aws.untilCounts(url, 0, 0);
    await untilCounter('trigger_messages_deleted', 1);
  });

  it('holds at most 6 MB, and the rest follows without an extra receive', async () => {
    const { handler, send } = await start({ maximumBatchingWindowInSeconds: 60, batchSize: 4 });
    // Each quote takes two bytes in the event.
    for (let i = 0; i < 4; i++) await send('"'.repeat(900_000));
    const first = await handler.next();
    expect(first.records).toHaveLength(3);
    expect(first.bytes).toBeLessThanOrEqual(6 * 1024 * 1024);
    await send('a', 'b', 'c');
    expect(receiveCounts(await handler.next())).toEqual(['1', '1', '1', '1']);
  });

  it('has only the messages that match a filter, and the others are deleted', async () => {
    const filters = [
      { pattern: { body: { total: [{ numeric: ['>', 9] }] } } },
      { pattern: '{"body":["x"]}' },
    ];
    const { handler, send, aws, url, untilCounter } = await start({ filterCriteria: { filters } });
    await send('{"total":10}', '{"total":9}', 'x', 'y');
    expect((await handler.next()).bodies).toEqual(['{"total":10}', 'x']);
    await aws.untilCounts(url, 0, 2);
    await untilCounter('trigger_messages_filtered', 2);
  });
});

describe('batching', () => {
  it('sends a full batch of more than 10 at once, and a partial one when the window ends', async () => {
    const options = { batchSize: 12, maximumBatchingWindowInSeconds: 20 };
    const { handler, send, aws, url, clock } = await start(options, { VisibilityTimeout: '5' });
    await send(...'0123456789'.split(''));
    await send('a', 'b', 'c');
    const full = await handler.next();
    expect(full.bodies.join('')).toBe('0123456789ab');
    full.reply();
    await aws.untilCounts(url, 0, 1);
    clock.advance(19_999);
    await send('d');
    await aws.untilCounts(url, 0, 2);
    clock.advance(1);
    const partial = await handler.next();
    expect(partial.bodies).toEqual(['c', 'd']);
    // The window is longer than the visibility timeout, which starts only now.
    expect(receiveCounts(partial)).toEqual(['1', '1']);
  });

  it.each([
    ['maximumConcurrency', { maximumConcurrency: 2 }, '/handler', 2],
    ['the runtime interface emulator', {}, EMULATOR_PATH, 1],
  ])('keeps to the limit of %s', async (_, options, path, limit) => {
    const { handler, send, aws, url } = await start({ ...options, batchSize: 1 }, {}, path);
    await send('a', 'b', 'c', 'd');
    await vi.waitUntil(() => handler.calls.length === limit, EVENTUALLY);
    await aws.untilCounts(url, 4 - limit, limit);
    handler.calls[0]?.reply();
    await vi.waitUntil(() => handler.calls.length === limit + 1, EVENTUALLY);
    await aws.untilCounts(url, 3 - limit, limit);
  });

  it("shares a function's concurrency between its triggers, and waiting costs no receive", async () => {
    const handler = await startHandler();
    const { queues, aws, clock } = await startWithTriggers({
      functions: [{ name: 'Work', endpoint: handler.url, reservedConcurrentExecutions: 1 }],
      triggers: [
        { queue: 'slow', function: 'Work' },
        { queue: queueArn('quick'), function: 'Work' },
      ],
    });
    await queues.send(await queues.create({}, 'slow'), 'a');
    const first = await handler.next();
    expect(first.path).toBe('/2015-03-31/functions/Work/invocations');
    const quick = await queues.create({ VisibilityTimeout: '1' }, 'quick');
    await queues.send(quick, 'b');
    await aws.untilCounts(quick, 0, 1);
    clock.advance(10_000);
    await aws.untilCounts(quick, 0, 1);
    expect(handler.calls).toHaveLength(1);
    first.reply();
    expect(receiveCounts(await handler.next())).toEqual(['1']);
  });
});

describe('a failing handler', () => {
  it.each<[string, Reply | 'crash']>([
    ['an error status', { status: 500 }],
    ['X-Amz-Function-Error', { headers: { 'X-Amz-Function-Error': 'Unhandled' }, body: '{}' }],
    ["the emulator's error document", { body: '{"errorType":"Error","errorMessage":"no"}' }],
    ["the emulator's timeout", { body: 'Task timed out after 3.00 seconds' }],
    ['an unknown itemIdentifier', { body: '{"batchItemFailures":[{"itemIdentifier":"x"}]}' }],
    ['a closed connection', 'crash'],
  ])('gets the batch again after the visibility timeout: %s', async (_, reply) => {
    const { handler, send, aws, url, clock, untilCounter } = await start({}, {}, EMULATOR_PATH);
    await send('a', 'b');
    const call = await handler.next();
    if (reply === 'crash') call.crash();
    else call.reply(reply);
    await untilCounter('trigger_messages_failed', 2);
    clock.advance(29_999);
    await aws.untilCounts(url, 0, 2);
    expect(handler.calls).toHaveLength(1);
    clock.advance(1);
    expect(receiveCounts(await handler.next())).toEqual(['2', '2']);
  });

  it('gets only the reported items again, until the redrive policy moves them', async () => {
    const { handler, send, aws, queues, url, dead, clock, untilCounter } = await start({}, redrive(2));
    await send('good', 'bad');
    for (const [i, expected] of [['good', 'bad'], ['bad']].entries()) {
      const call = await handler.next();
      expect(call.bodies).toEqual(expected);
      call.fail('bad');
      await untilCounter('trigger_messages_failed', i + 1);
      clock.advance(30_000);
    }
    await aws.untilCounts(dead, 1, 0);
    await aws.untilCounts(url, 0, 0);
    expect(bodies(await queues.receive(dead))).toEqual(['bad']);
  });

  it('holds back the rest of a FIFO group, without counting its receives', async () => {
    const attributes = { ...FIFO, ...redrive(1, 'dead.fifo') };
    const { handler, send, aws, queues, url, dead, clock, untilCounter } = await start({}, attributes);
    await send('a1', 'a2', 'a3', 'b1');
    (await handler.next()).fail('a2');
    await untilCounter('trigger_messages_deleted', 2);
    await aws.untilCounts(url, 1, 1);
    clock.advance(30_000);
    const again = await handler.next();
    expect([again.bodies, receiveCounts(again)]).toEqual([['a3'], ['1']]);
    expect(bodies(await queues.receive(dead))).toEqual(['a2']);
  });

  it('may choose when a message returns, with its receipt handle', async () => {
    const { handler, send, aws, url, clock, untilCounter } = await start();
    await send('a');
    const call = await handler.next();
    const input = { QueueUrl: url, ReceiptHandle: call.records[0]?.receiptHandle, VisibilityTimeout: 2 };
    await aws.sqs.send(new ChangeMessageVisibilityCommand(input));
    call.fail('a');
    await untilCounter('trigger_messages_failed', 1);
    clock.advance(2_000);
    expect(receiveCounts(await handler.next())).toEqual(['2']);
  });

  it('is cut off at its timeout, and its messages stay hidden until then', async () => {
    const rig = await start({ timeout: 10 }, { VisibilityTimeout: '2' });
    await rig.send('a');
    await rig.handler.next();
    rig.clock.advance(9_999);
    await rig.aws.untilCounts(rig.url, 0, 1);
    expect(rig.handler.calls).toHaveLength(1);
    rig.clock.advance(1);
    expect(receiveCounts(await rig.handler.next())).toEqual(['2']);
    await rig.untilCounter('function_errors', 1);
    expect(rig.warnings.join()).toContain('no response within 10000 ms');
  });
});

describe('an unavailable handler', () => {
  it('costs no receives, is logged once, and gets its messages when it is back', async () => {
    const port = await freePort();
    const rig = await start(
      { url: `http://127.0.0.1:${port}/`, maximumConcurrency: 1 },
      { ...redrive(1), VisibilityTimeout: '900' },
    );
    await rig.send('a');
    await rig.untilCounter('function_unavailable', 1);
    for (let i = 0; i < 5; i++) {
      await rig.aws.untilCounts(rig.url, 1, 0);
      rig.clock.advance(60_000);
    }
    const handler = await startHandler(port);
    await rig.advanceUntil(() => handler.calls.length > 0, 100);
    expect(receiveCounts(await handler.next())).toEqual(['1']);
    expect(rig.warnings.filter((line) => line.includes('handler is unavailable'))).toHaveLength(1);
  });

  it('includes an Invoke API that lacks the function', async () => {
    const attributes = { ...redrive(1), VisibilityTimeout: '900' };
    const { handler, send, advanceUntil } = await start({}, attributes, EMULATOR_PATH);
    await send('a');
    (await handler.next()).reply({ status: 404 });
    await advanceUntil(() => handler.calls.length > 1, 50);
    expect(receiveCounts(await handler.next())).toEqual(['1']);
  });

  it('includes a host name that the allow-list refuses', async () => {
    const handler = await startHandler();
    const { queues, aws, warnings, untilCounter } = await startWithTriggers({
      connectors: { aws: { webhookAllow: 'public' } },
      triggers: [
        { queue: 'orders', url: handler.url.replace('127.0.0.1', 'localhost'), maximumConcurrency: 1 },
      ],
    });
    await vi.waitFor(
      () =>
        expect(warnings.join()).toContain(
          'will wait, because the host is not allowed by CONNECTORS_AWS_WEBHOOK_ALLOW',
        ),
      EVENTUALLY,
    );
    const url = await queues.create({}, 'orders');
    await queues.send(url, 'a');
    await untilCounter('function_unavailable', 1);
    await aws.untilCounts(url, 1, 0);
    expect(handler.calls).toEqual([]);
  });
});

describe('a trigger', () => {
  it('shows its handler and the result in message events', async () => {
    const { handler, send, running, untilCounter } = await start({}, {}, '/handler?key=secret');
    const delivered: unknown[] = [];
    running.events.attach(({ event, resource, consumer, attempt, status, reason }) => {
      if (event === 'delivered') delivered.push({ resource, consumer, attempt, status, reason });
    });
    await send('good', 'bad');
    (await handler.next()).fail('bad');
    await untilCounter('trigger_messages_failed', 1);
    const shared = { resource: 'sqs.orders', consumer: `${handler.url}/handler`, attempt: 1, status: 200 };
    expect(delivered).toEqual([shared, { ...shared, reason: 'listed in batchItemFailures' }]);
  });

  it('follows a queue that is deleted and created again', async () => {
    const { handler, send, aws, queues, url, untilCounter } = await start();
    await send('old');
    const old = await handler.next();
    await aws.sqs.send(new DeleteQueueCommand({ QueueUrl: url }));
    await queues.create({}, 'orders');
    await send('new');
    expect((await handler.next()).bodies).toEqual(['new']);
    old.reply();
    await untilCounter('function_invocations', 1);
    await aws.untilCounts(url, 0, 1);
  });

  it('goes on after a reset, with the region that clients use in its events', async () => {
    const handler = await startHandler();
    const { running, queues } = await startWithTriggers({
      testApi: { enable: true },
      connectors: { aws: { requestRegion: true, queues: [{ name: 'orders' }] } },
      triggers: [{ queue: 'orders', url: handler.url }],
    });
    await queues.send('orders', 'before');
    await handler.next();
    const reset = await fetch(`${urlOf(running, 'api')}/api/v1/test/reset`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: '{}',
    });
    expect(reset.status).toBe(200);
    await queues.send('orders', 'after');
    expect((await handler.next()).records).toMatchObject([
      { body: 'after', awsRegion: 'us-east-1', eventSourceARN: 'arn:aws:sqs:us-east-1:000000000000:orders' },
    ]);
  });

  it('ends its running call at a reset', async () => {
    const handler = await startHandler();
    const { running, queues } = await startWithTriggers({
      testApi: { enable: true },
      connectors: { aws: { queues: [{ name: 'orders' }] } },
      triggers: [{ queue: 'orders', url: handler.url }],
    });
    await queues.send('orders', 'before');
    const { closed } = await handler.next();
    await new AdminApi(running).call('POST', 'test/reset', {});
    await closed;
    await queues.send('orders', 'after');
    expect((await handler.next()).bodies).toEqual(['after']);
  });

  const url = 'http://127.0.0.1:1/';
  it.each<[ConfigOverrides, RegExp]>([
    [{ triggers: [{ queue: 'q' }] }, /needs either function or url/],
    [{ triggers: [{ queue: 'q', function: 'f' }] }, /triggers\[0\] \(q\): there is no function 'f'/],
    [{ triggers: [{ queue: 'q.fifo', url, batchSize: 11 }] }, /batchSize of at most 10/],
    [{ functions: [{ name: 'f' }] }, /needs either endpoint or url/],
    [{ functions: [1, 2].map(() => ({ name: 'f', url })) }, /functions\[1\] \(f\): an earlier function/],
    [
      { triggers: [{ queue: 'q', url, filterCriteria: { filters: [{ pattern: '{"body":1}' }] } }] },
      /triggers\[0\] \(q\): filterCriteria.filters\[0\].pattern is invalid/,
    ],
  ])('stops the start when its configuration is invalid: %j', async (config, error) => {
    await expect(startWithTriggers(config)).rejects.toThrow(error);
  });
});
