import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { program } from '../../support/harness/foreign.ts';
import { spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';

const h2spec = program('h2spec');

/** The generic, HTTP/2 and HPACK cases of h2spec 2.2.1 in strict mode. */
const CASES = 146;

const PORTS = [
  { listener: 'native-grpc', skipped: [] },
  // h2spec skips this case when the response to `GET /` has fewer than 5 bytes. The other port covers it.
  { listener: 'gcp', skipped: ['Sends a SETTINGS frame for window size to be negative'] },
];

/** The cases in a JUnit report. `detail` is empty for a case that passed. */
function casesIn(report: string): { title: string; detail: string }[] {
  const matches = report.matchAll(/<testcase [^>]*classname="([^"]*)"[^>]*>(.*?)<\/testcase>/gs);
  return [...matches].map(([, title = '', detail = '']) => ({ title, detail: detail.trim() }));
}

describe.skipIf(h2spec === undefined)('HTTP/2 conformance, checked by h2spec', () => {
  let folder: ReturnType<typeof temporaryFolder>;
  let broker: BrokerProcess | undefined;

  beforeAll(async () => {
    folder = temporaryFolder();
    broker = await spawnBroker({ folder: join(folder.path, 'store') });
  });

  afterAll(async () => {
    await broker?.kill();
    folder.remove();
  });

  it.concurrent.each(PORTS)('the $listener port fails no case', async ({ listener, skipped }) => {
    const report = join(folder.path, `${listener}.xml`);
    const target = ['--host', '127.0.0.1', '--port', String(broker?.port(listener))];
    const args = [...target, '--strict', '--timeout', '5', '--junit-report', report];
    const [exitCode] = (await once(spawn(h2spec ?? '', args, { stdio: 'ignore' }), 'close')) as [number];

    const cases = casesIn(readFileSync(report, 'utf8'));
    expect(cases.filter(({ detail }) => detail !== '')).toEqual(
      skipped.map((title) => ({ title, detail: '<skipped></skipped>' })),
    );
    expect(cases).toHaveLength(CASES);
    expect(exitCode).toBe(0);
  });
});
