import { connect, type ConfirmChannel } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { queueArn } from '../aws/sns-rig.ts';

const server = useServer({ config: { trace: { enable: true, content: true } } });

async function trace(query: string): Promise<Json<'Trace'>> {
  return (await (await fetch(`${urlOf(server(), 'api')}/api/v1/trace?${query}`)).json()) as Json<'Trace'>;
}
const outcomes = async (query: string) =>
  Object.fromEntries(
    ((await trace(query)).messages ?? []).map(({ preview, outcome }) => [preview?.text ?? '', outcome.state]),
  );
const kinds = async (query: string) => (await trace(query)).events.map(({ event }) => event);

describe('AMQP messages that share a message-id', () => {
  let close: () => Promise<void>;
  beforeAll(async () => {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    close = () => connection.close();
    const send = async (channel: ConfirmChannel, exchange: string, key: string, word: string) => {
      channel.publish(exchange, key, Buffer.from(`item ${word}`), { messageId: 'same' });
      await channel.waitForConfirms();
    };
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('dead');
    await channel.assertQueue('jobs', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' });
    await channel.bindQueue('jobs', 'amq.direct', 'job');
    for (const word of ['done', 'rejected', 'held']) await send(channel, '', 'jobs', word);
    for (const word of ['next', 'last']) await send(channel, 'amq.direct', 'job', word);
    await send(channel, '', 'nowhere', 'lost');
    const doomed = (await connection.createConfirmChannel()).on('error', () => undefined);
    await expect(send(doomed, 'missing', 'job', 'refused')).rejects.toThrow();
    const get = async () => (await channel.get('jobs')) || expect.unreachable();
    channel.ack(await get());
    channel.reject(await get(), false);
    await get();
    await vi.waitUntil(async () => (await channel.checkQueue('dead')).messageCount === 1, {
      timeout: 30_000,
    });
  });
  afterAll(() => close());

  it.each(['text=item', 'text=same'])('each have their own outcome in the search %s', async (query) => {
    const inQueue = expect.stringMatching(/waiting|stuck/);
    expect(await outcomes(query)).toEqual({
      'item done': 'acked',
      'item rejected': 'dead-lettered',
      'item held': expect.stringMatching(/delivered|stuck/),
      'item next': inQueue,
      'item last': inQueue,
      'item lost': 'dropped',
      'item refused': 'refused',
    });
  });

  it('each have their own journey and their own reason to wait', async () => {
    expect(await kinds('text=done')).toEqual(['published', 'enqueued', 'delivered', 'acked']);
    expect((await trace('text=done')).waiting).toBeUndefined();
    expect((await trace('text=held')).waiting).toMatchObject([{ code: 'in-flight' }]);
    expect((await trace('text=last')).waiting).toMatchObject([{ resource: 'amqp.default.jobs', ahead: 1 }]);
    expect((await trace('text=rejected')).waiting).toMatchObject([{ resource: 'amqp.default.dead' }]);
    expect(JSON.stringify(await trace('text=held'))).not.toMatch(/queueSlot|clues|instance/);
  });

  it('are problems only for their own failures', async () => {
    expect(await outcomes('problems=true&text=done')).toEqual({});
    expect(await outcomes('problems=true&text=lost')).toEqual({ 'item lost': 'dropped' });
    expect(await outcomes('problems=true&channel=amqp.default.missing')).toEqual({
      'item refused': 'refused',
    });
  });

  it('are drawn one by one under their id', async () => {
    const { out } = await runCli(server(), ['trace', 'same']);
    expect(out.match(/^amqp\S+ {2}\(message same, number \d with this id\)$/gm)).toHaveLength(7);
    expect(out.match(/(waiting|stuck) {2}/g)).toHaveLength(4);
  });
});

describe('a duplicate, which has the id of the first message', () => {
  it.each(['SQS', 'SNS'])('is dropped in %s, and the first message is not', async (service) => {
    const sdk = new SdkClients(server());
    const url = await sdk.queues.create({ FifoQueue: 'true' }, service);
    const topic = await sdk.topics.create({ FifoTopic: 'true' }, service);
    await sdk.topics.subscribe(topic, queueArn(`${service}.fifo`));
    const options = { MessageGroupId: 'g', MessageDeduplicationId: 'once' };
    for (const body of [`${service} first`, `${service} second`])
      await (service === 'SQS'
        ? sdk.queues.send(url, body, options)
        : sdk.topics.publish(topic, body, options));
    await sdk.close();
    expect(await kinds(`text=${service} first`)).toEqual(['published', 'enqueued']);
    expect(await kinds(`text=${service} second`)).toEqual(['published', 'dropped']);
    expect((await trace(`text=${service} second`)).waiting).toBeUndefined();
  });
});
