import { expect, it, vi } from 'vitest';
import { ApiClient } from '../../../../src/app/cli/client/api-client.ts';
import type { ChannelName } from '../../../../src/core/channel-name.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';

const server = useServer();

it.each(['amqp-queue', 'sqs-queue', 'servicebus-queue', 'kafka-topic', 'native-queue', 'native-log'])(
  '`resources delete %s` without --yes keeps a message that comes after its count',
  async (kind) => {
    const api = new AdminApi(server());
    const { id } = await api.call<{ id: string }>('POST', `resources/${kind}`, { name: kind });
    const path = `resources/${kind}/${encodeURIComponent(id)}`;
    const spy = vi.spyOn(ApiClient.prototype, 'delete').mockImplementation(async function (
      this: ApiClient,
      ...args
    ) {
      spy.mockRestore();
      await api.call('POST', `${path}/publish`, { body: 'late' });
      return this.delete(...args);
    });
    const refused = await runCli(server(), ['resources', 'delete', kind, id]);
    expect(refused).toMatchObject({ code: 2, error: expect.stringContaining('--yes') as unknown });
    await api.call('GET', path);
    expect(await runCli(server(), ['resources', 'delete', kind, id, '--yes'])).toMatchObject({ code: 0 });

    await api.call('POST', `resources/${kind}`, { name: `${kind}-empty` });
    expect(await runCli(server(), ['resources', 'delete', kind, `${id}-empty`])).toMatchObject({ code: 0 });
  },
);

it("`resources delete` without --yes keeps a Service Bus queue's dead letters", async () => {
  const api = new AdminApi(server());
  await api.call('POST', 'resources/servicebus-queue', { name: 'failing' });
  const { channel } = await api.call<{ channel: ChannelName }>(
    'GET',
    'resources/servicebus-dead-letter-queue/failing',
  );
  await server().broker.send([{ channel, body: Buffer.from('dead') }], { form: 'send' });
  const command = ['resources', 'delete', 'servicebus-queue', 'failing'];
  expect(await runCli(server(), command)).toMatchObject({
    code: 2,
    error: expect.stringContaining('1 message (1 dead-lettered). Add --yes'),
  });
  await expect(api.call('DELETE', 'resources/servicebus-queue/failing?ifEmpty=true')).rejects.toThrow(
    /^412 .*dead letters, add --yes/,
  );
  expect(await server().broker.peek(channel, 10)).toHaveLength(1);
  expect(await runCli(server(), [...command, '--yes'])).toMatchObject({ code: 0 });
});

// One change deletes at most 100 subscriptions.
it.each([0, 100])(
  '`resources delete` without --yes keeps a Service Bus topic with a backlog, and its %i empty subscriptions',
  async (count) => {
    const api = new AdminApi(server());
    const topic = `news${count}`;
    const subscribe = (name: string) =>
      api.call('POST', 'resources/servicebus-subscription', { topic, name });
    await api.call('POST', 'resources/servicebus-topic', { name: topic });
    await subscribe('reader');
    await api.call('POST', `resources/servicebus-topic/${topic}/publish`, { body: 'm' });
    for (let at = 0; at < count; at++) await subscribe(`empty${at}`);
    const command = ['resources', 'delete', 'servicebus-topic', topic];
    expect(await runCli(server(), command)).toMatchObject({
      code: 2,
      error: expect.stringContaining('--yes'),
    });
    await expect(api.call('DELETE', `resources/servicebus-topic/${topic}?ifEmpty=true`)).rejects.toThrow(
      /^412 /,
    );
    expect(await api.names('kind=servicebus-subscription&max=200')).toHaveLength(count + 1);
    expect(await runCli(server(), [...command, '--yes'])).toMatchObject({ code: 0 });
  },
);

it.each([
  ['pubsub-subscription', { name: 'reader', topic: 'news' }],
  ['mqtt-session', { name: 'reader' }],
  ['mqtt-shared-subscription', { name: 'readers', filter: 'news' }],
])('the API keeps a %s that has messages, with ifEmpty', async (kind, definition) => {
  const api = new AdminApi(server());
  if ('topic' in definition) await api.call('POST', 'resources/pubsub-topic', { name: definition.topic });
  const { id, channel } = await api.call<{ id: string; channel: ChannelName }>(
    'POST',
    `resources/${kind}`,
    definition,
  );
  const path = `resources/${kind}/${encodeURIComponent(id)}`;
  await server().broker.send([{ channel, body: Buffer.from('m') }], { form: 'send' });
  await expect(api.call('DELETE', `${path}?ifEmpty=true`)).rejects.toThrow('holds 1 message');
  await api.call('POST', `${path}/purge`, {});
  await api.call('DELETE', `${path}?ifEmpty=true`);
});
