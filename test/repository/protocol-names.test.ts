import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { CHANNELS, DESCRIPTORS } from '../../src/app/serving/connectors.ts';

const root = join(import.meta.dirname, '../..');

const DOCUMENTATION = {
  words: /./,
  reason: 'The descriptions of settings and responses become pages of the manual.',
};

const TRANSPORT_PATH = { words: /^amqp$/, reason: 'It imports the AMQP 1.0 transport.' };

/** Where shared code may name a protocol, by the start of its path: the words that it may use, and why. A new protocol needs none of them. */
const EXCEPTIONS: Readonly<Record<string, { readonly words: RegExp; readonly reason: string }>> = {
  'src/app/connector-list.ts': { words: /./, reason: 'It is the list of connectors.' },
  'src/app/kubemq/': {
    words: /./,
    reason: "It is the list of KubeMQ's variables, which spans its connectors.",
  },
  'src/app/read-config.ts': { words: /^kubemq$/, reason: 'It applies that list.' },
  'src/app/import/convert.ts': { words: /^kubemq$/, reason: 'It converts files through that list.' },
  'src/app/import/inputs.ts': { words: /^kubemq$/, reason: 'It names those files among the formats.' },
  'src/app/cli/messages/publish.ts': {
    words: /^amqp$/,
    reason: '`--to exchange` and `--vhost` exist for AMQP alone.',
  },
  'src/app/cli/messages/saved-message.ts': {
    words: /^native$/,
    reason: "`receive` and `peek` print the native API's form of a message.",
  },
  'src/app/dev/init-scripts.ts': {
    words: /^aws$/,
    reason: "It wraps the AWS CLI, as LocalStack's init scripts expect.",
  },
  'src/app/testing/types.ts': {
    words: /^(aws|pubsub|amqp|kafka|servicebus|mqtt|stomp)$/,
    reason: 'A released type names these variables. Its index signature has the others.',
  },
  'src/connectors/kit/portable/metadata-headers.ts': {
    words: /^amqp$/,
    reason: 'The specification fixes this form of metadata, and four connectors read it.',
  },
  'src/transport/amqp10/': {
    words: /^amqp$/,
    reason:
      'It is the transport of the AMQP 1.0 standard, which several connectors share. It names no product.',
  },
  'src/app/serving/credentials.ts': {
    words: /^(aws|pub\/sub|kafka|amqp)$/,
    reason: 'It tells users which variables name a certificate, and writes a login into an amqp:// URL.',
  },
  'src/app/serving/port-guests.ts': TRANSPORT_PATH,
  'src/connectors/kit/descriptor.ts': TRANSPORT_PATH,
  'src/connectors/kit/quotas/paced-link.ts': TRANSPORT_PATH,
  'src/input/files/other-formats.ts': {
    words: /./,
    reason: "It recognizes other products' files, to explain a mistake.",
  },
  'src/connectors/kit/resources/': {
    words: /^native$/,
    reason: 'A channel that no connector claims is a native one.',
  },
  'src/ops/trace/spans.ts': { words: /^aws$/, reason: 'X-Ray is a format of trace context.' },
  'web/src/pages/captures.tsx': { words: /^sns$/, reason: 'The page shows a feature that only SNS has.' },
  'src/connectors/kit/access/namespaces.ts': DOCUMENTATION,
  'src/ops/api/responses/': DOCUMENTATION,
  'src/ops/config/': DOCUMENTATION,
};

/** Products that the connectors replace, whose names are in no descriptor. */
const PRODUCTS = ['rabbitmq', 'kubemq'];

const escaped = (text: string): string => text.replaceAll(/[$()*+./?[\\\]^{|}]/g, '\\$&');

/** The names of connectors and protocols as words. "Native" and "scheduler" are also ordinary words, so they count only as names in quotes. */
function patternOfNames(): RegExp {
  const names = DESCRIPTORS.flatMap(({ name, protocols }) => [
    name,
    ...protocols.flatMap((one) => [one.name, one.title.toLowerCase()]),
  ]);
  const words = [...names.filter((name) => name !== 'native' && name !== 'scheduler'), ...PRODUCTS].map(
    escaped,
  );
  const prefixes = CHANNELS.map(({ prefix }) => escaped(prefix));
  const quoted = `(?<=['"\`])(?:(?:native|scheduler)(?=['"\`-])|${prefixes.join('|')})`;
  return new RegExp(`(?<![a-z])(?:${words.join('|')})(?![a-z])|${quoted}`, 'g');
}

const NAMES = patternOfNames();

/** Also finds the names inside `isSqsQueue` and `AWS_REGION`. */
function namesIn(text: string): readonly string[] {
  const split = text.replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, ' ');
  return [...new Set([text, split].flatMap((one) => one.toLowerCase().match(NAMES) ?? []))];
}

/** Comments may give examples, so they do not count. */
function namesInCode(file: string, text: string): readonly string[] {
  if (namesIn(text).length === 0) return [];
  if (!/\.tsx?$/.test(file)) return namesIn(text.replaceAll(/\/\*.*?\*\//gs, ''));
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
  return namesIn(ts.createPrinter({ removeComments: true }).printFile(source));
}

describe('code outside a connector', () => {
  const found = new Map(
    execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', 'src', 'web/src'], {
      cwd: root,
      encoding: 'utf8',
    })
      .split('\n')
      .filter((file) => /\.(tsx?|css)$/.test(file) && existsSync(join(root, file)))
      .filter((file) => !/\.test\.ts$|\/gen\/|^src\/connectors\/(?!kit\/)/.test(file))
      .map((file) => [file, namesInCode(file, readFileSync(join(root, file), 'utf8'))]),
  );

  it('names no protocol and no channel prefix, but gets them from the descriptors', () => {
    const offending = [...found].flatMap(([file, names]) => {
      const [, exception] = Object.entries(EXCEPTIONS).find(([start]) => file.startsWith(start)) ?? [];
      const others = names.filter((name) => exception?.words.test(name) !== true);
      return others.length === 0 ? [] : [`${file}: ${others.join(', ')}`];
    });
    expect(offending).toEqual([]);
  });

  it('needs each of its exceptions', () => {
    const naming = [...found].flatMap(([file, names]) => (names.length === 0 ? [] : [file]));
    expect(Object.keys(EXCEPTIONS).filter((start) => !naming.some((file) => file.startsWith(start)))).toEqual(
      [],
    );
  });

  it.each([
    ["name.startsWith('gcp.sub.')", ['gcp']],
    ['const isSqsQueue = AWS_REGION', ['aws', 'sqs']],
    ["kind === 'native-queue'", ['native']],
    ['const page = <p>Pub/Sub</p>', ['pub/sub']],
    ["draws('the native API') // as SQS does", []],
  ])('is searched correctly: %s', (code, names) => {
    expect(namesInCode('sample.tsx', code)).toEqual(names);
  });
});
