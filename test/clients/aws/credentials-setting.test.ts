import { ListQueuesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readConfig, type ConfigInput } from '../../../src/app/read-config.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { refusal, startAwsServer } from './aws-server.ts';

const folder = temporaryFolder();
afterAll(() => folder.remove());

/** Writes a configuration file and returns its path. */
function file(text: string): string {
  const path = join(folder.path, 'polymq.yaml');
  writeFileSync(path, text);
  return path;
}

const FILE = `connectors:
  aws:
    credentials:
      - { accessKeyId: AKIDONE, secretAccessKey: 'first=/+,x' }
      - accessKeyId: AKIDTWO
        secretAccessKey: second
`;

it.each<[string, () => Partial<ConfigInput>, string]>([
  [
    'CONNECTORS_AWS_CREDENTIALS',
    () => ({ environment: { CONNECTORS_AWS_CREDENTIALS: 'AKIDONE=first=/+,AKIDTWO=second' } }),
    'first=/+',
  ],
  ['the configuration file', () => ({ files: [file(FILE)] }), 'first=/+,x'],
])(
  'several credentials from %s are accepted, each only with its own secret',
  async (_where, given, firstSecret) => {
    const { config } = await readConfig({ environment: {}, flags: new Map(), all: false, ...given() });
    const { credentials } = config.connectors.aws;
    const server = await startAwsServer({ config: { credentials } });
    const as = (accessKeyId: string, secretAccessKey: string): SQSClient =>
      new SQSClient({
        endpoint: server.url,
        region: 'us-east-1',
        credentials: { accessKeyId, secretAccessKey },
        maxAttempts: 1,
      });
    const list = new ListQueuesCommand({});
    try {
      for (const client of [as('AKIDONE', firstSecret), as('AKIDTWO', 'second')]) {
        expect((await client.send(list)).$metadata.httpStatusCode).toBe(200);
        client.destroy();
      }
      const swapped = as('AKIDONE', 'second');
      expect(await refusal(swapped.send(list))).toMatchObject({ code: 'SignatureDoesNotMatch', status: 403 });
      swapped.destroy();
    } finally {
      await server.stop();
    }
  },
);
