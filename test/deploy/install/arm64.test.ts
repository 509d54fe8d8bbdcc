import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { buildArchive } from '../../../scripts/release/archive.ts';
import { stagePayload } from '../../../scripts/release/payload.ts';
import { VERSION } from '../../../scripts/release/stage.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { ARM64_NODE, emulatorScript } from '../../support/harness/foreign.ts';
import { dashboardScript, launch, run } from './project.ts';

/* scripts/test-arm64.ts runs this file under QEMU, and sets the variable. */
const isEmulated = process.env['POLYMQ_TEST_ARM64'] === '1';

it.runIf(isEmulated)('the tests run on arm64', () => {
  expect(process.arch).toBe('arm64');
});

it.runIf(isEmulated)('the archive serves the console, and keeps a message through a SIGKILL', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const { path } = folder;
  const runtime = {
    platform: 'linux-arm64',
    version: ARM64_NODE.version,
    binary: readFileSync(ARM64_NODE.path),
    licence: readFileSync(join(ARM64_NODE.path, '../../LICENSE')),
  };
  await run(path, [
    'tar',
    'xzf',
    buildArchive(path, { ...stagePayload(path), compression: 'store' }, runtime),
  ]);
  const root = join(path, `polymq-${VERSION}-linux-arm64`);
  // The kernel would otherwise need QEMU as a handler for arm64 programs, which is a setting of the whole machine.
  const node = join(root, 'runtime/node');
  renameSync(node, `${node}-arm64`);
  writeFileSync(node, emulatorScript(`${node}-arm64`), { mode: 0o755 });
  const serve = async () => {
    const broker = await launch(path, [join(root, 'bin/polymq'), 'serve', '--all']);
    onTestFinished(() => broker.dispose());
    const sqs = async (query: string) => (await fetch(`http://${broker.addresses['aws']}/${query}`)).text();
    return { broker, sqs };
  };

  const first = await serve();
  expect((await dashboardScript(first.broker.addresses)).status).toBe(200);
  await first.sqs('?Action=CreateQueue&QueueName=orders');
  expect(await first.sqs('000000000000/orders?Action=SendMessage&MessageBody=kept')).toContain('MessageId');
  first.broker.dispose();
  expect((await first.broker.stop()).code).toBeNull();

  const second = await serve();
  expect(await second.sqs('000000000000/orders?Action=ReceiveMessage')).toContain('<Body>kept</Body>');
  expect((await second.broker.stop()).code).toBe(0);
});
