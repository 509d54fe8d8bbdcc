// A part of `npm run test:extended`: runs the archive and a core of the tests on Node.js for Linux arm64, under QEMU.
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../test/support/harness/folder.ts';
import { ARM64_NODE, arm64Emulator, emulatorScript } from '../test/support/harness/foreign.ts';
import { report, skipSuite } from './counts.ts';
import { buildForTests, runVitest } from './vitest.ts';

/** The archive, the journals' contract, and every protocol with a real client. */
const CORE = ['test/deploy/install/arm64', 'test/interfaces/journal', 'test/connector-rules/drivers'];
/** The emulator is ten to twenty times slower. */
const TIMEOUT_MS = 300_000;

if (arm64Emulator() === undefined || !existsSync(ARM64_NODE.path))
  skipSuite('it needs QEMU and Node.js for arm64. Run `npm run test:setup -- --extended`');

buildForTests();
const folder = temporaryFolder();
try {
  const node = join(folder.path, 'node');
  writeFileSync(node, emulatorScript(ARM64_NODE.path), { mode: 0o755 });
  // Vitest itself needs the native build tools of this machine. Its workers, and the brokers that they start, use `process.execPath`.
  const preload = join(folder.path, 'use-arm64.cjs');
  writeFileSync(preload, `process.execPath = ${JSON.stringify(node)};`);
  const filters = process.argv.length > 2 ? process.argv.slice(2) : CORE;
  const timeouts = [`--testTimeout=${TIMEOUT_MS}`, `--hookTimeout=${TIMEOUT_MS}`];
  const env = {
    NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
    POLYMQ_TEST_ARM64: '1',
    POLYMQ_TEST_SCALE: '0.1',
  };
  report([await runVitest([...timeouts, ...filters], { env })]);
} finally {
  folder.remove();
}
