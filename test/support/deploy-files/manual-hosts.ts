// Runs the commands of docs/cluster-hosts.md. A host is a network namespace and a folder, and this file stands in for systemd, sudo and scp.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { codeOf } from '../../manual/blocks.ts';
import { Network } from '../deployments/network.ts';
import { Program } from '../deployments/program.ts';
import { programArguments } from '../broker/process.ts';
import { temporaryFolder } from '../harness/folder.ts';
import { natsServer } from '../harness/foreign.ts';

const COMMAND_SECONDS_MAX = 150;

export const OPERATOR = 'your machine';
export const FIRST_HOSTS = ['mq-1', 'mq-2', 'mq-3'];
const HOSTS = [...FIRST_HOSTS, 'mq-4'];

/** The shell blocks under a heading of the page. */
export function blocksOf(heading: string): readonly string[] {
  return codeOf('docs/cluster-hosts.md', `## ${heading}`);
}

export class ManualHosts {
  readonly #folder = temporaryFolder();
  readonly #network = new Network(HOSTS.length);
  readonly #services = new Map<string, Program>();
  readonly #environment: Record<string, string>;

  constructor() {
    const bin = join(this.#folder.path, 'bin');
    mkdirSync(bin);
    symlinkSync(natsServer()!, join(bin, 'nats-server'));
    const args = programArguments();
    const script = `#!/bin/sh\nexec "${[process.execPath, ...args].join('" "')}" "$@"\n`;
    writeFileSync(join(bin, 'polymq'), script, { mode: 0o755 });
    this.#environment = { PATH: `${bin}:${process.env['PATH']}`, NATS_PARTITIONS: '2' };
    for (const machine of [OPERATOR, ...HOSTS]) this.#erase(machine);
  }

  address(host: string): string {
    return this.#network.hosts[HOSTS.indexOf(host)]!;
  }

  /** A path on a machine, whose root is also its user's folder. */
  path(machine: string, path = '.'): string {
    return join(this.#folder.path, machine, path);
  }

  /** Runs a block, each line on the machine that the comment above it names. */
  async run(block: string): Promise<void> {
    let machines: readonly string[] = [];
    let sourced = '';
    for (const line of block.trim().split('\n')) {
      const place = /^# On (.*)/.exec(line)?.[1];
      const [, verb = '', units] =
        /^sudo systemctl (enable --now|disable --now|restart|reload) (.*)/.exec(line) ?? [];
      if (place !== undefined) machines = place === 'every host' ? FIRST_HOSTS : [place];
      else if (machines.length === 0) throw new Error(`The page does not say where to run: ${line}`);
      else if (line.startsWith('. ')) sourced = `${line}\n`;
      else
        for (const machine of machines) {
          if (units !== undefined) await this.#systemctl(machine, verb, units.split(' '));
          else await this.shell(machine, machine === OPERATOR ? sourced + line : line);
        }
    }
  }

  async install(host: string): Promise<void> {
    await this.run(blocksOf("Install a host's files")[0]!.replaceAll('mq-1', host));
  }

  /** Returns the output. Rejects, with the services' logs, if a command fails. */
  async shell(machine: string, commands: string): Promise<string> {
    const script = commands
      .replaceAll(/^sudo /gm, '')
      .replaceAll(/^scp /gm, 'cp ')
      .replaceAll(' polymq: ', ' root: ')
      .replaceAll(/mq-\d(?!:(\D|$))/g, (host) => this.address(host))
      .replaceAll(/ (?:\/|(mq-\d):)/g, (_, target?: string) => ` ${this.path(target ?? machine)}/`);
    const inside = machine === OPERATOR ? [] : this.#network.on(this.address(machine));
    const options = { cwd: this.path(machine), env: this.#environment };
    try {
      const args = [String(COMMAND_SECONDS_MAX), ...inside, 'sh', '-ec', script];
      return (await promisify(execFile)('timeout', args, options)).stdout;
    } catch (error) {
      const { message, stdout } = error as Error & { stdout: string };
      const logs = [...this.#services.values()].flatMap(({ name, output }) => [name, ...output.slice(-15)]);
      throw new Error([message, stdout.slice(-3000), ...logs].join('\n'));
    }
  }

  /** Kills the hosts' services and empties their disks. */
  async destroy(hosts: readonly string[] = HOSTS): Promise<void> {
    const lost = [...this.#services.values()].filter(({ name }) =>
      hosts.some((host) => name.startsWith(host)),
    );
    await Promise.all(lost.map((service) => service.end()));
    for (const host of hosts) this.#erase(host);
  }

  async remove(): Promise<void> {
    await this.destroy();
    this.#network.remove();
    this.#folder.remove();
  }

  #erase(machine: string): void {
    rmSync(this.path(machine), { recursive: true, force: true });
    for (const path of ['etc/systemd/system', 'srv'])
      mkdirSync(this.path(machine, path), { recursive: true });
  }

  /** The units must be listed in their starting order. */
  async #systemctl(host: string, verb: string, units: readonly string[]): Promise<void> {
    const running = (unit: string): Program => this.#services.get(`${host} ${unit}`)!;
    if (verb === 'reload') {
      for (const unit of units) process.kill(running(unit).pid!, 'SIGHUP');
      return;
    }
    if (verb !== 'enable --now')
      for (const unit of units.toReversed())
        await running(unit).end((this.#directive(host, unit, 'KillSignal') ?? 'SIGTERM') as NodeJS.Signals);
    if (verb !== 'disable --now') for (const unit of units) await this.#start(host, unit);
  }

  async #start(host: string, unit: string): Promise<void> {
    const command = [
      ...this.#network.on(this.address(host)),
      ...['env', '-C', this.#directive(host, unit, 'WorkingDirectory')!],
      ...this.#directive(host, unit, 'ExecStart')!.split(' '),
    ];
    const service = new Program(`${host} ${unit}`, command, this.#environment);
    this.#services.set(service.name, service);
    service.start();
    // An operator's next command never comes before NATS has opened its port.
    if (unit.includes('nats'))
      await service.whileAlive(
        new Promise<void>((resolve) =>
          service.on('line', (line) => {
            if (line.includes('Server is ready')) resolve();
          }),
        ),
      );
  }

  #directive(host: string, unit: string, name: string): string | undefined {
    const [template = '', instance = ''] = unit.split('@');
    const text = readFileSync(this.path(host, `etc/systemd/system/${template}@.service`), 'utf8');
    const folder = this.path(host, instance.replaceAll('-', '/'));
    return new RegExp(`^${name}=(.*)`, 'm').exec(text)?.[1]?.replace('%f', folder);
  }
}
