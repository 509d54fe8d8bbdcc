import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../support/broker/server.ts';
import { PROBES } from './probes.ts';
import { DIFFERENCES, withoutFalseReceipts } from './rabbitmq-differences.ts';
import { runProbe, type Answers } from './run-probe.ts';

const RECORDED = JSON.parse(
  readFileSync(new URL('rabbitmq-4.2-answers.json', import.meta.url), 'utf8'),
) as Record<string, Answers>;

const server = useServer({
  connectors: ['amqp'],
  config: {
    connectors: { stomp: { enable: true }, amqp: { users: [{ name: 'guest', password: 'guest' }] } },
  },
});

describe('STOMP, compared with RabbitMQ 4.2', () => {
  it('has a recording of every probe, and differences only for probes', () => {
    expect(Object.keys(RECORDED)).toEqual(Object.keys(PROBES));
    expect(Object.keys(PROBES)).toEqual(expect.arrayContaining(Object.keys(DIFFERENCES)));
  });

  it.each(Object.keys(PROBES))('%s', async (name) => {
    const recorded = withoutFalseReceipts(RECORDED[name] ?? []);
    const expected = DIFFERENCES[name]?.change(recorded) ?? recorded;
    expect(await runProbe(name, server().address('stomp').port, expected)).toEqual(expected);
  });
});
