import { Command, CommanderError } from 'commander';
import { VERSION } from '../version.js';
import { CommandFailure, escaping, EXIT, synced, written, type Terminal } from './terminal/output.js';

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
  { names: ['dev'], load: async () => (await import('./broker/serve.js')).devCommand },
  { names: ['exec'], load: async () => (await import('./exec/command.js')).execCommand },
  { names: ['serve'], load: async () => (await import('./broker/serve.js')).serveCommand },
  { names: ['config'], load: async () => (await import('./broker/config.js')).configCommand },
  { names: ['import'], load: async () => (await import('./broker/import.js')).importCommand },
  { names: ['migrate'], load: async () => (await import('./broker/migrate.js')).migrateCommand },
  { names: ['store'], load: async () => (await import('./store/store.js')).storeCommand },
  { names: ['backup'], load: async () => (await import('./store/backup.js')).backupCommand },
  {
    names: ['queues', 'logs', 'channels'],
    load: async () => (await import('./resources/list-commands.js')).listCommands,
  },
  { names: ['resources'], load: async () => (await import('./resources/resources.js')).resourcesCommand },
  { names: ['topology'], load: async () => (await import('./resources/topology.js')).topologyCommand },
  { names: ['problems'], load: async () => (await import('./resources/problems.js')).problemsCommand },
  { names: ['schemas'], load: async () => (await import('./resources/schemas.js')).schemasCommand },
  { names: ['connections'], load: async () => (await import('./broker/connections.js')).connectionsCommand },
  { names: ['send'], load: async () => (await import('./messages/send.js')).sendCommand },
  { names: ['receive'], load: async () => (await import('./messages/receive.js')).receiveCommand },
  {
    names: ['peek', 'purge', 'move'],
    load: async () => (await import('./messages/message-commands.js')).messageCommands,
  },
  {
    names: ['search', 'redrive', 'discard'],
    load: async () => (await import('./messages/search-commands.js')).searchCommands,
  },
  { names: ['tail'], load: async () => (await import('./messages/tail.js')).tailCommand },
  { names: ['trace'], load: async () => (await import('./traces/trace.js')).traceCommand },
  { names: ['alias'], load: async () => (await import('./resources/alias.js')).aliasCommand },
  { names: ['cluster'], load: async () => (await import('./broker/cluster.js')).clusterCommand },
  { names: ['cluster'], load: async () => (await import('./cluster-init/command.js')).clusterInitCommand },
  { names: ['secure'], load: async () => (await import('./security/secure.js')).secureCommand },
  { names: ['users'], load: async () => (await import('./security/users.js')).usersCommand },
  { names: ['audit'], load: async () => (await import('./security/audit.js')).auditCommand },
  { names: ['cluster'], load: async () => (await import('./store/accept-loss.js')).acceptLossCommand },
  { names: ['mcp'], load: async () => (await import('./mcp/command.js')).mcpCommand },
  {
    names: ['completion', '__complete'],
    load: async () => (await import('./completion/command.js')).completionCommands,
  },
];

const HELP_WORDS: readonly string[] = ['-h', '--help', '--help-all', 'help'];

/** What a command line needs: the command that it names alone, as what is loaded stays; all for the help, and to say what there is. */
function modulesFor([first = '']: readonly string[]): readonly CommandModule[] {
  const named = MODULES.filter(({ names }) => names.includes(first));
  return named.length === 0 ? MODULES : named;
}

/** The program with the commands that a command line needs. */
async function programFor(argv: readonly string[], terminal: Terminal): Promise<Command> {
  const program = new Command('polymq')
    .version(VERSION, '-v, --version')
    .exitOverride()
    .configureOutput({ writeOut: terminal.out, writeErr: terminal.error })
    .showHelpAfterError('(Add --help to see the available commands and options.)');
  const modules = modulesFor(argv);
  for (const { load } of modules) (await load())(program, terminal, (other) => programFor(other, terminal));
  if (modules === MODULES || argv.some((word) => HELP_WORDS.includes(word)))
    (await import('./protocol-help.js')).addProtocolsToHelp(program);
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
