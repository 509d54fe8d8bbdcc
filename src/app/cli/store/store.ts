import type { Command } from 'commander';
import { SystemIds } from '../../../base/ids.ts';
import type { PortableStats } from '../../../core/recovery/portable.ts';
import { beginsImport, unfinishedImport } from '../../../core/recovery/unfinished-import.ts';
import { repairStore, verifyStore, type RepairStep, type StoreReport } from '../../../journal/disk/index.ts';
import { processUsingStore } from '../../../journal/disk/lock/lock.ts';
import { requireStoreFile } from '../../store/store-file.ts';
import { exportStore, importStore, type StoppedStoreParts } from '../../store/stopped-store.ts';
import { addSettings, configOf } from '../options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { errorLog, orFailure, statsLine } from './store-output.ts';

/** `polymq store verify|repair <directory>` and `polymq store export|import <file>`. All want the broker to be stopped. */
export function storeCommand(program: Command, terminal: Terminal): void {
  const group = program
    .command('store')
    .description('verify, repair, export or import the store of a stopped broker');
  group
    .command('verify <directory>')
    .description('read the whole store and report any damage; changes nothing')
    .action(async (directory: string) => {
      await verify(directory, terminal);
    });
  group
    .command('repair <directory>')
    .description('list the damaged data, and whether it can be corrected or must be dropped')
    .option('--apply', 'correct or drop that data, after saving a copy in files named torn-*')
    .action(async (directory: string, options: { apply?: boolean }) => {
      await repair(directory, options.apply === true, terminal);
    });
  const exporting = group
    .command('export <file>')
    .description('write the whole contents of the configured store to a new file');
  addSettings(exporting).action(async (file: string) => {
    await carry(exporting, terminal, {
      done: 'exported',
      refused: 'written',
      act: (parts) => exportStore(parts, file),
    });
  });
  const importing = group
    .command('import <file>')
    .description('load an exported file into the configured store, which must be empty');
  addSettings(importing).action(async (file: string) => {
    // Before the store is opened, which makes it.
    await orFailure(() => requireStoreFile(file));
    await carry(importing, terminal, {
      done: 'imported',
      refused: 'read',
      act: (parts) => importStore(parts, file),
    });
  });
}

async function carry(
  command: Command,
  terminal: Terminal,
  work: {
    readonly done: string;
    /** What may have been refused with the file. */
    readonly refused: 'read' | 'written';
    readonly act: (parts: StoppedStoreParts) => Promise<PortableStats>;
  },
): Promise<void> {
  const { config } = await configOf(command, terminal, { isOffline: true });
  const parts = { config, clock: terminal.clock, ids: new SystemIds(), log: errorLog(terminal) };
  const stats = await orFailure(() => work.act(parts), work.refused);
  terminal.out(statsLine(work.done, stats));
}

async function verify(directory: string, terminal: Terminal): Promise<void> {
  let isUnfinished = false as boolean;
  const report = await whileUnused(directory, () =>
    verifyStore(directory, undefined, (_position, entry) => (isUnfinished ||= beginsImport(entry))),
  );
  if (report.format === undefined)
    throw new CommandFailure(EXIT.failed, [`there is no store in ${directory}`]);
  if (isUnfinished && report.checkpoints.length === 0)
    throw new CommandFailure(EXIT.failed, [unfinishedImport().message]);
  terminal.out(linesOf(report));
  if (isWhole(report)) return;
  throw new CommandFailure(EXIT.failed, [
    `the store is damaged; see what a repair would drop with: polymq store repair ${directory}`,
  ]);
}

function isWhole({ damages, checkpoints }: StoreReport): boolean {
  return damages.length === 0 && checkpoints.every((checkpoint) => checkpoint.whole);
}

function linesOf(report: StoreReport): string {
  const { format, segments, checkpoints, torn, damages } = report;
  const total = (read: (segment: (typeof segments)[number]) => number): number =>
    segments.reduce((sum, segment) => sum + read(segment), 0);
  const bad = checkpoints.filter((checkpoint) => !checkpoint.whole);
  const lines = [
    `store        ${report.directory}, format ${format?.format ?? 0}`,
    `segments     ${segments.length} with ${total((s) => s.entries)} entries, ${total((s) => s.bytes)} bytes`,
    `checkpoints  ${checkpoints.length}${bad.length === 0 ? '' : `, damaged: ${bad.map((c) => c.path).join(', ')}`}`,
    `next start   replays ${report.entriesToReplay} entries from position ${report.replayFrom}`,
    `last stop    ${report.closed ? 'closed cleanly' : 'not closed (a crash, which by itself is not damage)'}`,
    ...(torn === undefined
      ? []
      : [
          `torn end     ${torn.bytes} bytes at position ${torn.position}, never confirmed; the next start moves them to a torn-* file`,
        ]),
    ...damages.map((damage) => `DAMAGE       ${damage.path} at offset ${damage.offset}: ${damage.what}`),
    ...(isWhole(report) ? ['no damage found: nothing that was confirmed is missing'] : []),
  ];
  return `${lines.join('\n')}\n`;
}

async function repair(directory: string, apply: boolean, terminal: Terminal): Promise<void> {
  const { steps, entriesToReplay } = await whileUnused(directory, () => repairStore(directory, { apply }));
  if (steps.length === 0) {
    terminal.out('nothing to repair\n');
    return;
  }
  terminal.out(`${steps.map((step) => lineOf(step, apply)).join('\n')}\n`);
  terminal.out(`the next start replays ${entriesToReplay} intact entries\n`);
  if (!apply) terminal.out('nothing was changed; add --apply to do this\n');
}

function lineOf(step: RepairStep, applied: boolean): string {
  const kept = step.keptIn === undefined ? '' : `, ${applied ? 'kept' : 'to be kept'} in ${step.keptIn}`;
  const [done, planned] =
    step.corrected === true ? ['corrected', 'would correct'] : ['dropped', 'would drop'];
  return `${applied ? done : planned} ${step.bytes} bytes of ${step.path} from offset ${step.offset}: ${step.what}${kept}`;
}

/** Reading a store that a broker is writing would report damage where there is none. */
async function whileUnused<T>(directory: string, act: () => Promise<T>): Promise<T> {
  const refuseIfUsed = async (): Promise<void> => {
    const pid = await orFailure(() => processUsingStore(directory));
    if (pid === undefined) return;
    throw new CommandFailure(EXIT.failed, [
      `the store in ${directory} is in use by process ${pid}. Stop the broker first, then run this command again`,
    ]);
  };
  await refuseIfUsed();
  // A broker may have started meanwhile.
  return orFailure(act).finally(refuseIfUsed);
}
