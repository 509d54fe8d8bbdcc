import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { OPERATIONS } from '../../../src/connectors/amqp/channel/operations/index.ts';
import { METHODS } from '../../../src/connectors/amqp/wire/methods.ts';
import { AmqpCalls } from './amqp-calls.ts';
import { useRuledServer } from './policy-cases.ts';

const server = useRuledServer();
const amqp = new AmqpCalls();
beforeAll(() => amqp.open(server().running));
afterAll(() => amqp.close());

const makeQ = () => amqp.makeQueue('q');
const makeX = () => amqp.makeExchange('x');
const makeBoth = async (): Promise<void> => {
  await makeQ();
  await makeX();
};

describe('AMQP', () => {
  it('no other method names a resource', () => {
    const others = Object.keys(METHODS).filter((name) => !(name in OPERATIONS) && name !== 'basic.publish');
    // Opening and closing, what the broker sends, and answers.
    expect(others.filter((name) => !/^(connection|channel)\.|-ok$/.test(name))).toEqual([
      'basic.return',
      'basic.deliver',
      'basic.get-empty',
    ]);
  });

  it('what is not there is refused in the same words as what is there', async () => {
    server().allowAll();
    await amqp.begin();
    await makeBoth();
    server().allow([]);
    const calls: readonly ((name: string) => Promise<unknown>)[] = [
      (name) => amqp.declare(name),
      (name) => amqp.declare(name, { passive: true }),
      (name) => amqp.declareExchange(name, { passive: true }),
      (name) => amqp.deleteQueue(name),
      (name) => amqp.deleteExchange(name),
      (name) => amqp.purge(name),
      (name) => amqp.get(name, true),
      (name) => amqp.consume(name),
      (name) => amqp.publish(name),
      (name) => amqp.publish('any', { exchange: name }),
      (name) => amqp.bind('queue.bind', name, 'amq.topic'),
      (name) => amqp.bind('queue.unbind', name, 'amq.topic'),
      (name) => amqp.bind('exchange.bind', 'amq.topic', name),
      (name) => amqp.bind('exchange.unbind', 'amq.topic', name),
    ];
    for (const [i, call] of calls.entries()) {
      const answers: string[] = [];
      for (const name of ['q', 'x', 'nothing']) {
        await amqp.begin();
        const error = (await call(name).catch((caught: unknown) => caught)) as { readonly answer?: unknown };
        answers.push(String(error.answer).replaceAll(`'${name}'`, "'?'"));
      }
      expect([i, ...new Set(answers)]).toEqual([i, expect.stringContaining('ACCESS_REFUSED')]);
    }
  });

  it('a server-named queue is allowed by its name, too', async () => {
    server().allow([]);
    await amqp.begin();
    await expect(amqp.declare('')).rejects.toThrow(/access to queue 'amq\.gen-/);
    server().allowMatching(String.raw`amqp\.default\.amq\.gen-.*`);
    await amqp.begin();
    expect(await amqp.declare('')).toMatch(/^queue\.declare-ok amq\.gen-/);
  });
});
