import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { DamagedBytes } from '../../../core/ports/journal.ts';
import type { PortableStats } from '../../../core/recovery/portable.ts';
import { writeStoreFile } from '../../store/store-file.ts';
import { addApi, ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { withBackup } from './open-backup.ts';
import { errorLog, orFailure, statsLine } from './store-output.ts';

const MIB = 1024 * 1024;

/** `polymq backup <file>`. */
export function backupCommand(program: Command, terminal: Terminal): void {
  const command = addApi(program.command('backup <file>'), terminal)
    .description('write a consistent export of a running broker to a new file, for `polymq store import`')
    .action(async (file: string) => {
      if (existsSync(file))
        throw new CommandFailure(EXIT.failed, [`${file} already exists. Choose a new file name.`]);
      const api = new ApiClient(command);
      const stats = await orFailure(() => backUp(api, terminal, file), 'written');
      terminal.out(statsLine('backed up', stats));
    });
}

async function backUp(api: ApiClient, terminal: Terminal, file: string): Promise<PortableStats> {
  const { exportSnapshots } = await import('../../backup/export-snapshots.ts');
  const interrupted = terminal.interruption?.();
  const progress = new Progress(terminal, 'MiB backed up');
  return withBackup(api, async (backup, fetchFrom) => {
    const write = async (detectsDamage: boolean): Promise<PortableStats> => {
      const items = exportSnapshots({
        backup,
        detectsDamage,
        fetchFrom: (partition) => (of, ranges) => {
          if (interrupted?.aborted === true)
            throw new CommandFailure(EXIT.failed, ['The backup was interrupted.']);
          return fetchFrom(partition)(of, ranges);
        },
        onProgress: (bytes, total) =>
          progress.show(Math.ceil(bytes / MIB), terminal.clock.now(), Math.ceil(total / MIB)),
        clock: terminal.clock,
        log: errorLog(terminal),
      });
      return writeStoreFile(file, items);
    };
    try {
      return await write(false).catch((error: unknown) => {
        if (error instanceof DamagedBytes) return write(true);
        throw error;
      });
    } finally {
      progress.end();
    }
  });
}
