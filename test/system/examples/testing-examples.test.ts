import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { root, run } from '../../install/project.js';
import { temporaryFolder } from '../../support/harness/folder.js';
import { goWithAwsSdk, mavenWithJunit, pythonWith } from '../../support/harness/foreign.js';
import { EVERY_LISTENER, spawnBroker } from '../../support/broker/process.js';
import {
  BUILD_ENVIRONMENT,
  GO_TEST,
  MAVEN_TEST,
  TESTING_EXAMPLES,
} from '../../support/deploy/testing-examples.js';

const TIMEOUT_MS = 300_000;

/** Runs an example's tests against a broker of its own, and returns what they print. */
async function runOverHttp(folder: string, command: readonly string[]): Promise<string> {
  const store = temporaryFolder();
  const broker = await spawnBroker({
    folder: store.path,
    args: ['--profile', 'dev', '--config', join(TESTING_EXAMPLES, 'polymq.yaml')],
    environment: { ...EVERY_LISTENER, STORE_ENGINE: 'memory' },
  });
  onTestFinished(async () => {
    await broker.kill();
    store.remove();
  });
  const { out } = await run(join(TESTING_EXAMPLES, folder), command, {
    ...BUILD_ENVIRONMENT,
    GOPROXY: 'off',
    POLYMQ_API: `http://127.0.0.1:${broker.port('api')}`,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${broker.port('aws')}`,
    AWS_REGION: 'us-east-1',
    AWS_DEFAULT_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  return out;
}

describe('the four tests of examples/testing pass with', { timeout: TIMEOUT_MS }, () => {
  const python = pythonWith('pytest, boto3');
  const go = goWithAwsSdk();
  const maven = mavenWithJunit();

  it('Vitest', async () => {
    const vitest = [process.execPath, join(root, 'node_modules/vitest/vitest.mjs'), 'run', '--no-cache'];
    const { out } = await run(join(TESTING_EXAMPLES, 'vitest'), vitest, { NO_COLOR: '1' });
    expect(out).toMatch(/Tests +4 passed/);
  });

  it.skipIf(python === undefined)('pytest', async () => {
    const pytest = [python!, '-B', '-m', 'pytest', '--color=no', '-p', 'no:cacheprovider'];
    expect(await runOverHttp('pytest', pytest)).toContain(' 4 passed');
  });

  it.skipIf(go === undefined)('Go', async () => {
    const output = await runOverHttp('go', [go!, ...GO_TEST, '-v']);
    expect(output.match(/^--- PASS/gm)).toHaveLength(4);
  });

  it.skipIf(maven === undefined)('JUnit', async () => {
    const output = await runOverHttp('junit', [maven!, '--offline', ...MAVEN_TEST]);
    expect(output).toContain('Tests run: 4, Failures: 0, Errors: 0, Skipped: 0');
  });
});
