// A server and a client for the length of a test. Each is a network namespace, and both know the server's names.
import { execFile } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { Network, networkMissing } from '../deployments/network.ts';
import { Program, type Environment } from '../deployments/program.ts';
import { folderWith } from '../broker/dev.ts';

export const PROJECT = join(import.meta.dirname, '../../..');
/** The image's user, who also stands for systemd's. */
export const USER = 1000;
const COMMAND_SECONDS_MAX = 200;

/** The broker runs from this checkout's build, which a strict umask would hide from its user. */
export const hasMachines =
  networkMissing === undefined &&
  ['.', 'package.json', 'dist/app/main.js', 'node_modules/yaml']
    .map((path) => join(PROJECT, path))
    .every((path) => existsSync(path) && (statSync(path).mode & 0o004) !== 0);

/** Tries a file with the output of `polymq users add`, and trusts the authority as that output says. */
export function printedClientsCommand(file: string, ca: string): string {
  const noCloud = 'METADATA_SERVER_DETECTION=none AWS_EC2_METADATA_DISABLED=true';
  const script = join(import.meta.dirname, 'printed-clients.mjs');
  return `${noCloud} NODE_EXTRA_CA_CERTS=${ca} GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=${ca} "${process.execPath}" "${script}" < ${file}`;
}

type Machine = 'server' | 'client';

export class TwoMachines {
  /** It stands for `/`, and commands run in it. */
  readonly root = folderWith({ 'bin/node': '', 'opt/polymq/.keep': '' });
  readonly #network = new Network(2);
  readonly serverAddress = this.#network.hosts[0]!;

  constructor() {
    onTestFinished(() => this.#network.remove());
    chmodSync(this.root, 0o755);
    writeFileSync(
      this.path('hosts'),
      `127.0.0.1 localhost\n${this.serverAddress} mq.example.com polymq.default.svc\n`,
    );
    writeFileSync(
      this.path('bin/polymq'),
      `#!/bin/sh\nexec node /opt/polymq/dist/app/main.js "$@"\n`.replace('/opt', this.path('opt')),
      { mode: 0o755 },
    );
  }

  path(...parts: string[]): string {
    return join(this.root, ...parts);
  }

  /** Moves the absolute paths in a command or a variable below `root`. */
  relocate(text: string): string {
    return text.replace(/(?<=^| )(?=\/(etc|srv|opt|var|data)\b)/g, this.root);
  }

  /** A folder that the broker's user can write to. */
  addVolume(path: string): void {
    mkdirSync(this.path(path), { recursive: true });
    chownSync(this.path(path), USER, USER);
  }

  /** Returns the output. Rejects if a command fails. */
  async shell(machine: Machine, script: string): Promise<string> {
    const args = [String(COMMAND_SECONDS_MAX), ...this.#command(machine, script)];
    return (await promisify(execFile)('timeout', args)).stdout;
  }

  /** A script that runs a command as the broker's user, with read-only mounts from one path to another. */
  asUser(command: string, variables: Environment, mounts: Environment): string {
    const settings = Object.entries(variables).map(([name, value]) => `'${name}=${this.relocate(value)}'`);
    return [
      ...Object.entries(mounts).map(
        ([to, from]) => `mkdir -p ${this.path(to)}; mount --bind -o ro ${this.path(from)} ${this.path(to)}`,
      ),
      `exec setpriv --reuid ${USER} --regid ${USER} --clear-groups env -C / ${settings.join(' ')} ${this.relocate(command)}`,
    ].join('\n');
  }

  /** The script must end with `exec`. Resolves when the program has printed `ready`. */
  async start(machine: Machine, script: string, ready = '"message":"ready"'): Promise<Program> {
    const program = new Program(machine, this.#command(machine, script));
    onTestFinished(() => program.end());
    program.start();
    await program.whileAlive(
      new Promise<void>((resolve) =>
        program.on('line', (line) => {
          if (line.includes(ready)) resolve();
        }),
      ),
    );
    return program;
  }

  /** Node.js and the project are mounted, because they may be in a folder that only root can enter. */
  #command(machine: Machine, script: string): readonly string[] {
    const mounts = `mount --bind hosts /etc/hosts; mount --bind "${process.execPath}" bin/node; mount --bind -o ro "${PROJECT}" opt/polymq`;
    return [
      ...this.#network.on(this.#network.hosts[machine === 'server' ? 0 : 1]!),
      ...[
        'unshare',
        '--mount',
        'env',
        '-i',
        '-C',
        this.root,
        `HOME=${this.root}`,
        `PATH=${this.path('bin')}:${process.env['PATH']}`,
      ],
      ...['bash', '--norc', '-eo', 'pipefail', '-c', `${mounts}\n${script}`],
    ];
  }
}
