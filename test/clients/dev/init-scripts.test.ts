import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { folderWith, spawnDev, startDev, type DevBroker } from '../../support/broker/dev.ts';

/** A line of shell that runs JavaScript. */
const node = (code: string): string => `'${process.execPath}' --input-type=module -e '${code}'\n`;

async function statesOf({ url }: DevBroker): Promise<readonly string[]> {
  const response = await fetch(url('aws', '/_localstack/init/ready'));
  const { scripts } = (await response.json()) as { scripts: { name: string; state: string }[] };
  return scripts.map(({ name, state }) => `${name} ${state}`);
}

describe.skipIf(process.platform === 'win32')('init scripts', () => {
  it('run in order, whatever their mode and line endings, and continue after a failure', async () => {
    const optional = folderWith({ 'z.sh': 'echo out:optional' });
    const folder = folderWith({
      '1-windows.sh': '\uFEFF#!/no/such/place/sh\r\nset -e\r\necho "out:$(basename "$0")"\r\n',
      '2-fails.sh': '#!/bin/sh -e\necho out:stderr >&2\nsh -c "exit 3"\necho out:never',
      '3-no-interpreter.py': '#!/usr/bin/env no-such-python\n',
      '3-utf16.sh': Buffer.from('echo out:never', 'utf16le'),
      '4-folder.sh': 'cat note.txt',
      'note.txt': 'out:note',
      '0/nested.sh': 'echo out:nested',
      '..data/4-folder.sh': 'echo out:hidden',
    });
    const dev = await startDev({
      INIT_SCRIPTS_PATH: folder,
      POLYMQ_DEV_INIT_FOLDERS: `${join(optional, 'missing')},${optional}`,
    });
    expect(dev.logged.filter((line) => line.startsWith('out:'))).toEqual(
      ['optional', '1-windows.sh', 'stderr', 'note', 'nested'].map((word) => `out:${word}`),
    );
    expect(await statesOf(dev)).toEqual([
      'z.sh SUCCESSFUL',
      '1-windows.sh SUCCESSFUL',
      '2-fails.sh ERROR',
      '3-no-interpreter.py ERROR',
      '3-utf16.sh ERROR',
      '4-folder.sh SUCCESSFUL',
      'nested.sh SUCCESSFUL',
    ]);
    expect(dev.logged.join('\n')).toMatch(
      /2-fails.sh failed: it exited with 3[^]*its interpreter no-such-python cannot be started[^]*3-utf16.sh failed: the file is not UTF-8/,
    );
  });

  it('see themselves running, and what they create survives a reset of the test API', async () => {
    const script = node(`const get = async (url) => (await fetch(url)).text();
      const { AWS_ENDPOINT_URL: aws, POLYMQ_API: api } = process.env;
      await get(aws + "/?Action=CreateQueue&QueueName=orders");
      console.log(await get(aws + "/_localstack/init/ready"), (await fetch(api + "/ready")).status)`);
    const { url, logged } = await startDev({ INIT_SCRIPTS_PATH: folderWith({ 'a.sh': script, 'b.sh': '' }) });
    expect(logged).toContain(
      '{"completed": false, "scripts": [{"stage": "READY", "name": "a.sh", "state": "RUNNING"}, ' +
        '{"stage": "READY", "name": "b.sh", "state": "UNKNOWN"}]} 503',
    );
    expect((await fetch(url('api', '/api/v1/test/reset'), { method: 'POST' })).ok).toBe(true);
    expect(await (await fetch(url('aws', '/?Action=ListQueues'))).text()).toContain('/orders');
  });

  it("get an aws that passes the broker's endpoint to the installed CLI", async () => {
    const installed = folderWith({ aws: '#!/bin/sh\necho "called with $*"\n' });
    chmodSync(join(installed, 'aws'), 0o755);
    const dev = await spawnDev({
      INIT_SCRIPTS_PATH: folderWith({ 'plain.sh': 'aws sqs list-queues\naws s3 ls' }),
      PATH: `${installed}:${process.env['PATH']}`,
      AWS_ENDPOINT_URL_S3: 'http://localhost:9000',
    });
    expect(dev.output()).toContain(
      `called with --endpoint-url http://localhost:${dev.port('aws')} sqs list-queues\n`,
    );
    expect(dev.output()).toContain('called with --endpoint-url http://localhost:9000 s3 ls\n');
  });

  it("get awslocal with the broker's endpoint, and never the user's AWS credentials", async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'real');
    vi.stubEnv('AWS_SESSION_TOKEN', 'real');
    const folder = folderWith({
      aws: '#!/bin/sh\necho "aws $* $AWS_SECRET_ACCESS_KEY ${AWS_SESSION_TOKEN-none}"',
      'a.sh':
        'chmod +x aws\nPATH=$PWD:$PATH awslocal sqs list-queues\nPATH=/nowhere "$(command -v awslocal)"',
    });
    const { logged, running } = await startDev({ INIT_SCRIPTS_PATH: folder });
    expect(logged).toContain(
      `aws --endpoint-url http://localhost:${running.address('aws').port} sqs list-queues test none`,
    );
    expect(logged).toContainEqual(expect.stringContaining('the AWS CLI is not installed'));
  });

  it('are stopped at the time limit', async () => {
    const dev = await startDev({
      INIT_SCRIPTS_PATH: folderWith({ 'a.sh': 'sleep 600; true' }),
      INIT_SCRIPTS_TIMEOUT_SECONDS: '1',
    });
    expect(await statesOf(dev)).toEqual(['a.sh ERROR']);
    expect(dev.logged).toContainEqual(expect.stringContaining('it was stopped after 1 s'));
  });

  it('do not hold up a stop', async () => {
    const folder = folderWith({ 'a.sh': 'echo asleep; sleep 600; true', 'b.sh': 'echo never' });
    const dev = await spawnDev({ INIT_SCRIPTS_PATH: folder }, undefined, 'asleep');
    dev.kill('SIGTERM');
    expect(await dev.exited).toEqual([0, null]);
    expect(dev.output()).not.toMatch(/never|Ready\./);
  });

  it('fail the start when their folder is missing', async () => {
    await expect(startDev({ INIT_SCRIPTS_PATH: join(folderWith({}), 'typo') })).rejects.toThrow(
      /INIT_SCRIPTS_PATH: cannot read the scripts in .*typo/,
    );
  });
});
