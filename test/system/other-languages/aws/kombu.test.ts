import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { pythonWith } from '../../../support/harness/foreign.ts';
import { CREDENTIALS, Queues, startAwsServer, type AwsServer } from '../../../clients/aws/aws-server.ts';

/** What Celery's workers speak SQS with, where a machine has it with all that its SQS transport needs. */
const python = pythonWith('boto3, pycurl, kombu.transport.SQS');
const TIMEOUT_MS = 120_000;

let server: AwsServer;
beforeAll(async () => {
  server = await startAwsServer({ config: { credentials: [{ ...CREDENTIALS }] } });
});
afterAll(() => server.stop());

it.skipIf(python === undefined)(
  'kombu sends, receives, requeues, rejects and purges',
  { timeout: TIMEOUT_MS },
  async () => {
    const script = join(import.meta.dirname, '../../../clients/aws/kombu_scenario.py');
    const { stdout } = await promisify(execFile)(python ?? '', [script, server.url], { timeout: TIMEOUT_MS });
    expect(JSON.parse(stdout)).toEqual({
      bodies: [
        [{ n: 1 }, null],
        [{ n: 2 }, 'second'],
      ],
      requeued: { n: 3 },
      purged: true,
      empty: true,
    });
    expect(await new Queues(server).receive('kombu')).toEqual([]);
  },
);

const withCelery = pythonWith('boto3, pycurl, celery');

it.skipIf(withCelery === undefined)('a Celery worker runs chains of tasks with retries', async () => {
  const script = join(import.meta.dirname, '../../../clients/aws/celery_scenario.py');
  const { stdout } = await promisify(execFile)(withCelery ?? '', [script, server.url], {
    timeout: TIMEOUT_MS,
  });
  expect(JSON.parse(stdout)).toEqual([0, 2, 4]);
});
