// `npm run test:localstack -- CLONE [pytest's arguments]`: runs LocalStack's AWS-recorded tests against Polymq, with every strict point.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { startHostedBroker } from '../src/app/testing/hosted-broker.ts';

/** The tests of this commit were read for outside hosts. Those that run use only `OUTSIDE_HOST` and `AWS_URL`. Read them again before you change it. */
const COMMIT = '8b9a79f05846835cf4dff63ab7eefdde9df83783';
const OUTSIDE_HOST = '://example.com';
const AWS_URL = 'https://queue.amazonaws.com';
const TESTS = ['sqs', 'sns', 'events', 'scheduler'].map((service) => `tests/aws/services/${service}`);
const HELPERS = ['testing', 'utils', 'aws/data', 'services/sqs'].map(
  (path) => `localstack-core/localstack/${path}`,
);
const OWN_FILES = join(import.meta.dirname, 'localstack');
const VENV = resolve(import.meta.dirname, '../.cache/sdks/python-localstack');
const PYTHON = join(VENV, 'bin/python');

function install(): void {
  const pip = ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check'];
  execFileSync('python3', ['-m', 'venv', VENV], { stdio: 'inherit' });
  execFileSync(PYTHON, [...pip, '-r', join(OWN_FILES, 'requirements.txt')], { stdio: 'inherit' });
}

/** Copies the tests, with the broker's own address in place of the outside ones. */
function extract(clone: string, folder: string, port: number): void {
  const archive = join(folder, 'tests.tar');
  execFileSync('git', ['-C', clone, 'archive', '--output', archive, COMMIT, ...TESTS, ...HELPERS]);
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  for (const tests of TESTS) {
    for (const name of readdirSync(join(folder, tests)).filter((one) => /\.(py|json)$/.test(one))) {
      const file = join(folder, tests, name);
      const text = readFileSync(file, 'utf8').replaceAll(AWS_URL, `http${OUTSIDE_HOST}`);
      writeFileSync(file, text.replaceAll(OUTSIDE_HOST, `://127.0.0.1:${port}`));
    }
  }
  copyFileSync(join(OWN_FILES, 'conftest.py'), join(folder, 'conftest.py'));
  writeFileSync(join(folder, 'pytest.ini'), '[pytest]\nfilterwarnings = ignore\ntestpaths = tests\n');
}

const [clone, ...options] = process.argv.slice(2);
if (clone === undefined) {
  console.error('Give the folder of a git clone of github.com/localstack/localstack.');
  process.exit(2);
}
install();
const { ports, methods } = await startHostedBroker({
  strict: true,
  config: { namespaces: { enable: true }, connectors: { aws: { webhookAllow: '127.0.0.1/32' } } },
});
const folder = mkdtempSync(join(tmpdir(), 'polymq-localstack-'));
try {
  const port = ports['aws'];
  if (port === undefined) throw new Error('The broker has no AWS port');
  extract(clone, folder, port);
  const env = { POLYMQ_AWS_PORT: String(port), AWS_EC2_METADATA_DISABLED: 'true', NO_PROXY: '*' };
  const args = ['-m', 'pytest', '--quiet', '--tb=short', '-rfEsx', ...options];
  const [code] = (await once(
    spawn(PYTHON, args, { cwd: folder, env, stdio: 'inherit' }),
    'exit',
  )) as unknown[];
  process.exitCode = code === 0 ? 0 : 1;
} finally {
  await methods.stop();
  rmSync(folder, { recursive: true, force: true });
}
