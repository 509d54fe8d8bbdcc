// Selects the test files for `npm test -- --connector NAME`.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const OPTION = '--connector';

/** For each connector's folder in src/connectors, the words that mark a test as that connector's. */
export const CONNECTOR_WORDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['amqp', ['amqp', 'amqp10', 'stomp', 'rabbitmq']],
  ['aws', ['aws', 'sqs', 'sns', 'eventbridge', 'scheduler', 'localstack']],
  ['gcp', ['gcp', 'pubsub']],
  ['kafka', ['kafka']],
  ['mqtt', ['mqtt']],
  ['native', ['native', 'kubemq']],
  ['service-bus', ['service-bus', 'azure']],
]);

/** The test files of all suites, relative to `root` and with forward slashes. */
export function listTestFiles(root: string): readonly string[] {
  return ['src', 'test']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map(
        (name) => `${folder}/${name.replaceAll('\\', '/')}`,
      ),
    )
    .filter((path) => path.endsWith('.test.ts'));
}

function filesOfConnector(name: string, files: readonly string[]): readonly string[] {
  const words = CONNECTOR_WORDS.get(name);
  if (words === undefined)
    throw new Error(`${OPTION} needs one of ${[...CONNECTOR_WORDS.keys()].join(', ')}, but got '${name}'.`);
  const wholeWord = new RegExp(`[/-](${words.join('|')})[/.-]`);
  return files.filter((path) => wholeWord.test(path));
}

/** Replaces each `--connector NAME` with the files whose path has one of that connector's words. Throws for an unknown name. */
export function expandConnectors(args: readonly string[], files: readonly string[]): readonly string[] {
  return args.flatMap((arg, index) => {
    if (arg === OPTION) return filesOfConnector(args[index + 1] ?? '', files);
    if (arg.startsWith(`${OPTION}=`)) return filesOfConnector(arg.slice(OPTION.length + 1), files);
    return args[index - 1] === OPTION ? [] : [arg];
  });
}
