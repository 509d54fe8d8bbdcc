import { connect, type Channel, type ConsumeMessage, type Options } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { useServer } from '../../support/broker/server.ts';

const REPLY_TO = 'amq.rabbitmq.reply-to';
const QUORUM = { 'x-queue-type': 'quorum', 'x-overflow': 'reject-publish' };

const server = useServer({ connectors: ['amqp'] });
let names = 0;

async function openChannel(): Promise<Channel> {
  const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`, { noDelay: true });
  onTestFinished(() => connection.close());
  return connection.createChannel();
}

function next(channel: Channel, queue: string, options: Options.Consume) {
  const { promise, resolve } = Promise.withResolvers<ConsumeMessage | null>();
  return channel
    .consume(queue, resolve, options)
    .then(() => ({ message: promise as Promise<ConsumeMessage> }));
}

/** A requester, and a queue that dead-letters through the default exchange. `reply` publishes to that queue with the requester's key. */
async function requester(args: object) {
  const [caller, responder, name] = [await openChannel(), await openChannel(), `q${++names}`];
  const answer = await next(caller, REPLY_TO, { noAck: true });
  await responder.assertQueue(`${name}-calls`);
  await responder.assertExchange(name, 'fanout');
  await responder.assertQueue(name, { arguments: { 'x-dead-letter-exchange': '', ...args } });
  await responder.bindQueue(name, name, '');
  const call = await next(responder, `${name}-calls`, { noAck: true });
  caller.sendToQueue(`${name}-calls`, Buffer.from('question'), { replyTo: REPLY_TO });
  const address = String((await call.message).properties.replyTo);
  const reply = (options: Options.Publish = {}, key = address) =>
    responder.publish(name, key, Buffer.from('answer'), { correlationId: 'one', ...options });
  return { responder, name, address, reply, answer: answer.message };
}

describe('a dead letter whose key is a direct reply-to address', () => {
  it.each([
    ['expired', { 'x-message-ttl': 0 }],
    ['maxlen', { 'x-max-length': 0 }],
    ['maxlen', { 'x-max-length': 0, 'x-overflow': 'reject-publish-dlx' }],
    ['expired', { ...QUORUM, 'x-message-ttl': 0, 'x-dead-letter-strategy': 'at-least-once' }],
  ])('reaches its requester: %s, %o', async (reason, args) => {
    const { reply, answer, address } = await requester(args);
    reply();
    const { content, fields, properties } = await answer;
    expect([String(content), fields.exchange, fields.routingKey]).toEqual(['answer', '', address]);
    expect(properties).toMatchObject({ correlationId: 'one', headers: { 'x-first-death-reason': reason } });
  });

  it('reaches its requester and a queue, if it was rejected and has both keys', async () => {
    const { responder, name, address, reply, answer } = await requester({});
    const [held, copy] = [
      await next(responder, name, {}),
      await next(responder, (await responder.assertQueue(`${name}-copy`)).queue, { noAck: true }),
    ];
    reply({ CC: [address] }, `${name}-copy`);
    responder.reject(await held.message, false);
    expect([String((await answer).content), String((await copy.message).content)]).toEqual([
      'answer',
      'answer',
    ]);
  });
});
