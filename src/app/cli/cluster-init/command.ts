import { resolve } from 'node:path';
import { InvalidArgumentError, type Command } from 'commander';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { parseHost, parseHosts, REPLICAS } from './hosts.ts';
import { accumulating } from '../repeated-flags.ts';

const STORAGE_DEFAULT = '10GiB';
const STORAGE_BYTES_MIN = 64 * 1024 ** 2;
const STORAGE_BYTES_MAX = 1024 ** 5;

interface Options {
  readonly hosts: readonly string[];
  readonly storage?: number;
  readonly add?: boolean;
}

/** Adds `init` and `remove-host` to the `cluster` commands. They work with the cluster's folder, and need no running broker. */
export function clusterInitCommand(program: Command, terminal: Terminal): void {
  const group = program.commands.find((one) => one.name() === 'cluster');
  group
    ?.command('init <folder>')
    .description('write one folder for each host of a secured cluster, for Polymq and for nats-server')
    .requiredOption(
      '--hosts <list>',
      'the names or IP addresses of all hosts, separated by commas',
      accumulating(parseHosts),
    )
    .option(
      '--storage <size>',
      `the most that NATS stores on each host (default: ${STORAGE_DEFAULT})`,
      parseStorage,
    )
    .option('--add', 'add the hosts that have no folder yet to the cluster in this folder')
    .action(async (folder: string, { hosts, storage, add = false }: Options) => {
      if (hosts.length < REPLICAS)
        throw new CommandFailure(EXIT.usage, [
          `--hosts: Give at least ${REPLICAS} hosts, separated by commas. A smaller cluster cannot survive the loss of one.`,
        ]);
      const { addHosts, initCluster } = await import('./init.ts');
      const request = { folder: resolve(folder), hosts, terminal };
      if (add) await addHosts(request, storage);
      else await initCluster(request, storage ?? parseStorage(STORAGE_DEFAULT));
    });
  group
    ?.command('remove-host')
    .description('make NATS forget a stopped host, and copy its replicas to the others')
    .argument('<folder>', 'the folder that `cluster init` wrote')
    .argument('<host>', 'the name or IP address that it had in --hosts', parseHost)
    .action(async (folder: string, host: string) => {
      const { removeHost } = await import('./remove-host.ts');
      await removeHost(resolve(folder), host, terminal);
    });
}

function parseStorage(text: string): number {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?) ?([MGT])I?B?$/.exec(text.toUpperCase()) ?? [];
  const bytes = Math.round(Number(count) * 1024 ** ('MGT'.indexOf(unit) + 2));
  if (bytes >= STORAGE_BYTES_MIN && bytes <= STORAGE_BYTES_MAX) return bytes;
  throw new InvalidArgumentError('Give a size from 64MiB to 1024TiB, such as 50GiB.');
}
