import type { Command } from 'commander';
import { SystemIds } from '../../../base/ids.ts';
import { addSettings, configOf } from '../options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { errorLog, orFailure } from './store-output.ts';

/** `polymq cluster accept-loss`. It connects to NATS with a node's settings, because no node may be able to serve. */
export function acceptLossCommand(program: Command, terminal: Terminal): void {
  const group = program.commands.find((one) => one.name() === 'cluster') as Command;
  const command = group
    .command('accept-loss [partitions...]')
    .description(
      'serve partitions again without the data that they have lost; without a number, only list them',
    );
  addSettings(command).action(async (partitions: string[]) => {
    const wrong = partitions.find((partition) => !/^\d+$/.test(partition));
    if (wrong !== undefined)
      throw new CommandFailure(EXIT.usage, [`"${wrong}" is not the number of a partition`]);
    const { config } = await configOf(command, terminal, { isOffline: true });
    if (config.store.engine !== 'nats')
      throw new CommandFailure(EXIT.usage, [
        "This command needs a node's settings. Give it --config FILE, or set STORE_ENGINE=nats and NATS_URL",
      ]);
    const { acceptLoss } = await import('../../cluster/inventory/accept-loss.ts');
    const parts = { config, clock: terminal.clock, ids: new SystemIds(), log: errorLog(terminal) };
    await orFailure(() => acceptLoss(parts, partitions.map(Number), (line) => terminal.out(`${line}\n`)));
  });
}
