import { execFile, execFileSync, spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loopbackEnvironment } from '../../support/broker/process.ts';

export const root = join(import.meta.dirname, '../../..');

/** The environment of a user's shell: without what npm and vitest set for the tests. npm works from the cache that `npm run test:setup` fills. */
export const userEnvironment: NodeJS.ProcessEnv = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) =>
        !/^(npm_(command|lifecycle|package|config_(local_prefix|loglevel))|NODE_ENV$|VITEST)/.test(name),
    ),
  ),
  npm_config_offline: 'true',
  // The default of npm 12, so that older versions that know the setting need the same flag.
  npm_config_allow_git: 'none',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
};

/** Runs a command to its end and returns its output. Rejects with the output when it fails. */
export function run(
  cwd: string,
  [command = '', ...args]: readonly string[],
  environment: NodeJS.ProcessEnv = {},
): Promise<{ out: string; error: string }> {
  return new Promise((resolve, reject) => {
    execFile(command, args, { cwd, env: { ...userEnvironment, ...environment } }, (failure, out, error) => {
      if (failure === null) resolve({ out, error });
      else reject(new Error(`${command} ${args.join(' ')} failed:\n${out}\n${error}`, { cause: failure }));
    });
  });
}

/** Makes `folder` a git repository with the files of this work tree, committed or not, and nothing built or installed. */
export function freshClone(folder: string): void {
  const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    encoding: 'utf8',
  });
  for (const file of listed.split('\0')) {
    if (file !== '' && existsSync(join(root, file))) cpSync(join(root, file), join(folder, file));
  }
  const identity = [
    '-c',
    'user.name=Test',
    '-c',
    'user.email=test@example.com',
    '-c',
    'commit.gpgsign=false',
  ];
  for (const args of [['init'], ['add', '.'], [...identity, 'commit', '-m', 'Test']])
    execFileSync('git', args, { cwd: folder, stdio: 'ignore' });
}

/** Installs the package into a new, empty project and returns what npm printed. */
export async function installInto(project: string, ...source: readonly string[]): Promise<string> {
  mkdirSync(project, { recursive: true });
  writeFileSync(join(project, 'package.json'), JSON.stringify({ private: true, type: 'module' }));
  const { out, error } = await run(project, ['npm', 'install', ...source]);
  return out + error;
}

export type Addresses = Readonly<Record<string, string>>;

/** The listeners in the `ready` line of a JSON log, once it is there. */
export function readyAddresses(log: string): Addresses | undefined {
  const line = /^.*"message":"ready".*(?=\r?\n)/m.exec(log)?.[0];
  return line === undefined ? undefined : (JSON.parse(line) as { addresses: Addresses }).addresses;
}

export interface Launched {
  readonly addresses: Addresses;
  /** Sends SIGTERM to the launched command alone. Resolves with the log once the broker has closed its output too. */
  stop(): Promise<{ code: number | null; log: string }>;
  /** Ends whatever is left of the command's processes. */
  dispose(): void;
}

/** Starts a command that serves on free loopback ports, with its store in `cwd`, and waits until it is ready. */
export async function launch(cwd: string, [command = '', ...args]: readonly string[]): Promise<Launched> {
  const child = spawn(command, args, {
    cwd,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...userEnvironment, ...loopbackEnvironment(join(cwd, 'data')) },
  });
  let log = '';
  let isClosed = false;
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  const addresses = await new Promise<Addresses>((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        const found = readyAddresses((log += text));
        if (found !== undefined) resolve(found);
      });
    }
    child.once('close', () => {
      isClosed = true;
      reject(new Error(`${command} ended before the broker was ready:\n${log}`));
    });
  });
  return {
    addresses,
    stop: async () => {
      child.kill('SIGTERM');
      return { code: await closed, log };
    },
    dispose: () => {
      if (!isClosed) process.kill(-child.pid!, 'SIGKILL');
    },
  };
}

/** Runs `npm run demo` against a broker and returns its output. */
export async function demo(addresses: Addresses): Promise<string> {
  const port = (name: string): string | undefined => addresses[name]?.split(':').at(-1);
  const { out } = await run(root, [process.execPath, '--no-warnings', 'scripts/demo.ts'], {
    POLYMQ_HOST: '127.0.0.1',
    API_PORT: port('api'),
    GRPC_PORT: port('native-grpc'),
    CONNECTORS_AWS_PORT: port('aws'),
    CONNECTORS_PUB_SUB_PORT: port('gcp'),
    CONNECTORS_AMQP_PORT: port('amqp'),
  });
  return out;
}

/** The dashboard's script, fetched by the name that its page gives. */
export async function dashboardScript(addresses: Addresses): Promise<Response> {
  const page = `http://${addresses['api']}/`;
  const [, script = 'missing'] = /<script[^>]* src="([^"]+)"/.exec(await (await fetch(page)).text()) ?? [];
  return fetch(new URL(script, page));
}
