import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { TestCluster } from '../../support/cluster/test-cluster.js';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.js';

const root = join(import.meta.dirname, '../../..');

/** Some of every protocol; `npm run test:cluster` runs them all. */
const SUITES = [
  'test/cross/any-to-any.test.ts',
  'test/system/clients/security/tls.test.ts',
  'test/interop/security/access-api.test.ts',
  'test/interop/aws/sqs-sdk.test.ts',
  'test/interop/gcp/exactly-once.test.ts',
  'test/interop/amqp/transactions.test.ts',
  'test/interop/native/stream-queue-message.test.ts',
];

/** Every producer with every consumer, each at a node of its own. */
const BALANCED_SUITES = ['test/cross/any-to-any.test.ts'];

interface Run {
  readonly code: number | null;
  readonly output: string;
}

/** Runs test files against a cluster. */
function run(cluster: TestCluster, paths: readonly string[]): Promise<Run> {
  const vitest = join(root, 'node_modules/vitest/vitest.mjs');
  const child = spawn(process.execPath, [vitest, 'run', '--maxWorkers=1', '--reporter=json', ...paths], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, POLYMQ_TEST_CLUSTER: JSON.stringify(cluster) },
  });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  child.stderr.resume();
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, output })));
}

interface Report {
  readonly numPassedTests: number;
  readonly testResults: readonly {
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

describe.skipIf(natsMissing !== undefined)(
  'clients of every protocol find what they find on one machine',
  () => {
    let nats: NatsServers;
    beforeAll(async () => {
      nats = await startNats({ servers: 3 });
    });
    afterAll(() => nats.stop());

    it.each([
      { way: 'a node that owns nothing', suites: SUITES, balanced: false, testsMin: 100 },
      { way: 'a load balancer', suites: BALANCED_SUITES, balanced: true, testsMin: 50 },
    ])('through $way', { timeout: 300_000 }, async ({ suites, balanced, testsMin }) => {
      const { code, output } = await run({ url: nats.url, balanced }, suites);
      const report = JSON.parse(output.slice(output.indexOf('{'))) as Report;
      const failed = report.testResults
        .flatMap(({ assertionResults }) => assertionResults)
        .filter(({ status }) => status === 'failed')
        .map(({ fullName, failureMessages }) => `${fullName}: ${failureMessages[0] ?? ''}`);
      expect(failed).toEqual([]);
      expect(code).toBe(0);
      expect(report.numPassedTests).toBeGreaterThan(testsMin);
    });
  },
);
