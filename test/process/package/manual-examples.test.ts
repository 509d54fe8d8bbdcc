import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { programArguments, spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';

const root = join(import.meta.dirname, '../../..');
const PORTS = {
  4566: 'aws',
  8085: 'gcp',
  5672: 'amqp',
  9092: 'kafka',
  5300: 'service-bus',
  1883: 'mqtt',
  50000: 'native-grpc',
};

const PROTOCOL_PAGES = ['aws', 'pubsub', 'amqp', 'kafka', 'service-bus', 'mqtt', 'native'];

function firstExample(page: string): string {
  return /```js\n([^]*?)```/.exec(readFileSync(join(root, page), 'utf8'))![1]!;
}

describe("the manual's first examples", () => {
  const store = temporaryFolder();
  // Inside the repository, so that the examples find its packages and `polymq` itself.
  mkdirSync(join(root, '.cache'), { recursive: true });
  const scripts = mkdtempSync(join(root, '.cache/readme-'));
  let broker: BrokerProcess;

  beforeAll(async () => {
    const environment = { CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0' };
    broker = await spawnBroker({ folder: store.path, environment });
    const command = /```sh\npolymq (.+)/.exec(
      readFileSync(join(root, 'docs/protocols/service-bus.md'), 'utf8'),
    )![1]!;
    const api = ['--api', `http://127.0.0.1:${broker.port('api')}`];
    await promisify(execFile)(process.execPath, [...programArguments(), ...command.split(' '), ...api]);
  });
  afterAll(async () => {
    await broker.kill('SIGTERM');
    store.remove();
    rmSync(scripts, { recursive: true, force: true });
  });

  function withTestPorts(code: string): string {
    return Object.entries(PORTS).reduce(
      (text, [port, name]) => text.replaceAll(`localhost:${port}`, `localhost:${broker.port(name)}`),
      code,
    );
  }

  /** Rejects unless the program exits by itself with code 0. */
  async function run(code: string): Promise<string> {
    const file = join(scripts, 'example.mjs');
    writeFileSync(file, withTestPorts(code));
    return (await promisify(execFile)(process.execPath, [file], { cwd: root, timeout: 60_000 })).stdout;
  }

  it("the README's test passes", async () => {
    expect(await run(firstExample('README.md'))).toContain('pass 1');
  });

  it.each(PROTOCOL_PAGES)('%s prints what its comment says and exits, also when run again', async (name) => {
    const code = firstExample(`docs/protocols/${name}.md`);
    const prints = /console\.log.* \/\/ (.+)/.exec(code)![1]!;
    expect(await run(code)).toContain(prints);
    expect(await run(code)).toContain(prints);
  });
});
