import { SQS } from '@aws-sdk/client-sqs';
import { expect, it, onTestFinished } from 'vitest';
import { startPolymq } from '../../../src/app/start.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { loopbackEnvironment } from '../../support/broker/process.ts';

it("guards SQS with the keys and the policy that KubeMQ's operator writes", async () => {
  const key = { accessKeyId: 'shop', secretAccessKey: 'a-long-test-secret' };
  const rule = { ClientID: 'shop', Channel: 'sqs.orders', Queues: true, Read: true, Write: true };
  const environment = {
    ...loopbackEnvironment(''),
    STORE_ENGINE: 'memory',
    CONNECTORS_AWS_ENABLE: 'true',
    CONNECTORS_AWS_CREDENTIALS_DATA: JSON.stringify([key]),
    AUTHORIZATION_ENABLE: 'true',
    AUTHORIZATION_POLICY_DATA: btoa(JSON.stringify([rule])),
  };
  const { config } = await readConfig({ flags: new Map(), environment, all: false });
  const running = await startPolymq({ config });
  onTestFinished(() => running.stop(0));
  const create = (credentials: typeof key, QueueName: string): Promise<string> => {
    const sqs = new SQS({
      endpoint: `http://127.0.0.1:${running.address('aws').port}`,
      region: 'us-east-1',
      credentials,
    });
    onTestFinished(() => sqs.destroy());
    return sqs.createQueue({ QueueName }).then(
      () => 'created',
      (error: unknown) => (error as Error).name,
    );
  };

  expect(await create(key, 'orders')).toBe('created');
  expect(await create(key, 'payments')).toMatch(/^AccessDenied/);
  expect(await create({ ...key, secretAccessKey: 'wrong' }, 'orders')).toBe('SignatureDoesNotMatch');
  expect(await create({ ...key, accessKeyId: 'stranger' }, 'orders')).toBe('InvalidClientTokenId');
});
