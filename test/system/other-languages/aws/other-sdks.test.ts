import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { goWithModulesOf, javaWithAwsSdk } from '../../../support/harness/foreign.ts';
import { GO_PROGRAMS, JAVA_SDK } from '../../../support/harness/sdks.ts';
import { CREDENTIALS, startAwsServer, type AwsServer } from '../../../clients/aws/aws-server.ts';

/* Amazon's SDKs for Java 2 and Go v2, each with its own program, against an endpoint that checks signatures. */
const run = promisify(execFile);
const TIMEOUT_MS = 600_000;

let server: AwsServer;

beforeAll(async () => {
  server = await startAwsServer({ config: { credentials: [{ ...CREDENTIALS }] } });
});
afterAll(() => server.stop());

const SDKS = [
  {
    name: 'Java 2',
    found: javaWithAwsSdk(),
    folder: JAVA_SDK.project,
    args: ['--class-path', join(JAVA_SDK.jars, '*'), 'src/main/java/Life.java'],
  },
  { name: 'Go v2', found: goWithModulesOf(GO_PROGRAMS.aws), folder: GO_PROGRAMS.aws, args: ['run', '.'] },
];

describe.each(SDKS)('the SDK for $name', ({ found, folder, args }) => {
  it.skipIf(found === undefined)('lives through a queue and a topic', { timeout: TIMEOUT_MS }, async () => {
    const { stdout } = await run(found ?? '', args, {
      cwd: folder,
      env: {
        ...process.env,
        ...BUILD_ENVIRONMENT,
        GOPROXY: 'off',
        AWS_ENDPOINT_URL: server.url,
        AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
        AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
      },
      timeout: TIMEOUT_MS,
    });
    expect(stdout).toContain('lived');
  });
});
