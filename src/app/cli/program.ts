import { Command, CommanderError } from 'commander';
import { VERSION } from '../version.ts';
import { CommandFailure, escaping, EXIT, synced, written, type Terminal } from './terminal/output.ts';
import { refuseReplacedValues } from './repeated-flags.ts';

type Define = (
  program: Command,
  terminal: Terminal,
  programFor: (argv: readonly string[]) => Promise<Command>,
) => void;

interface CommandModule {
  /** First words of a command line that are its own. */
  readonly names: readonly string[];
  readonly load: () => Promise<Define>;
}

/** In the order of the help. */
const MODULES: readonly CommandModule[] = [
  { names: ['dev'], load: async () => (await import('./broker/serve.ts')).devCommand },
  { names: ['exec'], load: async () => (await import('./exec/command.ts')).execCommand },
  { names: ['serve'], load: async () => (await import('./broker/serve.ts')).serveCommand },
  { names: ['config'], load: async () => (await import('./broker/config.ts')).configCommand },
  {
    names: ['plan', 'apply'],
    load: async () => (await import('./resources/declarations.ts')).declarationCommands,
  },
  { names: ['import'], load: async () => (await import('./broker/import.ts')).importCommand },
  { names: ['migrate'], load: async () => (await import('./broker/migrate.ts')).migrateCommand },
  { names: ['store'], load: async () => (await import('./store/store.ts')).storeCommand },
  { names: ['backup'], load: async () => (await import('./store/backup.ts')).backupCommand },
  {
    names: ['queues', 'logs', 'channels'],
    load: async () => (await import('./resources/list-commands.ts')).listCommands,
  },
  { names: ['resources'], load: async () => (await import('./resources/resources.ts')).resourcesCommand },
  { names: ['topology'], load: async () => (await import('./resources/topology.ts')).topologyCommand },
  { names: ['problems'], load: async () => (await import('./resources/problems.ts')).problemsCommand },
  { names: ['schemas'], load: async () => (await import('./resources/schemas.ts')).schemasCommand },
  { names: ['connections'], load: async () => (await import('./broker/connections.ts')).connectionsCommand },
  { names: ['send'], load: async () => (await import('./messages/send.ts')).sendCommand },
  { names: ['receive'], load: async () => (await import('./messages/receive.ts')).receiveCommand },
  {
    names: ['peek', 'purge', 'move'],
    load: async () => (await import('./messages/message-commands.ts')).messageCommands,
  },
  {
    names: ['search', 'redrive', 'discard'],
    load: async () => (await import('./messages/search-commands.ts')).searchCommands,
  },
  { names: ['pause', 'resume'], load: async () => (await import('./resources/pause.ts')).pauseCommands },
  { names: ['tail'], load: async () => (await import('./messages/tail.ts')).tailCommand },
  { names: ['trace'], load: async () => (await import('./traces/trace.ts')).traceCommand },
  { names: ['alias'], load: async () => (await import('./resources/alias.ts')).aliasCommand },
  { names: ['cluster'], load: async () => (await import('./broker/cluster.ts')).clusterCommand },
  { names: ['cluster'], load: async () => (await import('./cluster-init/command.ts')).clusterInitCommand },
  { names: ['secure'], load: async () => (await import('./security/secure.ts')).secureCommand },
  { names: ['users'], load: async () => (await import('./security/users.ts')).usersCommand },
  { names: ['audit'], load: async () => (await import('./security/audit.ts')).auditCommand },
  { names: ['cluster'], load: async () => (await import('./store/accept-loss.ts')).acceptLossCommand },
  { names: ['mcp'], load: async () => (await import('./mcp/command.ts')).mcpCommand },
  {
    names: ['completion', '__complete'],
    load: async () => (await import('./completion/command.ts')).completionCommands,
  },
];

const HELP_WORDS: readonly string[] = ['-h', '--help', '--help-all', 'help'];

/** What a command line needs: the command that it names alone, as what is loaded stays; all for the help, and to say what there is. */
function modulesFor([first = '']: readonly string[]): readonly CommandModule[] {
  const named = MODULES.filter(({ names }) => names.includes(first));
  return named.length === 0 ? MODULES : named;
}

/** The program with the commands that a command line needs. */
export async function programFor(argv: readonly string[], terminal: Terminal): Promise<Command> {
  const program = new Command('polymq')
    .version(VERSION, '-v, --version')
    .exitOverride()
    .configureOutput({ writeOut: terminal.out, writeErr: terminal.error })
    .showHelpAfterError('(Add --help to see the available commands and options.)');
  const modules = modulesFor(argv);
  for (const { load } of modules) (await load())(program, terminal, (other) => programFor(other, terminal));
  if (modules === MODULES || argv.some((word) => HELP_WORDS.includes(word)))
    (await import('./protocol-help.ts')).addProtocolsToHelp(program);
  refuseReplacedValues(program);
  return program;
}

/** Runs one command line; gives the exit code. */
export async function runProgram(argv: readonly string[], outputs: Terminal): Promise<number> {
  const terminal = escaping(outputs);
  const program = await programFor(argv, terminal);
  const ending = await failureOf(program.parseAsync([...argv], { from: 'user' }));
  const output = await failureOf(written(terminal).then(() => synced(terminal)));
  // A command that stopped because of its output has the same lines twice.
  for (const line of new Set([...ending.lines, ...output.lines])) terminal.error(`polymq: ${line}\n`);
  return ending.code === EXIT.ok ? output.code : ending.code;
}

async function failureOf(work: Promise<unknown>): Promise<Pick<CommandFailure, 'code' | 'lines'>> {
  try {
    await work;
    return { code: EXIT.ok, lines: [] };
  } catch (error) {
    if (error instanceof CommanderError)
      return { code: error.exitCode === 0 ? EXIT.ok : EXIT.usage, lines: [] };
    if (error instanceof CommandFailure) return error;
    throw error;
  }
}
