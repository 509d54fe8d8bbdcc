import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { program, pythonWith, pythonWithSdk } from '../../support/harness/foreign.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { PYTHON_SDKS } from '../../support/harness/sdks.ts';
import { CREDENTIALS } from './aws-server.ts';

const run = promisify(execFile);
export const boto = pythonWithSdk(PYTHON_SDKS.aws);
/** A boto3 from before SQS had its JSON protocol, such as Debian 12's. */
export const queryBoto = pythonWith(
  "boto3, botocore.session as s; assert s.Session().get_service_model('sqs').protocol == 'query'",
);
export const moto = boto === undefined ? undefined : pythonWithSdk(PYTHON_SDKS.otherServices);
export const cli = program('aws');

const environment = {
  ...process.env,
  AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  AWS_DEFAULT_REGION: 'us-east-1',
  AWS_DEFAULT_OUTPUT: 'json',
  AWS_EC2_METADATA_DISABLED: 'true',
};

/** The result of each step of a scenario, by the step's name. */
export type Transcript = Record<string, unknown>;

/** Runs a scenario beside this file with boto3 against the server at `url`. */
export async function scenario(script: string, url: string, python = boto): Promise<Transcript> {
  const path = join(import.meta.dirname, script);
  const { stdout } = await run(python ?? '', [path, url], { env: environment });
  return JSON.parse(stdout) as Transcript;
}

/** The same scenario against moto. */
export async function scenarioWithMoto(script: string): Promise<Transcript> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const child = spawn(moto ?? '', ['-m', 'moto.server', '-H', '127.0.0.1', '-p', String(port)], {
    stdio: 'ignore',
    env: environment,
  });
  try {
    await answers(`${url}/moto-api/`, () => child.exitCode !== null);
    return await scenario(script, url);
  } finally {
    child.kill();
  }
}

/** Runs one command of the AWS CLI and returns its output. */
export async function awsCli(url: string, ...args: readonly string[]): Promise<Record<string, unknown>> {
  const { stdout } = await run(cli ?? '', ['--endpoint-url', url, ...args], { env: environment });
  return stdout === '' ? {} : (JSON.parse(stdout) as Record<string, unknown>);
}

/** Waits until a server answers. */
async function answers(url: string, ended: () => boolean): Promise<void> {
  for (;;) {
    if (ended()) throw new Error('the server ended');
    try {
      await fetch(url);
      return;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}
