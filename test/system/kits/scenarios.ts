import { execFileSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { RUN_MS_MAX, type Project } from './workspace.ts';

interface Scenario {
  readonly title: string;
  /** The scenario must fail, with this in its output. */
  readonly failsWith?: RegExp;
}

/** Every kit's project has one test of each name, written as a user of that language would write it. */
const SCENARIOS: Readonly<Record<string, Scenario>> = {
  kafka: { title: 'finds a Kafka record by a part of its body' },
  sqs: { title: 'waits for an SQS message to be deleted, and until its queue is idle' },
  amqp: { title: 'finds an AMQP message by a header' },
  values: { title: 'keeps long integers, nulls and Unicode exact' },
  clock: {
    title: 'ends a delay by moving the clock, which a reset returns, because the kit is strict by default',
  },
  faults: { title: 'adds, lists, removes and clears faults' },
  consumer: { title: 'waits for a consumer', failsWith: /within 50 ms.*in no group, not in billing/s },
  outage: { title: 'starts and ends an outage' },
  errors: { title: "fails a part of a batch with the protocol's own error" },
  points: { title: 'chooses strict points' },
  reset: { title: 'resets, with and without keeping resources' },
  trace: { title: 'traces by a word and by conditions' },
  options: { title: 'runs a second broker with its own settings, import, protocols, token and strictness' },
  strict: { title: 'fails a check on a misspelt channel', failsWith: /sqs\.ordres.*sqs\.orders/s },
  timeout: {
    title: 'explains a timeout, with the trace',
    failsWith: /within 50 ms.*Polymq's trace.*at sqs\.orders: other.*enqueued/s,
  },
  unexpected: { title: 'fails on an unexpected message', failsWith: /Expected no.*surprise/s },
  assertion: {
    title: "adds the trace to a failure of the test's own",
    failsWith: /Polymq's trace.*at sqs\.orders: evidence.*enqueued/s,
  },
  misconfigured: {
    title: 'says why the broker did not start',
    failsWith: /Polymq did not start.*conectors is not a setting/s,
  },
};

type Results = Map<string, { readonly passed: boolean; readonly output: string }>;

export interface Kit {
  readonly project: Project;
  /** Runs all scenarios, in parallel. */
  runAll(env: object): Promise<string>;
  /** Default: `parseResults`. */
  readonly parse?: (output: string) => Results;
  /** Starts the test that has the standard ports with the file own-host.yaml, and fails. */
  startKept(env: object): () => string;
  /** Runs the test that starts a broker with the file KILLED_CONFIG, and then dies without any cleanup. */
  runKilled(env?: object): Promise<string>;
}

/** Reads lines of the form `RESULT name passed|failed output-in-Base64`. */
export function parseResults(text: string): Results {
  const lines = [...text.matchAll(/RESULT (\S+) (passed|failed) (\S*)/g)];
  expect(lines.length, text).toBeGreaterThan(0);
  return new Map(
    lines.map(([, name, outcome, output]) => [
      name!.toLowerCase(),
      { passed: outcome === 'passed', output: Buffer.from(output!, 'base64').toString() },
    ]),
  );
}

/** Defines the tests that every kit must pass. `own` names further tests of its project. */
export function testKit<K extends Kit>(
  install: () => Promise<K>,
  own: Record<string, Scenario> = {},
): () => K {
  const scenarios = { ...SCENARIOS, ...own };
  let kit: K;
  let results: Results;
  let output: string;
  let killedOutput: string;
  beforeAll(async () => {
    kit = await install();
    // At the same time, so that two processes find the cache empty.
    [output, killedOutput] = await Promise.all([
      kit.runAll({ POLYMQ_KEEP_OPEN_SECONDS: '1' }),
      kit.runKilled(),
    ]);
    results = (kit.parse ?? parseResults)(output);
  }, RUN_MS_MAX);

  it('has exactly these scenarios', () => {
    expect([...results.keys()].sort()).toEqual(Object.keys(scenarios).sort());
  });

  for (const [name, { title, failsWith }] of Object.entries(scenarios))
    it(title, () => {
      const result = results.get(name);
      expect(result?.passed, result?.output).toBe(failsWith === undefined);
      if (failsWith !== undefined) expect(result?.output).toMatch(failsWith);
    });

  it('waits only at the first failure of each of at most two processes, and then goes on', () => {
    expect([1, 2], output).toContain(output.match(/Polymq stays open for 1 s/g)?.length);
  });

  it("opens the standard ports, and keeps a failed test's broker open", async () => {
    const printed = kit.startKept({ POLYMQ_KEEP_OPEN_SECONDS: '600' });
    await expect.poll(printed, { timeout: 100_000 }).toMatch(/stays open for 600 s.*\d\/trace\n/);
    const link = /http:\S+\/trace$/m.exec(printed())![0];
    expect((await fetch(new URL('/ready', link))).status).toBe(200);
    const queues = await fetch(`http://${kit.project.ownHost}:4566/?Action=ListQueues`);
    expect(await queues.text()).toContain('/orders');
  });

  it('leaves no broker behind when the tests are killed', async () => {
    expect(killedOutput).toContain('The broker is running');
    await expect
      .poll(() => commandLines().filter((line) => line.includes(kit.project.killedConfig)))
      .toEqual([]);
  });

  it('names a command that cannot be run', async () => {
    expect(await kit.runKilled({ POLYMQ_KIT_COMMAND: 'no-such-command' })).toMatch(
      /Polymq did not start.*no-such-command/,
    );
  });

  return () => kit;
}

function commandLines(): string[] {
  return execFileSync('ps', ['-Aww', '-o', 'args'], { encoding: 'utf8' }).split('\n');
}
