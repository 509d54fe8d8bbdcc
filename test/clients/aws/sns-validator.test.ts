import { SNSClient } from '@aws-sdk/client-sns';
import { SQSClient } from '@aws-sdk/client-sqs';
import { Agent, get, globalAgent } from 'node:https';
// @ts-expect-error -- it brings no types
import MessageValidator from 'sns-validator';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { TestAuthority, writePems } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { startServer } from '../../support/broker/server.ts';
import { CREDENTIALS, Queues } from './aws-server.ts';
import { Hook, queueArn, Topics } from './sns-rig.ts';

type Validate = (message: Record<string, unknown>, done: (error: Error | null) => void) => void;
const Validator = MessageValidator as new (host?: RegExp) => { validate: Validate };

const folder = temporaryFolder();
const trusted = globalAgent.options.ca;
let running: RunningBroker;
let sns: SNSClient;
let sqs: SQSClient;
let topics: Topics;

// Amazon's validator fetches the certificate only over HTTPS, and only from hosts that match a pattern. The operator
// provides both.
beforeAll(async () => {
  const authority = await TestAuthority.create();
  const own = await authority.server();
  const files = writePems(folder.path, { certificate: own.certificate, key: own.key });
  running = await startServer({
    connectors: ['aws'],
    config: {
      security: { certFilename: files.certificate, keyFilename: files.key },
      connectors: { aws: { signQueueDeliveries: true } },
    },
  });
  globalAgent.options.ca = authority.certificate;
  const client = () => ({
    endpoint: `https://localhost:${running.address('aws').port}`,
    region: 'us-east-1',
    credentials: { ...CREDENTIALS },
    requestHandler: { httpsAgent: new Agent({ ca: authority.certificate }) },
  });
  sns = new SNSClient(client());
  sqs = new SQSClient(client());
  topics = new Topics({ sns });
});
afterAll(async () => {
  globalAgent.options.ca = trusted;
  sns.destroy();
  sqs.destroy();
  await running.stop();
  folder.remove();
});

function validated(message: Record<string, unknown>): Promise<string> {
  const validator = new Validator(/^localhost:\d+$/);
  return new Promise((resolve) => {
    validator.validate({ ...message }, (error) => resolve(error === null ? 'valid' : error.message));
  });
}

/** The status of a GET that trusts the same certificates as the validator. */
function statusOf(url: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    get(url, (answer) => {
      answer.resume();
      answer.on('end', () => resolve(answer.statusCode));
    }).on('error', reject);
  });
}

describe("Amazon's sns-validator", () => {
  it.each(['1', '2'])(
    'accepts what is signed in version %s, and nothing forged',
    async (SignatureVersion) => {
      const hook = await Hook.start();
      try {
        const topic = await topics.create({ SignatureVersion });
        await topics.subscribe(topic, hook.url);
        const asked = JSON.parse((await hook.post(1)).body) as Record<string, unknown>;
        expect(await validated(asked)).toBe('valid');
        expect(await validated({ ...asked, SubscribeURL: 'https://elsewhere/' })).toContain('invalid');
        expect(await statusOf(String(asked['SubscribeURL']))).toBe(200);
        await topics.publish(topic, 'news "<ü>"', { Subject: 'S' });
        const notification = JSON.parse((await hook.post(2)).body) as Record<string, unknown>;
        expect(await validated(notification)).toBe('valid');
        expect(await validated({ ...notification, Message: 'forged' })).toContain('invalid');
      } finally {
        await hook.stop();
      }
    },
  );

  it('accepts the envelope in a queue', async () => {
    const queues = new Queues({ sqs });
    const [url, topic] = [await queues.create({}, 'signed'), await topics.create()];
    await topics.subscribe(topic, queueArn('signed'));
    await topics.publish(topic, 'news', { Subject: 'S' });
    const [message] = await queues.receive(url, { WaitTimeSeconds: 20 });
    const envelope = JSON.parse(message?.Body ?? '') as Record<string, unknown>;
    expect(await validated(envelope)).toBe('valid');
    expect(await statusOf(String(envelope['UnsubscribeURL']))).toBe(200);
  });
});
