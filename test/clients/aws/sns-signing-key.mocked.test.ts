import type * as Crypto from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { startServer } from '../../support/broker/server.ts';

const generation = vi.hoisted(() => ({
  asked: Promise.withResolvers<undefined>(),
  allowed: Promise.withResolvers<undefined>(),
}));

vi.mock('node:crypto', async (original) => {
  const crypto = await original<typeof Crypto>();
  const generateKeyPair = (
    type: 'rsa',
    options: { modulusLength: number },
    done: (...results: unknown[]) => void,
  ): void => {
    generation.asked.resolve(undefined);
    void generation.allowed.promise.then(() => done(null, crypto.generateKeyPairSync(type, options)));
  };
  return { ...crypto, generateKeyPair };
});

it('starts before the SNS signing key exists, and signs a notification that is published meanwhile', async () => {
  const running = await startServer({
    connectors: ['aws'],
    config: {
      connectors: {
        aws: {
          signQueueDeliveries: true,
          queues: [{ name: 'q' }],
          topics: [{ name: 't', subscriptions: [{ queue: 'q' }] }],
        },
      },
    },
  });
  const call = async (path: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${running.address('aws').port}${path}`)).text();
  try {
    const [topic] = /arn:[^<]+/.exec(await call('/?Action=ListTopics')) ?? [];
    const published = call(`/?Action=Publish&TopicArn=${topic}&Message=early`);
    await generation.asked.promise;
    expect(await call('/000000000000/q?Action=ReceiveMessage')).not.toContain('early');
    generation.allowed.resolve(undefined);
    expect(await published).toContain('<MessageId>');
    expect(await call('/000000000000/q?Action=ReceiveMessage')).toMatch(/early.*SigningCertURL/s);
  } finally {
    generation.allowed.resolve(undefined);
    await running.stop();
  }
});
