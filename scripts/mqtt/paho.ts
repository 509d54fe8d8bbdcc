import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withBroker, type Result, type Suite } from './suite.ts';

const FILES = { 'client_test.py': 'V311', 'client_test5.py': 'V5' };
const FILE_MS_MAX = 300_000;

/** The tests expect a broker that refuses one filter and limits the keep-alive to 60 seconds. */
const CONFIG = {
  authorization: {
    enable: true,
    policyData: JSON.stringify([
      { ClientID: '.*', Channel: '(?!mqtt\\.test/nosubscribe$).*', Queues: true, Read: true, Write: true },
    ]),
  },
  connectors: { mqtt: { capabilities: { maxKeepAliveSeconds: 60 } } },
};

async function runFile(folder: string, file: string, version: string, port: number): Promise<Result[]> {
  // The option for the port does not work in both files, so every default address is replaced.
  for (const path of [join(folder, file), join(folder, 'mqtt/clients', version, 'main.py')]) {
    const text = readFileSync(path, 'utf8');
    writeFileSync(path, text.replaceAll('"localhost"', '"127.0.0.1"').replaceAll(/\b1883\b/g, String(port)));
  }
  const tests = Array.from(readFileSync(join(folder, file), 'utf8').matchAll(/^ {4}def (test\w+)/gm));
  const output = await new Promise<string>((resolve) => {
    execFile('python3', [file], { cwd: folder, timeout: FILE_MS_MAX }, (_error, _out, text) => resolve(text));
  });
  const ran = Number(/^Ran (\d+) tests/m.exec(output)?.[1]);
  if (ran !== tests.length) throw new Error(`${file} did not run its ${tests.length} tests:\n${output}`);
  const reports = output.split(/^={70}\n/m).slice(1);
  return tests.map(([, name = '']) => ({
    test: `${file} ${name}`,
    failure: reports
      .find((report) => report.split(' ')[1] === name)
      ?.split(/^-{70}$/m)[1]
      ?.trim(),
  }));
}

export const PAHO: Suite = {
  name: 'paho',
  commit: '9d7bb80bb8b9d9cfc0b52f8cb4c1916401281103',
  path: 'interoperability',
  differences: [
    {
      tests: /^client_test5.py test_subscribe_failure:/,
      cause:
        'A denied subscription gets 0x87 (Not authorized), and the test takes only 0x80 (Unspecified error).',
    },
  ],
  run: async (folder) =>
    (
      await Promise.all(
        Object.entries(FILES).map(([file, version]) =>
          withBroker(CONFIG, (port) => runFile(folder, file, version, port)),
        ),
      )
    ).flat(),
};
