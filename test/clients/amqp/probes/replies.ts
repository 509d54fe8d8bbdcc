import type { RawAmqp } from '../../../support/protocol-helpers/raw-amqp.ts';
import { onOwnConnection, bindTo, each, reopened } from './probe.ts';
import type { Probe } from './probe.ts';

const REPLY_TO = 'amq.rabbitmq.reply-to';

const consumeReplies = (one: RawAmqp, tag = 't'): Promise<string> =>
  one.consume(REPLY_TO, tag, { noAck: true });

/** Sends a request and returns the reply name that the broker generated. */
async function replyName(one: RawAmqp): Promise<string> {
  await one.declare('p.drt');
  one.publish('p.drt', 'request', { properties: { replyTo: REPLY_TO } });
  const request = await one.get('p.drt');
  return /replyTo=([^,}]+)/.exec(request)?.[1] ?? request;
}

/** What `one` gets before a reply that `two` sends now, which takes the same way between nodes as its earlier ones. */
async function beforeMarker(one: RawAmqp, two: RawAmqp, name: string): Promise<readonly string[]> {
  two.publish(name, 'marker');
  const answers = [await one.answer()];
  while (!/"marker"$|^EOF$/.test(answers.at(-1) ?? '')) answers.push(await one.answer());
  return answers.filter((answer) => !answer.endsWith('"marker"'));
}

/** The answers with the generated names masked. */
function masked(answers: readonly string[]): readonly string[] {
  // RabbitMQ's names are base64 and may hold "/".
  return answers.map((answer) => answer.replaceAll(/(amq\.rabbitmq\.reply-to\.)[^\s,}"']+/g, '$1NAME'));
}

/** Direct reply-to. */
export const REPLIES_PROBES: Readonly<Record<string, Probe>> = {
  'direct reply-to: the consumer': async (one) =>
    masked([
      ...(await each(one, [
        () => one.consume(REPLY_TO, 't'),
        () => consumeReplies(one),
        () => consumeReplies(one, 'u'),
        () => consumeReplies(one),
        () => one.call(1, 'basic.cancel', { consumerTag: 't', nowait: false }),
        () => consumeReplies(one),
      ])),
      ...(await one.rest()),
    ]),
  'direct reply-to: a request without a consumer': async (one) => {
    await one.declare('p.drt');
    one.publish('p.drt', 'request', { properties: { replyTo: REPLY_TO } });
    return one.rest();
  },
  'direct reply-to: request and reply': async (one, { another }) => {
    const answers = [await consumeReplies(one)];
    const name = await replyName(one);
    answers.push(name);
    const two = await another();
    two.publish(name, 'reply', { properties: { correlationId: 'c', expiration: '1' } });
    answers.push(await one.answer());
    two.publish(name, 'routed otherwise', { exchange: 'amq.direct', mandatory: true });
    answers.push(...(await two.rest()));
    answers.push(await two.call(1, 'confirm.select', { nowait: false }));
    two.publish(name, 'confirmed', { properties: { deliveryMode: 2 } });
    answers.push(...(await two.rest()), await one.answer(), ...(await one.rest()));
    two.publish(name, 'mandatory', { mandatory: true });
    answers.push(...(await two.rest()), await one.answer(), ...(await one.rest()));
    two.publish(`${name}x`, 'wrong name', { mandatory: true });
    answers.push(...(await two.rest()), ...(await one.rest()));
    one.send(1, 'channel.close', { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 });
    answers.push(await one.answer());
    two.publish(name, 'nobody');
    answers.push(...(await two.rest()));
    two.publish(name, 'nobody', { mandatory: true });
    answers.push(...(await two.rest()));
    await two.close();
    return masked(answers);
  },
  'direct reply-to: asking for the names': async (one, { another }) => {
    await consumeReplies(one);
    const name = await replyName(one);
    const two = await another();
    const passive = { passive: true };
    const answers = await each(two, [
      () => two.declare(REPLY_TO, passive),
      () => two.declare(REPLY_TO),
      () => two.declare(name, passive),
      () => two.declare(name),
      () => two.get(REPLY_TO),
      () => two.bind(REPLY_TO, 'amq.direct', 'k'),
      () => two.call(1, 'queue.delete', { ...bindTo, queue: REPLY_TO, ifUnused: true, ifEmpty: false }),
    ]);
    two.publish(name, 'still there');
    answers.push(await one.answer());
    await two.close();
    return masked(answers);
  },
  'direct reply-to: using a name as a queue': async (one, { port }) => {
    await consumeReplies(one);
    const queue = await replyName(one);
    const calls: readonly ((two: RawAmqp) => Promise<string>)[] = [
      (two) => two.get(queue),
      (two) => two.bind(queue, 'amq.direct', 'k'),
      (two) => two.call(1, 'queue.unbind', { ...bindTo, queue, exchange: 'amq.direct', routingKey: 'k' }),
      (two) => two.call(1, 'queue.purge', { ticket: 0, queue, nowait: false }),
      (two) => two.call(1, 'queue.delete', { ...bindTo, queue, ifUnused: false, ifEmpty: false }),
      (two) => two.consume(queue, 't', { noAck: true }),
    ];
    const answers: string[] = [];
    for (const call of calls) answers.push(await onOwnConnection(port, call));
    one.publish(queue, 'still there');
    return masked([...answers, await one.answer()]);
  },
  'direct reply-to: asking for a malformed name': async (one) =>
    masked([await one.declare(`${REPLY_TO}.dead`, { passive: true })]),
  'direct reply-to: asking for the name of a requester that left': async (one) => {
    await consumeReplies(one);
    const name = await replyName(one);
    await one.call(1, 'basic.cancel', { consumerTag: 't', nowait: false });
    return masked(await each(one, [() => one.declare(name, { passive: true }), () => one.declare(name)]));
  },
  'direct reply-to: in a transaction, and with CC': async (one, { another }) => {
    await consumeReplies(one);
    const name = await replyName(one);
    const two = await another();
    await two.declare('p.drtcc');
    two.publish('p.drtcc', 'both', {
      properties: {
        headers: new Map([['CC', { tag: 'A', value: [{ tag: 'S', value: Buffer.from(name) }] }]]),
      },
    });
    const answers = [await one.answer(), await two.get('p.drtcc')];
    await two.call(1, 'tx.select', {});
    two.publish(name, 'at once?');
    await two.roundTrip();
    const early = await one.rest();
    answers.push(...early, await two.call(1, 'tx.commit', {}));
    // RabbitMQ 3.10 does not keep the reply until the commit.
    if (early.length === 0) answers.push(await one.answer());
    answers.push(...(await one.rest()));
    await two.close();
    return masked(answers);
  },
  'direct reply-to: a second life of the channel': async (one, { another }) => {
    await consumeReplies(one);
    const name = await replyName(one);
    one.send(1, 'channel.close', { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 });
    const answers = [await one.answer()];
    await reopened(one);
    answers.push(await consumeReplies(one));
    const newName = await replyName(one);
    const two = await another();
    two.publish(name, 'to the one before');
    answers.push(...(await beforeMarker(one, two, newName)));
    await two.close();
    return masked(answers);
  },
};
