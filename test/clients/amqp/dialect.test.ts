import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { MovableClock } from '../../../src/base/movable-clock.ts';
import type { AmqpConfig } from '../../../src/connectors/amqp/config.ts';
import { quietTurns } from '../../support/harness/turns.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';
import { runProbe } from './probe-run.ts';
import { PROBES } from './probes/index.ts';
import { DEFAULT_DIFFERENCES, DIFFERENCES, RABBITMQ_4_SETTINGS } from './rabbitmq-differences.ts';
import recorded from './rabbitmq-4.2-answers.json' with { type: 'json' };

const ANSWERS: Readonly<Record<string, readonly string[]>> = recorded;

/** RabbitMQ's answers to a probe, changed by the differences that no setting removes. */
function expectedAnswers(name: string): readonly string[] {
  const answers = ANSWERS[name] ?? [];
  return DIFFERENCES[name]?.(answers) ?? answers;
}

/** Starts a server for the enclosing suite. Returns a function that runs a probe against it. */
function serverWith(settings: Partial<AmqpConfig>): (name: string) => Promise<readonly string[]> {
  const clock = new MovableClock(new SystemClock());
  const pass = (ms: number): Promise<void> => clock.advance(ms, () => quietTurns(2).then(() => true));
  let server: AmqpServer;
  beforeAll(async () => {
    const users = [{ name: 'guest', password: 'guest' }];
    server = await startAmqpServer({
      clock,
      config: { users, managementEnable: true, managementPort: 0, ...settings },
    });
  });
  afterAll(async () => {
    await server.stop();
    const intended =
      /is accepted but has no effect|^Refused a client because of the setting|^A quorum queue ignores the priority/;
    expect(server.logged.filter((line) => !intended.test(line))).toEqual([]);
  });
  return (name) =>
    runProbe(name, {
      port: server.port,
      managementPort: server.ports.get('amqp-management') ?? 0,
      lagMs: 0,
      pass,
    });
}

describe("with default settings, the answers are RabbitMQ 4.2's", () => {
  const run = serverWith({});
  for (const name of Object.keys(PROBES)) {
    it(name, async () => {
      const expected = expectedAnswers(name);
      expect(await run(name)).toEqual(DEFAULT_DIFFERENCES[name]?.(expected) ?? expected);
    });
  }
});

describe("with RabbitMQ 4's settings, the differences of the defaults are gone", () => {
  const run = serverWith(RABBITMQ_4_SETTINGS);
  const limitProbes = Object.keys(PROBES).filter((name) => name.includes('delivery limit'));
  for (const name of new Set([...Object.keys(DEFAULT_DIFFERENCES), ...limitProbes])) {
    it(name, async () => {
      expect(await run(name)).toEqual(expectedAnswers(name));
    });
  }
});

describe('the recording', () => {
  it('has answers for every probe', () => {
    expect(Object.keys(ANSWERS)).toEqual(Object.keys(PROBES));
  });

  it('differs wherever a difference is listed', () => {
    for (const [name, change] of Object.entries(DIFFERENCES))
      expect(change(ANSWERS[name] ?? []), name).not.toEqual(ANSWERS[name] ?? change([]));
    for (const [name, change] of Object.entries(DEFAULT_DIFFERENCES))
      expect(change(expectedAnswers(name)), name).not.toEqual(expectedAnswers(name));
  });
});
