import { afterEach, expect, it } from 'vitest';
import { refusal, startAwsServer, type AwsServer } from './aws-server.ts';
import { Hook, Topics } from './sns-rig.ts';

/** Tests CONNECTORS_AWS_WEBHOOK_ALLOW, the hosts that subscriptions may make the broker call. */
const stops: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

async function start(webhookAllow: string): Promise<{ server: AwsServer; hook: Hook }> {
  const server = await startAwsServer({ config: { webhookAllow } });
  const hook = await Hook.start();
  stops.push(
    () => hook.stop(),
    () => server.stop(),
  );
  return { server, hook };
}

it('calls a loopback address if the list has `loopback`', async () => {
  const { server, hook } = await start('loopback');
  const topics = new Topics(server);
  await topics.subscribe(await topics.create(), `${hook.url}/in`);
  expect((await hook.post(1)).headers['x-amz-sns-message-type']).toBe('SubscriptionConfirmation');
});

it('refuses an address that is not listed', async () => {
  const { server, hook } = await start('public,10.1.0.0/16');
  const topics = new Topics(server);
  const topic = await topics.create();
  for (const url of [
    hook.url,
    'http://169.254.169.254/latest/meta-data',
    'http://[::1]:1/',
    'http://10.2.0.1/',
  ]) {
    expect(await refusal(topics.subscribe(topic, url))).toMatchObject({
      code: 'InvalidParameterException',
      status: 400,
    });
  }
});

it('calls an address in a listed network', async () => {
  const { server, hook } = await start('public,127.0.0.0/24');
  const topics = new Topics(server);
  await topics.subscribe(await topics.create(), `${hook.url}/in`);
  expect((await hook.post(1)).path).toBe('/in');
});

it('calls names that are listed', async () => {
  const { server, hook } = await start('localhost,127.0.0.1');
  const topics = new Topics(server);
  await topics.subscribe(await topics.create(), `${hook.url.replace('127.0.0.1', 'localhost')}/in`);
  expect((await hook.post(1)).path).toBe('/in');
});
