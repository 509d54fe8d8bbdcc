import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { createVerify } from 'node:crypto';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { configFrom } from '../../../src/app/read-config.ts';
import { CaptureStore, type SnsCapture } from '../../../src/connectors/aws/sns/capture/capture-store.ts';
import { WITHOUT_RULES } from '../../../src/core/access/authority.ts';
import type { MessageEvent } from '../../../src/core/ports/observer.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { refusal } from './aws-server.ts';

const server = useServer({
  connectors: ['aws'],
  alone: true,
  config: {
    store: { engine: 'memory' },
    testApi: { enable: true },
    namespaces: { enable: true },
    connectors: { aws: { captureDeliveries: true, developerEndpoints: true } },
  },
});

const PHONE = '+15555550100';
const OTHER_ACCOUNT = '111122223333';
const clients: { destroy(): void }[] = [];
let sns: SNS;
let TopicArn: string;

function optionsFor(accessKeyId = 'test', region = 'us-east-1') {
  const credentials = { accessKeyId, secretAccessKey: 'test' };
  return { endpoint: urlOf(server(), 'aws'), region, credentials, maxAttempts: 1 };
}

function kept<T extends { destroy(): void }>(client: T): T {
  clients.push(client);
  return client;
}

const route = (path: string, init?: RequestInit) => fetch(`${urlOf(server(), 'aws')}/_aws/sns/${path}`, init);
const api = (path: string, method = 'GET') => fetch(`${urlOf(server(), 'api')}/api/v1/${path}`, { method });

async function captures(query = ''): Promise<SnsCapture[]> {
  return ((await (await api(`captures${query}`)).json()) as { captures: SnsCapture[] }).captures;
}

const texts = async (query = ''): Promise<string[]> => (await captures(query)).map(({ body }) => body);

async function createEndpoint(Platform: string, client = sns) {
  const Attributes = { PlatformCredential: 'secret', PlatformPrincipal: 'id' };
  const { PlatformApplicationArn } = await client.createPlatformApplication({
    Name: 'app',
    Platform,
    Attributes,
  });
  const { EndpointArn = '' } = await client.createPlatformEndpoint({
    PlatformApplicationArn,
    Token: 'device',
  });
  return { PlatformApplicationArn, EndpointArn };
}

beforeEach(async () => {
  await server().testApi?.reset({});
  sns = kept(new SNS(optionsFor()));
  TopicArn = (await sns.createTopic({ Name: 'news' })).TopicArn ?? '';
});

afterAll(() => clients.forEach((client) => client.destroy()));

