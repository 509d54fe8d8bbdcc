import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';

const folder = temporaryFolder();
const filePath = join(folder.path, 'policy.json');
writeFileSync(
  filePath,
  JSON.stringify([
    { ClientID: 'owner', Channel: '.*', Queues: true, Read: true, Write: true },
    { ClientID: 'reader', Channel: 'sqs\\.open|sns\\.open', Queues: true, Read: true },
    { ClientID: 'writer', Channel: '.*', Queues: true, Write: true },
  ]),
);
const server = useServer({
  connectors: ['aws'],
  alone: true,
  config: {
    store: { engine: 'memory' },
    authorization: { enable: true, filePath, autoReload: 0 },
    connectors: { aws: { captureDeliveries: true, developerEndpoints: true } },
  },
});
let pendingArn = '';

beforeAll(async () => {
  const credentials = { accessKeyId: 'owner', secretAccessKey: 'any' };
  const options = { endpoint: urlOf(server(), 'aws'), region: 'us-east-1', credentials };
  const [sqs, sns] = [new SQS(options), new SNS(options)];
  for (const Name of ['open', 'closed']) {
    await sqs.createQueue({ QueueName: Name });
    const { TopicArn } = await sns.createTopic({ Name });
    await sns.subscribe({ TopicArn, Protocol: 'sms', Endpoint: '+15555550100' });
    await sns.publish({ TopicArn, Message: `text-${Name}` });
    if (Name === 'closed') continue;
    const email = { TopicArn, Protocol: 'email', Endpoint: 'a@example.com', ReturnSubscriptionArn: true };
    pendingArn = (await sns.subscribe(email)).SubscriptionArn ?? '';
  }
  await sns.publish({ PhoneNumber: '+15555550100', Message: 'text-direct' });
  sqs.destroy();
  sns.destroy();
});
afterAll(() => folder.remove());

function ask(client: string, path: string, init: RequestInit = {}): Promise<Response> {
  const authorization = `AWS4-HMAC-SHA256 Credential=${client}/20260101/us-east-1/sqs/aws4_request`;
  return path.startsWith('/api/')
    ? fetch(urlOf(server(), 'api') + path, { ...init, headers: { 'x-client-id': client } })
    : fetch(urlOf(server(), 'aws') + path, { ...init, headers: { authorization } });
}

const statusOf = async (...request: Parameters<typeof ask>): Promise<number> =>
  (await ask(...request)).status;
const textsOf = async (client: string, path: string): Promise<string[]> =>
  (await (await ask(client, path)).text()).match(/text-\w+/g) ?? [];

it('shows a queue only to its readers, whether or not it exists', async () => {
  const path = '/_aws/sqs/messages/us-east-1/000000000000/';
  expect(await statusOf('reader', `${path}open`)).toBe(200);
  expect(await statusOf('writer', `${path}open`)).toBe(403);
  expect(await statusOf('reader', `${path}closed?QueueUrl=open`)).toBe(403);
  expect(await statusOf('reader', '/_aws/sqs/messages?QueueUrl=missing')).toBe(403);
});

it.each(['/_aws/sns/sms-messages', '/api/v1/captures'])(
  'shows at %s only what a client may read',
  async (path) => {
    expect(await textsOf('reader', path)).toEqual(['text-open']);
    expect(await textsOf('writer', path)).toEqual([]);
    await ask('writer', path, { method: 'DELETE' });
    expect(await textsOf('owner', path)).toEqual(['text-open', 'text-closed', 'text-direct']);
  },
);

it('needs write access for confirmation tokens and opt-outs', async () => {
  const optOut = { method: 'POST', body: '{"phoneNumber":"+15555550199"}' };
  for (const [client, status] of [
    ['reader', 403],
    ['writer', 200],
  ] as const) {
    expect(await statusOf(client, `/_aws/sns/subscription-tokens/${pendingArn}`)).toBe(status);
    expect(await statusOf(client, '/_aws/sns/phone-opt-outs', optOut)).toBe(status);
  }
});
