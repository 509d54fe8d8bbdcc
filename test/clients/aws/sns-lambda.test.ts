import { SubscribeCommand, UnsubscribeCommand } from '@aws-sdk/client-sns';
import { describe, expect, it } from 'vitest';
import { freePort } from '../../support/harness/free-port.ts';
import { Journeys } from '../../support/console/journeys.ts';
import { refusal } from './aws-server.ts';
import { ACCOUNT, queueArn } from './sns-rig.ts';
import { startHandler, startWithTriggers } from './trigger-rig.ts';

const TopicArn = `arn:aws:sns:${ACCOUNT}:events`;
const FUNCTION_ARN = 'arn:aws:lambda:us-east-1:000000000000:function:Notify';

/** The function `Notify`, subscribed to the topic `events` with one retry and the dead-letter queue `dead`. */
function startSubscribed(endpoint: string) {
  const attributes = {
    RedrivePolicy: { deadLetterTargetArn: queueArn('dead') },
    DeliveryPolicy: { healthyRetryPolicy: { numRetries: 1, minDelayTarget: 1, maxDelayTarget: 1 } },
  };
  const topics = [{ name: 'events', subscriptions: [{ function: 'Notify', attributes }] }];
  return startWithTriggers({
    functions: [{ name: 'Notify', endpoint }],
    connectors: { aws: { queues: [{ name: 'dead' }], topics } },
  });
}

describe('an SNS subscription with the protocol lambda', () => {
  it('gets a message of 1 MiB from a topic that allows it', async () => {
    const handler = await startHandler();
    const { aws } = await startWithTriggers({ functions: [{ name: 'Notify', endpoint: handler.url }] });
    await aws.topics.create({ MaximumMessageSize: '262145' }, 'events');
    await aws.sns.send(new SubscribeCommand({ TopicArn, Protocol: 'lambda', Endpoint: FUNCTION_ARN }));
    await aws.topics.set(TopicArn, 'MaximumMessageSize', '1048576');
    const Message = 'x'.repeat(1_048_576);
    await aws.topics.publish(TopicArn, Message);
    expect((await handler.next()).records).toMatchObject([{ Sns: { Message } }]);
  });

  it("sends Lambda's SNS event, and refuses what it cannot deliver", async () => {
    const handler = await startHandler();
    const { aws, clock, running } = await startWithTriggers({
      functions: [{ name: 'Notify', endpoint: handler.url }],
    });
    await aws.topics.create({}, 'events');
    const subscribe = (Endpoint: string, Attributes = {}) =>
      aws.sns.send(new SubscribeCommand({ TopicArn, Protocol: 'lambda', Endpoint, Attributes }));
    expect((await refusal(subscribe(`${FUNCTION_ARN}2`))).message).toContain(
      "there is no function 'Notify2'",
    );
    expect((await refusal(subscribe('Notify'))).message).toContain('Lambda endpoint ARN');
    expect((await refusal(subscribe(FUNCTION_ARN, { RawMessageDelivery: 'true' }))).message).toContain(
      'does not support raw message delivery',
    );

    const { SubscriptionArn } = await subscribe(`${FUNCTION_ARN}:live`);
    const MessageAttributes = {
      kind: { DataType: 'String', StringValue: 'order' },
      total: { DataType: 'Number', StringValue: '7' },
      tags: { DataType: 'String.Array', StringValue: '["a"]' },
      key: { DataType: 'Binary', BinaryValue: Uint8Array.of(0) },
    };
    const { MessageId } = await aws.topics.publish(TopicArn, 'hello', { MessageAttributes });
    const call = await handler.next();
    expect(call.path).toBe('/2015-03-31/functions/Notify/invocations');
    expect(call.records).toEqual([
      {
        EventSource: 'aws:sns',
        EventVersion: '1.0',
        EventSubscriptionArn: SubscriptionArn,
        Sns: {
          Type: 'Notification',
          MessageId,
          TopicArn,
          Subject: null,
          Message: 'hello',
          Timestamp: new Date(clock.now()).toISOString(),
          SignatureVersion: '1',
          Signature: expect.any(String) as string,
          SigningCertUrl: expect.stringMatching(/\.pem$/) as string,
          UnsubscribeUrl: expect.stringContaining('Action=Unsubscribe') as string,
          MessageAttributes: {
            kind: { Type: 'String', Value: 'order' },
            total: { Type: 'String', Value: '7' },
            tags: { Type: 'String', Value: '["a"]' },
            key: { Type: 'Binary', Value: 'AA==' },
          },
        },
      },
    ]);
    await aws.sns.send(new UnsubscribeCommand({ SubscriptionArn }));
    expect(running.broker.queues('sns.events')).toEqual([]);
  });

  it('waits while the function is down, then retries its errors and dead-letters the message', async () => {
    const port = await freePort();
    const { aws, clock, running, advanceUntil, untilCounter, counter } = await startSubscribed(
      `http://127.0.0.1:${port}`,
    );
    const journeys = new Journeys(running.events);
    const { MessageId } = await aws.topics.publish(TopicArn, 'hello');
    await untilCounter('function_unavailable', 1);
    await journeys.reaches(MessageId, [
      'published sns.events',
      expect.stringContaining('enqueued sns.events'),
      'delivered sns.events: endpoint did not answer (ECONNREFUSED); the message waits until the handler is available',
    ]);
    clock.advance(3_600_000);
    const handler = await startHandler(port, (call) =>
      call.reply({ headers: { 'X-Amz-Function-Error': 'Unhandled' } }),
    );
    await advanceUntil(async () => (await counter('webhook_dead_lettered')) === 1, 500);
    expect(handler.calls).toHaveLength(2);
    const [deadLetter] = await aws.queues.receive('dead');
    expect(JSON.parse(deadLetter?.Body ?? '')).toMatchObject({ Message: 'hello' });
    expect(journeys.lines(MessageId)).toContain(
      'delivered sns.events: endpoint answered 200 (function error: Unhandled), attempt 2 of 2',
    );
  });
});