describe('SMS', () => {
  it("lists and deletes messages in LocalStack's format", async () => {
    const { SubscriptionArn } = await sns.subscribe({ TopicArn, Protocol: 'sms', Endpoint: PHONE });
    const MessageAttributes = { 'AWS.SNS.SMS.SenderID': { DataType: 'String', StringValue: 'Shop' } };
    const { MessageId } = await sns.publish({ TopicArn, Message: 'to all', MessageAttributes });
    await sns.publish({ PhoneNumber: '+15555550199', Message: 'to one' });
    expect(await (await route('sms-messages')).json()).toMatchObject({
      region: 'us-east-1',
      sms_messages: {
        [PHONE]: [
          { PhoneNumber: PHONE, TopicArn, SubscriptionArn, MessageId, Message: 'to all', MessageAttributes },
        ],
        '+15555550199': [{ Message: 'to one', TopicArn: null }],
      },
    });
    expect((await route(`sms-messages?phoneNumber=${PHONE}`, { method: 'DELETE' })).status).toBe(204);
    expect(await texts()).toEqual(['to one']);
  });

  it('applies filter policies, and reports each capture as delivered', async () => {
    const Attributes = { FilterPolicy: '{"kind":["alert"]}' };
    await sns.subscribe({ TopicArn, Protocol: 'sms', Endpoint: PHONE, Attributes });
    const events: MessageEvent[] = [];
    const detach = server().events.attach((event) => events.push(event));
    await sns.publish({ TopicArn, Message: 'filtered' });
    const MessageAttributes = { kind: { DataType: 'String', StringValue: 'alert' } };
    const { MessageId } = await sns.publish({ TopicArn, Message: 'passed', MessageAttributes });
    detach();
    expect(await texts()).toEqual(['passed']);
    expect(events.filter(({ event }) => event === 'delivered')).toMatchObject([
      { resource: 'sns.news', messageId: MessageId, consumer: PHONE },
    ]);
  });

  it('captures nothing for a number while it has opted out', async () => {
    await sns.subscribe({ TopicArn, Protocol: 'sms', Endpoint: '+1-555-555-0100' });
    await route('phone-opt-outs', { method: 'POST', body: JSON.stringify({ phoneNumber: PHONE }) });
    expect((await sns.checkIfPhoneNumberIsOptedOut({ phoneNumber: PHONE })).isOptedOut).toBe(true);
    expect((await sns.listPhoneNumbersOptedOut({})).phoneNumbers).toEqual([PHONE]);
    await sns.publish({ PhoneNumber: PHONE, Message: 'lost' });
    await sns.publish({ TopicArn, Message: 'lost' });
    await sns.optInPhoneNumber({ phoneNumber: PHONE });
    await sns.publish({ TopicArn, Message: 'back' });
    expect(await texts()).toEqual(['back']);
  });

  it('stores SMS attributes, and verifies a sandbox number with the captured code', async () => {
    await sns.setSMSAttributes({ attributes: { DefaultSMSType: 'Transactional' } });
    const { attributes } = await sns.getSMSAttributes({});
    expect(attributes).toEqual({ DefaultSMSType: 'Transactional', MonthlySpendLimit: '1' });
    await sns.createSMSSandboxPhoneNumber({ PhoneNumber: PHONE });
    const verify = (OneTimePassword?: string) =>
      sns.verifySMSSandboxPhoneNumber({ PhoneNumber: PHONE, OneTimePassword });
    expect(await refusal(verify('wrong'))).toMatchObject({ code: 'VerificationException' });
    await verify((await texts())[0]?.slice(-6));
    const { PhoneNumbers } = await sns.listSMSSandboxPhoneNumbers({});
    expect(PhoneNumbers).toEqual([{ PhoneNumber: PHONE, Status: 'Verified' }]);
    await sns.deleteSMSSandboxPhoneNumber({ PhoneNumber: PHONE });
    expect((await sns.listSMSSandboxPhoneNumbers({})).PhoneNumbers).toEqual([]);
  });
});

describe('e-mail', () => {
  it('delivers after the link in the confirmation is opened', async () => {
    const { SubscriptionArn } = await sns.subscribe({
      TopicArn,
      Protocol: 'email',
      Endpoint: 'a@example.com',
    });
    expect(SubscriptionArn).toBe('pending confirmation');
    await sns.publish({ TopicArn, Message: 'too early' });
    const [confirmation = '', ...others] = await texts();
    expect(others).toEqual([]);
    expect((await fetch(confirmation.split('\n')[1] ?? '')).status).toBe(200);
    expect(await (await api('captures?protocol=email', 'DELETE')).json()).toEqual({ deleted: 1 });
    const Message = JSON.stringify({ default: 'short', email: 'long' });
    await sns.publish({ TopicArn, Subject: 'Hello', Message, MessageStructure: 'json' });
    expect(await captures('?endpoint=a@example.com')).toMatchObject([{ subject: 'Hello', body: 'long' }]);
    expect(server().broker.queues('sns.')).toEqual([]);
  });

  it('delivers signed documents to email-json', async () => {
    const subscription = { TopicArn, Protocol: 'email-json', Endpoint: 'a@example.com' };
    const { SubscriptionArn = '' } = await sns.subscribe({ ...subscription, ReturnSubscriptionArn: true });
    const found = (await (await route(`subscription-tokens/${SubscriptionArn}`)).json()) as Record<
      string,
      string
    >;
    const Token = found['subscription_token'];
    await sns.confirmSubscription({ TopicArn, Token });
    await sns.publish({ TopicArn, Message: 'hello' });
    const [confirmation, document = {}] = (await texts()).map(
      (text) => JSON.parse(text) as Record<string, string>,
    );
    expect(confirmation).toMatchObject({ Type: 'SubscriptionConfirmation', Token });
    const signed = ['Message', 'MessageId', 'Timestamp', 'TopicArn', 'Type'].map(
      (key) => `${key}\n${document[key] ?? ''}\n`,
    );
    const certificate = await (await fetch(document['SigningCertURL'] ?? '')).text();
    expect(
      createVerify('sha1')
        .update(signed.join(''))
        .verify(certificate, document['Signature'] ?? '', 'base64'),
    ).toBe(true);
    expect((await route(`subscription-tokens/${TopicArn}:other`)).status).toBe(404);
  });
});

