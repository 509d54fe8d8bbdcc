import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CLIENT_SCENARIOS } from '../../../clients/amqp/client-scenarios.ts';
import { IN_REAL_TIME, runProbe } from '../../../clients/amqp/probe-run.ts';
import recorded from '../../../clients/amqp/rabbitmq-3.10-answers.json' with { type: 'json' };
import type { RabbitMq } from '../../../clients/amqp/rabbitmq.ts';
import { rabbitMqInstalled, startRabbitMq } from '../../../clients/amqp/rabbitmq.ts';

const ANSWERS: Readonly<Record<string, readonly string[]>> = recorded;

// Checks the probes and client scenarios themselves against Debian's RabbitMQ 3.10. Polymq is compared with 4.2 in dialect.test.ts.
describe.skipIf(!rabbitMqInstalled)('RabbitMQ itself', () => {
  let rabbit: RabbitMq;
  beforeAll(async () => {
    rabbit = await startRabbitMq();
  });
  afterAll(() => rabbit.stop());

  for (const { name, run, skip } of CLIENT_SCENARIOS) {
    it.skipIf(skip === true)(name, () => run(rabbit.port));
  }

  for (const name of Object.keys(ANSWERS)) {
    it(name, async () => {
      expect(await runProbe(name, { ...rabbit, ...IN_REAL_TIME })).toEqual(ANSWERS[name]);
    });
  }
});
