// One Bash on a throwaway copy of this machine, which has no network beyond its own loopback.
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { BUILD_ENVIRONMENT } from '../support/deploy-files/testing-examples.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { CURRENT_NATS, TOOLS } from '../support/harness/foreign.ts';
import { ROOT } from './blocks.ts';

const NAMESPACES = ['--net', '--mount', '--pid', '--ipc', '--uts', '--fork', '--kill-child'];
/** Where the shared folder is inside. */
const SHARED = '/run/manual';
const CACHE = join(ROOT, '.cache');

/** Nothing else of the caller's environment gets in, so neither do its credentials. */
const ENVIRONMENT = {
  ...BUILD_ENVIRONMENT,
  PATH: [dirname(process.execPath), dirname(CURRENT_NATS.path), process.env['PATH'], join(TOOLS, 'bin')].join(
    delimiter,
  ),
  HOME: '/run/user',
  LANG: 'C.UTF-8',
  CLONE: realpathSync(ROOT),
  CACHE,
  FIXTURES: join(import.meta.dirname, 'fixtures'),
  // The package managers work from copies of the caller's caches.
  npm_config_cache: join(homedir(), '.npm'),
  npm_config_offline: 'true',
  npm_config_update_notifier: 'false',
  GOCACHE: join(homedir(), '.cache/go-build'),
  GOMODCACHE: join(homedir(), 'go/pkg/mod'),
  GOPROXY: 'off',
  PIP_NO_INDEX: '1',
  // The clouds' SDKs would look for their metadata servers.
  AWS_EC2_METADATA_DISABLED: 'true',
  METADATA_SERVER_DETECTION: 'none',
  NO_GCE_CHECK: 'true',
  CLOUDSDK_CORE_CHECK_GCE_METADATA: 'false',
  CLOUDSDK_CORE_DISABLE_USAGE_REPORTING: 'true',
  CLOUDSDK_COMPONENT_MANAGER_DISABLE_UPDATE_CHECK: 'true',
  CHECKPOINT_DISABLE: '1',
};

function sandboxArguments(folder: string): string[] {
  mkdirSync(join(folder, 'shared'));
  const paths = [ROOT, CACHE, homedir(), process.execPath, '/usr', '/etc', '/tmp', '/var'];
  const script = join(import.meta.dirname, 'sandbox.sh');
  return [...NAMESPACES, 'bash', script, folder, ...paths.filter(existsSync).map((one) => realpathSync(one))];
}

/** It takes Linux, root, `ip` and the overlay file system. */
export function canSandbox(): boolean {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return false;
  const folder = temporaryFolder();
  const { status } = spawnSync('unshare', sandboxArguments(folder.path), { env: ENVIRONMENT, input: '' });
  folder.remove();
  return status === 0;
}

export interface Result {
  readonly status: number;
  readonly output: string;
}

export class Sandbox {
  readonly #folder = temporaryFolder();
  readonly #shell: ChildProcessWithoutNullStreams;
  readonly #statuses: AsyncIterator<string>;
  readonly #closed: Promise<unknown>;
  #files = 0;

  constructor() {
    this.#shell = spawn('unshare', sandboxArguments(this.#folder.path), { env: ENVIRONMENT });
    this.#closed = once(this.#shell, 'close');
    this.#statuses = createInterface(this.#shell.stdout)[Symbol.asyncIterator]();
    this.#shell.stderr.resume();
    // `run` reports a shell that has ended.
    this.#shell.stdin.on('error', () => undefined);
    this.#shell.stdin.write(`. "$CLONE/test/manual/prelude.sh"\n`);
  }

  /** Puts a text into a new file, and returns its path inside. */
  share(text = ''): string {
    const path = `${SHARED}/${this.#files++}`;
    writeFileSync(this.#outside(path), text);
    return path;
  }

  read(path: string): string {
    return readFileSync(this.#outside(path), 'utf8');
  }

  /** Runs a command in the shell itself, so that its variables, functions and folder stay. It writes to the shared file `log`. */
  async run(command: string, log = this.share()): Promise<Result> {
    this.#shell.stdin.write(`. ${this.share(command)} >> ${log} 2>&1 < /dev/null; echo $?\n`);
    const status = await this.#statuses.next();
    if (status.done === true) throw new Error(`The shell has ended at: ${command}`);
    return { status: Number(status.value), output: this.read(log) };
  }

  /** Every process inside ends with the shell. */
  async kill(): Promise<void> {
    this.#shell.kill('SIGKILL');
    await this.#closed;
  }

  async remove(): Promise<void> {
    await this.kill();
    this.#folder.remove();
  }

  #outside(path: string): string {
    return path.replace(SHARED, join(this.#folder.path, 'shared'));
  }
}