describe('mobile push', () => {
  it("gives each endpoint its platform's text", async () => {
    const [apple, google] = [await createEndpoint('APNS'), await createEndpoint('GCM')];
    for (const { EndpointArn } of [apple, google])
      await sns.subscribe({ TopicArn, Protocol: 'application', Endpoint: EndpointArn });
    const publish = (target: object, message: object) =>
      sns.publish({ ...target, MessageStructure: 'json', Message: JSON.stringify(message) });
    await publish({ TopicArn }, { default: 'plain', APNS: 'apple' });
    await publish({ TargetArn: google.EndpointArn }, { GCM: 'google' });
    expect(await texts()).toEqual(['apple', 'plain', 'google']);
    expect(await refusal(publish({ TargetArn: apple.EndpointArn }, { GCM: 'google' }))).toMatchObject({
      status: 400,
    });
    expect(
      await (await route(`platform-endpoint-messages?endpointArn=${apple.EndpointArn}`)).json(),
    ).toMatchObject({
      platform_endpoint_messages: {
        [apple.EndpointArn]: [{ TargetArn: apple.EndpointArn, Message: '"apple"' }],
      },
    });
  });

  it('refuses a disabled endpoint, and dead-letters its copies', async () => {
    const sqs = kept(new SQS(optionsFor()));
    const { QueueUrl } = await sqs.createQueue({ QueueName: 'failed' });
    const { EndpointArn } = await createEndpoint('GCM');
    const RedrivePolicy = JSON.stringify({
      deadLetterTargetArn: 'arn:aws:sqs:us-east-1:000000000000:failed',
    });
    await sns.subscribe({
      TopicArn,
      Protocol: 'application',
      Endpoint: EndpointArn,
      Attributes: { RedrivePolicy },
    });
    await sns.setEndpointAttributes({ EndpointArn, Attributes: { Enabled: 'False' } });
    const direct = await refusal(sns.publish({ TargetArn: EndpointArn, Message: 'x' }));
    expect(direct.code).toBe('EndpointDisabledException');
    await sns.publish({ TopicArn, Message: 'undelivered' });
    expect((await sqs.receiveMessage({ QueueUrl })).Messages?.[0]?.Body).toContain('undelivered');
    expect(await texts()).toEqual([]);
  });

  it('keeps one endpoint for a token, no credentials, and no endpoints of a deleted application', async () => {
    const { PlatformApplicationArn, EndpointArn } = await createEndpoint('GCM');
    const create = (Token: string, CustomUserData?: string) =>
      sns.createPlatformEndpoint({ PlatformApplicationArn, Token, CustomUserData });
    expect((await create('device')).EndpointArn).toBe(EndpointArn);
    expect((await refusal(create('device', 'other'))).message).toContain(
      `Endpoint ${EndpointArn} already exists`,
    );
    await Promise.all([create('second'), create('second')]);
    expect((await sns.listEndpointsByPlatformApplication({ PlatformApplicationArn })).Endpoints).toHaveLength(
      2,
    );
    expect((await sns.listPlatformApplications({})).PlatformApplications).toEqual([
      {
        PlatformApplicationArn: 'arn:aws:sns:us-east-1:000000000000:app/GCM/app',
        Attributes: { Enabled: 'true' },
      },
    ]);
    await sns.deletePlatformApplication({ PlatformApplicationArn });
    expect(await refusal(sns.getEndpointAttributes({ EndpointArn }))).toMatchObject({ status: 404 });
  });
});

