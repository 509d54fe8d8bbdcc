// Apache Kafka's own programs, from the jars of `npm run test:setup`. Skip a test if `javaWithKafka()` is undefined.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../harness/folder.ts';
import { javaWithKafka } from '../harness/foreign.ts';
import { freePorts } from '../harness/free-port.ts';
import { KAFKA_JARS } from '../harness/sdks.ts';

const RUN_MS_MAX = 100_000;
const ERROR_OUTPUT_CHARS_MAX = 4000;
/** For a quick start and little memory. A benchmark passes its own flags. */
export const JVM_FLAGS = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'];

export interface JavaOptions {
  /** Written to the standard input, which is then closed. */
  readonly input?: string;
  /** Another folder of jars than Kafka's. */
  readonly jars?: string;
  readonly jvmFlags?: readonly string[];
  readonly logLevel?: 'off' | 'error' | 'warn' | 'info' | 'debug';
}

export interface JavaResult {
  /** Null if a signal ended the program. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface JavaProcess {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<JavaResult>;
  /** Resolves when either output holds the text. Rejects if the program ends first, or is killed for taking too long. */
  printed(text: string): Promise<void>;
  kill(): Promise<JavaResult>;
}

/** Starts a class of Kafka's jars, or the path of a `.java` file that uses them. The caller must see it end or kill it. */
export function startJava(
  className: string,
  args: readonly string[],
  options: JavaOptions = {},
): JavaProcess {
  const java = javaWithKafka();
  if (java === undefined) throw new Error("Java or Kafka's jars are missing. Run `npm run test:setup`.");
  const { input, jars = KAFKA_JARS.jars, jvmFlags = JVM_FLAGS, logLevel = 'warn' } = options;
  const logging = `-Dorg.slf4j.simpleLogger.defaultLogLevel=${logLevel}`;
  const child = spawn(java, [...jvmFlags, logging, '-cp', join(jars, '*'), className, ...args]);
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  for (const source of [child, child.stdin])
    source.on('error', (error: Error) => (stderr += `${error.message}\n`));
  if (input !== undefined) child.stdin.end(input);
  const killNow = (): void => void child.kill('SIGKILL');
  process.once('exit', killNow);
  const ended = new Promise<JavaResult>((resolve) => {
    child.once('close', (code) => {
      process.off('exit', killNow);
      resolve({ code, stdout, stderr });
    });
  });
  const printed = (text: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const timer = setTimeout(killNow, RUN_MS_MAX);
      const check = (): void => {
        if (!stdout.includes(text) && !stderr.includes(text)) return;
        clearTimeout(timer);
        for (const stream of [child.stdout, child.stderr]) stream.off('data', check);
        resolve();
      };
      for (const stream of [child.stdout, child.stderr]) stream.on('data', check);
      check();
      void ended.then(() => {
        clearTimeout(timer);
        reject(
          new Error(
            `${className} ended without printing '${text}':\n${stderr.slice(-ERROR_OUTPUT_CHARS_MAX)}`,
          ),
        );
      });
    });
  const kill = (): Promise<JavaResult> => {
    killNow();
    return ended;
  };
  return { child, ended, printed, kill };
}

/** Runs a program such as `org.apache.kafka.tools.TopicCommand` to its end. A failure shows in `code`. */
export async function javaTool(
  className: string,
  args: readonly string[],
  options: JavaOptions = {},
): Promise<JavaResult> {
  const { child, ended } = startJava(className, args, { input: '', ...options });
  const timer = setTimeout(() => child.kill('SIGKILL'), RUN_MS_MAX);
  return ended.finally(() => clearTimeout(timer));
}

export interface RealKafka {
  readonly port: number;
  /** The bootstrap address. */
  readonly address: string;
  readonly process: JavaProcess;
  /** Kills the broker and deletes its data. */
  stop(): Promise<void>;
}

function singleNodeSettings(
  address: string,
  controller: string,
  folder: string,
): Record<string, string | number> {
  return {
    'process.roles': 'broker,controller',
    'node.id': 1,
    'controller.quorum.voters': `1@${controller}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://${address},CONTROLLER://${controller}`,
    'advertised.listeners': `PLAINTEXT://${address},CONTROLLER://${controller}`,
    'log.dirs': join(folder, 'data').replaceAll('\\', '/'),
    'offsets.topic.replication.factor': 1,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.replication.factor': 1,
    'transaction.state.log.min.isr': 1,
    'transaction.state.log.num.partitions': 1,
    'share.coordinator.state.topic.replication.factor': 1,
    'share.coordinator.state.topic.min.isr': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
    'log.cleaner.dedupe.buffer.size': 4 * 2 ** 20,
  };
}

/** A real broker with its own KRaft controller, on loopback and in a temporary folder. `settings` are `server.properties`. */
export async function startRealKafka(
  settings: Readonly<Record<string, string | number>> = {},
  options: Pick<JavaOptions, 'jvmFlags'> = {},
): Promise<RealKafka> {
  const [port = 0, controllerPort = 0] = await freePorts(2);
  const address = `127.0.0.1:${port}`;
  const folder = temporaryFolder();
  try {
    const file = join(folder.path, 'server.properties');
    const all = { ...singleNodeSettings(address, `127.0.0.1:${controllerPort}`, folder.path), ...settings };
    writeFileSync(
      file,
      Object.entries(all)
        .map(([name, value]) => `${name}=${value}\n`)
        .join(''),
    );
    const clusterId = randomBytes(16).toString('base64url');
    const format = await javaTool('kafka.tools.StorageTool', [
      'format',
      `--cluster-id=${clusterId}`,
      '-c',
      file,
    ]);
    if (format.code !== 0)
      throw new Error(`Cannot format Kafka's storage:\n${format.stdout}${format.stderr}`);
    const broker = startJava('kafka.Kafka', [file], { ...options, logLevel: 'info' });
    await broker.printed('Kafka Server started');
    const stop = async (): Promise<void> => {
      await broker.kill();
      folder.remove();
    };
    return { port, address, process: broker, stop };
  } catch (error) {
    folder.remove();
    throw error;
  }
}
