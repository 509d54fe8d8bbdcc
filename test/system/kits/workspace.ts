import { execFile, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdirSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { isLocalPortable, localRuntime, PLATFORMS } from '../../../scripts/release/node-runtimes.ts';
import { stageBroker } from '../../../scripts/release/stage.ts';
import type { NodeRuntime } from '../../../scripts/release/step.ts';
import { BUILD_ENVIRONMENT } from '../../support/deploy-files/testing-examples.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

export const RUN_MS_MAX = 600_000;
/** The scenarios use SIGKILL, and the packages need a Node.js that can be copied. */
export const CAN_RUN = process.platform !== 'win32' && isLocalPortable();

export type Project = ReturnType<ReturnType<typeof useWorkspace>>;

/** The running Node.js, and for each other platform a stand-in that contains the platform's name. */
export function runtimes(): NodeRuntime[] {
  const local = localRuntime();
  const others = PLATFORMS.filter((platform) => platform !== local.platform);
  return [...others.map((platform) => ({ ...local, platform, binary: Buffer.from(platform) })), local];
}

/** Stages the broker once. The result copies one of this folder's projects out of the checkout. */
export function useWorkspace() {
  const proxy = createServer((socket) => socket.destroy());
  let root: ReturnType<typeof temporaryFolder>;
  beforeAll(async () => {
    root = temporaryFolder();
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    stageBroker(join(root.path, 'staged'));
  });
  afterAll(() => {
    proxy.close();
    root.remove();
  });

  return (name: string) => {
    const folder = (part: string): string => {
      const path = join(root.path, `${name} ${part}`);
      mkdirSync(path, { recursive: true });
      return path;
    };
    const path = folder('project');
    for (const source of ['shared', name])
      cpSync(join(import.meta.dirname, source), path, { recursive: true });
    // Its path identifies one broker in the list of processes.
    const killedConfig = join(path, 'killed.yaml');
    cpSync(join(path, 'polymq.yaml'), killedConfig);
    // The standard ports are free on an address that no other test has.
    const ownHost =
      process.platform === 'linux' ? `127.80.${randomInt(256)}.${randomInt(1, 255)}` : '127.0.0.1';
    cpSync(join(path, 'polymq.yaml'), join(path, 'own-host.yaml'));
    appendFileSync(join(path, 'own-host.yaml'), `host: ${ownHost}\n`);
    const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    // A user's machine without Node.js, and with variables that would each break the broker or the calls to it.
    const userEnvironment = {
      ...BUILD_ENVIRONMENT,
      PATH: folder('path'),
      HOME: folder('home'),
      POLYMQ_KIT_CACHE: folder('cache'),
      KILLED_CONFIG: killedConfig,
      LANG: 'C.UTF-8',
      AWS_EC2_METADATA_DISABLED: 'true',
      NODE_OPTIONS: '--require=./missing.cjs',
      LOG_LEVEL: 'WARNING',
      AWS_ENDPOINT_URL_SQS: proxyUrl,
      HTTP_PROXY: proxyUrl,
      http_proxy: proxyUrl,
      HTTPS_PROXY: proxyUrl,
    };
    return {
      path,
      killedConfig,
      ownHost,
      cache: folder('cache'),
      folders: { output: folder('output'), scratch: folder('scratch') },
      payload: { folder: join(root.path, 'staged'), compression: 'store' },
      /** Runs a build tool, which must succeed. */
      async build(command: readonly string[], env: object = {}): Promise<string> {
        const { error, output } = await execute(path, command, {
          ...process.env,
          ...BUILD_ENVIRONMENT,
          ...env,
        });
        expect(error, output).toBeNull();
        return output;
      },
      /** Runs tests as a user would. Some of them are meant to fail. */
      async run(command: readonly string[], env: object = {}): Promise<string> {
        return (await execute(path, command, { ...userEnvironment, ...env })).output;
      },
      /** Starts tests that are killed when the calling test ends. The result returns their output so far. */
      start([file, ...args]: readonly string[], env: object): () => string {
        const child = spawn(file!, args, { cwd: path, env: { ...userEnvironment, ...env }, detached: true });
        onTestFinished(() => void child.kill('SIGKILL'));
        let output = '';
        for (const stream of [child.stdout, child.stderr])
          stream.setEncoding('utf8').on('data', (text: string) => (output += text));
        return () => output;
      },
    };
  };
}

function execute(cwd: string, [file, ...args]: readonly string[], env: NodeJS.ProcessEnv) {
  return new Promise<{ error: Error | null; output: string }>((resolve) => {
    execFile(file!, args, { cwd, env, timeout: RUN_MS_MAX }, (error, stdout, stderr) =>
      resolve({ error, output: stdout + stderr }),
    );
  });
}
