import { readdirSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { describe, expect, it } from 'vitest';
import { APPLICATION_OPERATIONS } from '../../src/connectors/aws/sns/mobile-push/applications.ts';
import { ENDPOINT_OPERATIONS } from '../../src/connectors/aws/sns/mobile-push/endpoints.ts';
import { SMS_OPERATIONS } from '../../src/connectors/aws/sns/sms/operations.ts';
import { ACL_HANDLERS } from '../../src/connectors/kafka/requests/admin/acls.ts';
import { CLIENT_QUOTA_HANDLERS } from '../../src/connectors/kafka/requests/admin/client-quotas.ts';
import { CONTROLLER_HANDLERS } from '../../src/connectors/kafka/requests/admin/controller.ts';
import { DELEGATION_TOKEN_HANDLERS } from '../../src/connectors/kafka/requests/admin/delegation-tokens.ts';
import { REPLICA_HANDLERS } from '../../src/connectors/kafka/requests/admin/replicas.ts';
import { SCRAM_USER_HANDLERS } from '../../src/connectors/kafka/requests/admin/scram-users.ts';
import { HANDLERS } from '../../src/connectors/kafka/requests/index.ts';
import { CONFIRMED_EVENTS } from '../../src/connectors/native/grpc/operation.ts';

const root = join(import.meta.dirname, '../../src/connectors');
const paths = readdirSync(root, { recursive: true, encoding: 'utf8' });
const folders = paths.filter((path) => basename(path) === 'operations');

/** Table rows without a file: the short operations of SMS and mobile push, which are grouped by resource, and a variant of SendEventsStream. */
const WITHOUT_FILE: ReadonlySet<string> = new Set([
  ...[...APPLICATION_OPERATIONS, ...ENDPOINT_OPERATIONS, ...SMS_OPERATIONS].map(({ name }) => name),
  CONFIRMED_EVENTS,
]);

/** The file of `SendMessage`, `sendMessage` or `send.message` is `send-message.ts`. */
function fileOf(operation: string): string {
  const words = operation.replace(/(?<=[a-z])(?=[A-Z])|\./g, '-');
  return `${words.toLowerCase()}.ts`;
}

function handlerOf(file: string): string {
  return basename(file, '.ts').replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

async function exportsOf(folder: string, file: string): Promise<Record<string, object>> {
  return (await import(join(root, folder, file))) as Record<string, object>;
}

it('finds an operations folder in every connector but Kafka, which calls them requests', () => {
  const connectors = readdirSync(root).filter(
    (name) => name !== 'kit' && paths.includes(join(name, 'descriptor.ts')),
  );
  expect(connectors).toEqual(expect.arrayContaining(['amqp', 'aws', 'gcp', 'native']));
  expect(new Set([...folders.map((folder) => folder.split(sep)[0]), 'kafka'])).toEqual(new Set(connectors));
});

it("has a file for each of Kafka's requests", () => {
  const files = paths
    .filter((path) => path.startsWith(join('kafka', 'requests')))
    .map((path) => basename(path));
  // These change nothing, and most have one line, so they are grouped by subject.
  const grouped = [
    ACL_HANDLERS,
    CLIENT_QUOTA_HANDLERS,
    CONTROLLER_HANDLERS,
    DELEGATION_TOKEN_HANDLERS,
    REPLICA_HANDLERS,
    SCRAM_USER_HANDLERS,
  ].flatMap(Object.keys);
  // The two ways to alter settings share a file.
  const requests = Object.keys(HANDLERS).filter(
    (name) => name !== 'IncrementalAlterConfigs' && !grouped.includes(name),
  );
  expect(files).toEqual(expect.arrayContaining(requests.map(fileOf)));
});

describe.each(folders)('%s', (folder) => {
  const files = readdirSync(join(root, folder)).filter((file) => file !== 'index.ts');

  it('has one file for each operation in its table, and no other file', async () => {
    const operations = Object.values(await exportsOf(folder, 'index.ts'))
      .flatMap((table) => (table instanceof Map ? ([...table.keys()] as string[]) : Object.keys(table)))
      .filter((name) => !WITHOUT_FILE.has(name));
    expect(files.toSorted()).toEqual(operations.map(fileOf).toSorted());
  });

  it('exports from each file only the handler that is named after it', async () => {
    for (const file of files) expect(Object.keys(await exportsOf(folder, file))).toEqual([handlerOf(file)]);
  });
});
