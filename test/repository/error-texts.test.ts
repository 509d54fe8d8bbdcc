import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');

/** The usual ways to spell an error's text. */
const TEXT = String.raw`\b(?:message|details|reason|(?:String|reasonOf|messageOf|describeError)\((?:error|caught|cause)\))`;
const MATCHING = new RegExp(
  [
    String.raw`${TEXT}\s*\??\.(?:includes|startsWith|endsWith|match|matchAll|search|indexOf)\(`,
    String.raw`\.(?:test|exec)\(\s*[\w.?]*${TEXT}[,)]`,
    String.raw`(?<!typeof [\w.?]*)\b(?:message|details) [!=]== (?:['"\x60]\w|[A-Z])`,
    String.raw`[!=]== TEXTS\.`,
  ].join('|'),
);

/** The files that may match a text, and whose text it is. Our own errors have a kind and a code. */
const ALLOWED = {
  'src/app/cli/client/connection-hints.ts': 'OpenSSL and Node.js',
  'src/base/file-error.ts': 'Node.js',
  'src/cluster/health/capacity-probe.ts': 'NATS gives the reasons of a failed placement only as text',
  'src/cluster/nats/connect-errors.ts': 'OpenSSL',
  'src/cluster/nats/connection.ts': 'NATS',
  'src/cluster/nats/permissions.ts': 'NATS',
  'src/connectors/amqp/migration/command/link.ts': 'amqplib',
  'src/connectors/amqp/shovels/remote-session.ts': 'RabbitMQ',
  'src/connectors/kafka/tools/run-tool.ts': 'Node.js',
  'src/input/files/yaml.ts': 'the YAML library',
  'src/transport/outgoing/post-events.ts': 'Node.js',
  'src/connectors/aws/import/serverless-variables.ts': 'no fixed text: it avoids repeating a sentence',
  'src/connectors/kafka/sasl/scram.ts': 'no error: a SASL message',
};

it.each([
  "error.message.includes('too large')",
  "String(caught).startsWith('No')",
  'CONFLICT.exec(error.message)',
  '/^internal error$/i.test(details)',
  "error.message === 'Not found'",
  'text === TEXTS.accessDenied',
])('recognizes %s as matching a text', (code) => {
  expect(code).toMatch(MATCHING);
});

it("decides by an error's text only where the error is not ours", () => {
  const files = ['src', 'web/src']
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((file) =>
        join(folder, file),
      ),
    )
    .filter(
      (file) => /(?<!\.test)\.tsx?$/.test(file) && MATCHING.test(readFileSync(join(ROOT, file), 'utf8')),
    )
    .map((file) => file.replaceAll(sep, '/'));
  expect(files.sort()).toEqual(Object.keys(ALLOWED).sort());
});
