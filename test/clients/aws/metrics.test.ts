import { expect, it, onTestFinished } from 'vitest';
import { metricsOf, startServer, urlOf } from '../../support/broker/server.ts';

it('keeps the messages of a deleted queue in the counters, and times the operations', async () => {
  const server = await startServer({ alone: true });
  onTestFinished(() => server.stop());
  const sqs = async (operation: string, input: object): Promise<void> => {
    const headers = {
      'x-amz-target': `AmazonSQS.${operation}`,
      'content-type': 'application/x-amz-json-1.0',
    };
    const response = await fetch(urlOf(server, 'aws'), {
      method: 'POST',
      headers,
      body: JSON.stringify(input),
    });
    expect(response.status, await response.text()).toBe(200);
  };
  const QueueUrl = `${urlOf(server, 'aws')}/000000000000/short-lived`;
  await sqs('CreateQueue', { QueueName: 'short-lived' });
  await sqs('SendMessage', { QueueUrl, MessageBody: 'a' });
  await sqs('SendMessage', { QueueUrl, MessageBody: 'b' });
  await sqs('DeleteQueue', { QueueUrl });

  expect((await metricsOf(server)).split('\n')).toEqual(
    expect.arrayContaining([
      'polymq_message_events_total{event="sent"} 2',
      'polymq_connector_events_total{connector="aws",event="requests"} 4',
      'polymq_aws_operation_duration_seconds_count{service="sqs",operation="SendMessage"} 2',
    ]),
  );
});