describe('captures', () => {
  it('are not made of invalid requests', async () => {
    const subscribe = (Protocol: string, Endpoint: string, Attributes = {}) =>
      sns.subscribe({ TopicArn, Protocol, Endpoint, Attributes });
    for (const call of [
      () => sns.publish({ PhoneNumber: '+1a', Message: 'x' }),
      () => sns.publish({ PhoneNumber: PHONE, Message: 'x'.repeat(1_601) }),
      () => subscribe('sms', '+1--555'),
      () => subscribe('sms', PHONE, { RawMessageDelivery: 'true' }),
      () => subscribe('email', 'nobody'),
      () => subscribe('application', 'arn:aws:sns:us-east-1:000000000000:endpoint/GCM/app/1'),
      () => sns.setSMSAttributes({ attributes: { DefaultSMSType: 'Loud' } }),
      () => createEndpoint('PAGER'),
    ])
      expect(await refusal(call())).toMatchObject({ code: 'InvalidParameterException' });
    expect((await route('phone-opt-outs', { method: 'POST', body: '{}' })).status).toBe(400);
    expect((await api('captures?phone=1', 'DELETE')).status).toBe(400);
    expect(await texts()).toEqual([]);
  });

  it('stay in their namespace', async () => {
    const other = kept(new SNS(optionsFor(OTHER_ACCOUNT, 'eu-west-1')));
    const { EndpointArn } = await createEndpoint('GCM', other);
    expect(EndpointArn).toContain(`:eu-west-1:${OTHER_ACCOUNT}:endpoint/GCM/app/`);
    expect((await sns.listPlatformApplications({})).PlatformApplications).toEqual([]);
    expect((await refusal(other.publish({ TopicArn, Message: 'x' }))).message).toBe(
      'Invalid parameter: TopicArn',
    );
    await other.publish({ PhoneNumber: PHONE, Message: 'theirs' });
    await route('sms-messages', { method: 'DELETE' });
    expect(await (await route('sms-messages')).text()).not.toContain('theirs');
    expect(await (await route(`sms-messages?region=eu-west-1&accountId=${OTHER_ACCOUNT}`)).text()).toContain(
      'theirs',
    );
  });

  it('are refused in a cluster', () => {
    const config = {
      store: { engine: 'nats' },
      connectors: { aws: { enable: true, captureDeliveries: true } },
    } as const;
    expect(() => configFrom(config)).toThrow('CONNECTORS_AWS_CAPTURE_DELIVERIES');
  });

  it('are bounded in number and in bytes', async () => {
    await sns.publish({ PhoneNumber: PHONE, Message: 'x' });
    const [sample] = (await captures()) as [SnsCapture];
    const store = new CaptureStore();
    for (let i = 0; i <= 10_000; i++) store.add({ ...sample, body: String(i) });
    expect(store.list(WITHOUT_RULES)).toHaveLength(10_000);
    expect(store.list(WITHOUT_RULES)[0]?.body).toBe('1');
    for (let i = 0; i < 17; i++) store.add({ ...sample, body: 'x'.repeat(1024 * 1024) });
    expect(store.list(WITHOUT_RULES)).toHaveLength(15);
  });
});
