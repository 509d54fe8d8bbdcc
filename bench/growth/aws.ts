import { each, pages, type Client, type Kind, type Phase } from './client.ts';

const ACCOUNT = '000000000000';
const url = (name: string): string => `http://127.0.0.1/${ACCOUNT}/${name}`;
const arn = (service: string, name: string): string => `arn:aws:${service}:kubemq:${ACCOUNT}:${name}`;
const TOPIC = { TopicArn: arn('sns', 'topic') };
const FIFO = { QueueUrl: url('queue.fifo') };

function texts(xml: string, element: string): string[] {
  return [...xml.matchAll(new RegExp(`<${element}>([^<]*)`, 'g'))].map(([, text = '']) => text);
}

function snsPages(action: string, input: Readonly<Record<string, string>> = {}): Phase {
  return pages(async (client, token) => {
    const xml = await client.sns(action, { ...input, ...(token !== '' && { NextToken: token }) });
    return { count: texts(xml, 'TopicArn').length, token: texts(xml, 'NextToken')[0] };
  });
}

/** Subscription ARNs by queue name. */
const subscriptions = new Map<string, string>();

const createFifoQueue: Phase = (client) =>
  client.sqs('CreateQueue', { QueueName: 'queue.fifo', Attributes: { FifoQueue: 'true' } });

function sendFifo(client: Client, group: string, id: string): Promise<unknown> {
  return client.sqs('SendMessage', {
    ...FIFO,
    MessageBody: id,
    MessageGroupId: group,
    MessageDeduplicationId: id,
  });
}

async function receiveAndDelete(client: Client): Promise<void> {
  const { Messages: [message] = [] } = await client.sqs<{ Messages?: { ReceiptHandle: string }[] }>(
    'ReceiveMessage',
    FIFO,
  );
  await client.sqs('DeleteMessage', { ...FIFO, ReceiptHandle: message?.ReceiptHandle });
}

/** Creates schedules that are not due for more than a year. */
export const createSchedules: Phase = each((client, name) =>
  client.json('aws', `POST /schedules/${name}`, {
    ScheduleExpression: `cron(0 0 1 1 ? ${new Date().getUTCFullYear() + 2})`,
    FlexibleTimeWindow: { Mode: 'OFF' },
    Target: { Arn: arn('sqs', 'queue'), RoleArn: `arn:aws:iam::${ACCOUNT}:role/any`, Input: name },
  }),
);

export const AWS_KINDS: Readonly<Record<string, Kind>> = {
  'sqs-queues': {
    create: each((client, name) => client.sqs('CreateQueue', { QueueName: name })),
    list: pages(async (client, token) => {
      const input = { MaxResults: 100, ...(token !== '' && { NextToken: token }) };
      const page = await client.sqs<{ QueueUrls: string[]; NextToken?: string }>('ListQueues', input);
      return { count: page.QueueUrls.length, token: page.NextToken };
    }),
    use: each(async (client, name) => {
      await client.sqs('SendMessage', { QueueUrl: url(name), MessageBody: name });
      await client.sqs('ListQueues', { QueueNamePrefix: name, MaxResults: 1 });
      await client.sqs('ListDeadLetterSourceQueues', { QueueUrl: url(name) });
    }),
    delete: each((client, name) => client.sqs('DeleteQueue', { QueueUrl: url(name) })),
  },
  'sns-topics': {
    sizeMax: 100_000,
    create: each((client, name) => client.sns('CreateTopic', { Name: name })),
    list: snsPages('ListTopics'),
    use: each((client, name) => client.sns('Publish', { TopicArn: arn('sns', name), Message: name })),
    delete: each((client, name) => client.sns('DeleteTopic', { TopicArn: arn('sns', name) })),
  },
  'sns-subscriptions': {
    prepare: async (client, size) => {
      await client.sns('CreateTopic', { Name: 'topic' });
      await each((_, name) => client.sqs('CreateQueue', { QueueName: name }))(client, size);
    },
    // One at a time, because concurrent subscribers of one topic conflict and retry.
    create: each(async (client, name) => {
      const xml = await client.sns('Subscribe', { ...TOPIC, Protocol: 'sqs', Endpoint: arn('sqs', name) });
      subscriptions.set(name, texts(xml, 'SubscriptionArn')[0] ?? '');
    }, 1),
    list: async (client, size) => {
      await snsPages('ListSubscriptions')(client, size);
      await snsPages('ListSubscriptionsByTopic', TOPIC)(client, size);
    },
    use: (client) => client.sns('Publish', { ...TOPIC, Message: 'm' }),
    delete: each((client, name) =>
      client.sns('Unsubscribe', { SubscriptionArn: subscriptions.get(name) ?? '' }),
    ),
  },
  'event-rules': {
    sizeMax: 2_000,
    create: each((client, name) =>
      client.events('PutRule', { Name: name, EventPattern: JSON.stringify({ source: [name] }) }),
    ),
    use: each((client, name) =>
      client.events('PutEvents', { Entries: [{ Source: name, DetailType: 'type', Detail: '{}' }] }),
    ),
    delete: each((client, name) => client.events('DeleteRule', { Name: name })),
  },
  schedules: {
    create: createSchedules,
    list: pages(async (client, token) => {
      const query = token === '' ? '' : `?NextToken=${encodeURIComponent(token)}`;
      const page = await client.json<{ Schedules: unknown[]; NextToken?: string }>(
        'aws',
        `GET /schedules${query}`,
      );
      return { count: page.Schedules.length, token: page.NextToken };
    }),
    delete: each((client, name) => client.json('aws', `DELETE /schedules/${name}`)),
  },
  'fifo-groups': {
    prepare: createFifoQueue,
    create: each((client, name) => sendFifo(client, name, name)),
    use: each((client) => client.sqs('GetQueueAttributes', { ...FIFO, AttributeNames: ['All'] })),
    delete: each(receiveAndDelete),
  },
  'fifo-deduplication-ids': {
    prepare: createFifoQueue,
    create: each((client, name) => sendFifo(client, 'group', name)),
    use: each((client, name) => sendFifo(client, 'group', name)),
    delete: (client) => client.sqs('DeleteQueue', FIFO),
  },
};
