import { expect, it, onTestFinished } from 'vitest';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';

it('names the setting once when Pub/Sub accepts what `serve` would refuse', async () => {
  const warnings: string[] = [];
  const { ports, methods } = await startHostedBroker({ protocols: ['pubsub'] }, (one) => warnings.push(one));
  onTestFinished(() => methods.stop());
  const call = async (method: string, path: string, body = {}) => {
    const response = await fetch(`http://127.0.0.1:${ports['gcp']}/${path}`, {
      method,
      body: JSON.stringify(body),
    });
    expect([response.status, await response.text()]).toEqual([200, expect.any(String)]);
  };
  const topic = 'projects/my-project/topics/news';
  await call('PUT', `v1/${topic}`);
  // No message is published, so nothing is pushed.
  const pushConfig = { pushEndpoint: 'http://app.invalid/push' };
  for (const name of ['first', 'second'])
    await call('PUT', `v1/projects/my-project/subscriptions/${name}`, { topic, pushConfig });
  await call('POST', 'reset');
  expect(warnings.filter((one) => one.includes('polymq serve'))).toEqual([
    expect.stringContaining('CONNECTORS_PUB_SUB_PUSH_ALLOW_HTTP=true'),
    expect.stringContaining('CONNECTORS_PUB_SUB_EMULATOR_CONTROLS=true'),
  ]);
});
