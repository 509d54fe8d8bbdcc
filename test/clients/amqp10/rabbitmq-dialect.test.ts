import { describe, expect, it } from 'vitest';
import { useServer } from '../../support/broker/server.ts';
import { PROBES } from './probes/index.ts';
import { Probe } from './probes/probe.ts';
import recorded from './rabbitmq-4.2-answers.json' with { type: 'json' };
import { DIFFERENCES } from './rabbitmq-differences.ts';

const ANSWERS: Readonly<Record<string, readonly string[]>> = recorded;

describe("beside the other dialects, the answers are RabbitMQ 4.2's", () => {
  const users = [{ name: 'guest', password: 'guest' }];
  const server = useServer({
    connectors: ['native', 'amqp', 'service-bus'],
    config: { connectors: { amqp: { users }, amqp10: { enable: true } } },
  });

  it.each(Object.entries(PROBES))('%s', async (name, steps) => {
    const differences = new Map(DIFFERENCES[name]);
    expect(ANSWERS[name]).toEqual(expect.arrayContaining([...differences.keys()]));
    const expected = ANSWERS[name]?.map((line) => differences.get(line) ?? line);
    expect(await new Probe(server().address('amqp').port).run(steps)).toEqual(expected);
  });
});
