import { spawnSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect } from 'amqplib';
import { describe, expect, it } from 'vitest';
import { folderWith, spawnDev } from '../../support/broker/dev.ts';
import { program, pythonWithSdk } from '../../support/harness/foreign.ts';
import { PYTHON_SDKS } from '../../support/harness/sdks.ts';
import { programArguments } from '../../support/broker/process.ts';

const deploy = join(import.meta.dirname, '../../../deploy/dev');

/**
 * What the modules of Testcontainers look for in a container's output. Java matches each whole line, with its line end. The other
 * conditions are in the tests: Go asks for /_localstack/health and connects to the Pub/Sub port, and Python logs in to RabbitMQ.
 */
const LOG_WAITS = {
  'LocalStack, Java': /^.*Ready\.\n$/s,
  'LocalStack, Node': /Ready/,
  'LocalStack, Python': /Ready\.\n/,
  'Pub/Sub, Java': /^.*started.*$/s,
  'Pub/Sub, Node': /Server started/,
  'Pub/Sub, Go': /started/,
  'RabbitMQ, Java, Node and Go': /Server startup complete/,
};

/** PATH with the dev image's commands, and with this shell text as `polymq`. */
function imagePath(polymq: string): string {
  const folder = folderWith({ polymq: `#!/bin/sh\n${polymq}\n` });
  chmodSync(join(folder, 'polymq'), 0o755);
  return [folder, join(deploy, 'image'), join(deploy, 'bin'), process.env['PATH']].join(':');
}

describe.skipIf(process.platform === 'win32')("the dev image's commands", () => {
  it("meet Testcontainers' wait conditions", async () => {
    const environment = {
      PATH: imagePath(
        `exec ${[process.execPath, ...programArguments()].map((word) => `'${word}'`).join(' ')} "$@"`,
      ),
      INIT_SCRIPTS_PATH: folderWith({ 'a.sh': 'echo initialised' }),
      PUBSUB_PROJECT1: 'test,orders',
      LOCALSTACK_HOST: 'localhost',
      RABBITMQ_DEFAULT_USER: 'guest',
      RABBITMQ_DEFAULT_PASS: 'guest',
      RABBITMQ_DEFAULT_VHOST: '/',
    };
    const dev = await spawnDev(environment, [
      'gcloud',
      'beta',
      'emulators',
      'pubsub',
      'start',
      '--host-port',
      '0.0.0.0:0',
    ]);
    const lines = dev.output().split(/(?<=\n)/);
    const lineOf = (pattern: RegExp): number => lines.findIndex((line) => pattern.test(line));
    // No condition may be met early: Pub/Sub's once its port is open, the others after the init scripts.
    for (const [module, pattern] of Object.entries(LOG_WAITS)) {
      if (module.startsWith('Pub/Sub'))
        expect(lines[lineOf(pattern)], module).toContain(`listening on ${dev.port('gcp')}`);
      else expect(lineOf(pattern), module).toBeGreaterThan(lineOf(/initialised/));
    }
    const url = (listener: string, path: string): string => `http://127.0.0.1:${dev.port(listener)}${path}`;
    expect((await fetch(url('aws', '/_localstack/health'))).status).toBe(200);
    expect((await fetch(url('gcp', '/v1/projects/test/topics/orders'))).status).toBe(200);
    await (await connect(`amqp://guest:guest@127.0.0.1:${dev.port('amqp')}`)).close();

    expect(dev.output()).toContain(`export AWS_ENDPOINT_URL=http://localhost:${dev.port('aws')}\n`);
    expect(dev.output()).toContain(`export PUBSUB_EMULATOR_HOST=localhost:${dev.port('gcp')}\n`);
    expect(dev.output()).toMatch(new RegExp(`Console +http://localhost:${dev.port('api')}\n`));

    const diagnostics = (...args: readonly string[]): number | null =>
      spawnSync('rabbitmq-diagnostics', args, {
        env: { PATH: environment.PATH, API_PORT: String(dev.port('api')) },
      }).status;
    if (program('curl') !== undefined) expect(diagnostics('-q', 'ping')).toBe(0);
    expect(diagnostics('list_queues')).toBe(64);

    await fetch(url('gcp', '/shutdown'), { method: 'POST' });
    expect(await dev.exited).toEqual([0, null]);
  });

  it.each([
    ['docker-entrypoint.sh', 'dev'],
    ['docker-entrypoint.sh rabbitmq-server', 'dev'],
    ['docker-entrypoint.sh --log-level warn', 'dev --log-level warn'],
    [
      'docker-entrypoint.sh /bin/sh -c "gcloud beta emulators pubsub start --host-port 0.0.0.0:8085"',
      'dev --connectors-pub-sub-port 8085',
    ],
    [
      'docker-entrypoint.sh gcloud emulators pubsub start --project=p --host-port=[::]:8432',
      'dev --connectors-pub-sub-port 8432',
    ],
  ])('turn `%s` into `polymq %s`', (command, expected) => {
    const env = { PATH: imagePath('echo "$* $RABBITMQ_CONFIG_FILE"') };
    expect(spawnSync('sh', ['-fc', command], { env, encoding: 'utf8' }).stdout).toBe(
      `${expected} /etc/rabbitmq/rabbitmq.conf\n`,
    );
  });

  it.skipIf(program('aws') === undefined || pythonWithSdk(PYTHON_SDKS.aws) === undefined)(
    'run init scripts with the real AWS CLI and boto3',
    async () => {
      const folder = folderWith({
        '1.sh':
          'awslocal sqs create-queue --queue-name orders --attributes DelaySeconds=5 --query QueueUrl --output text',
        '2.py': [
          'import boto3, os, botocore.exceptions',
          'client = lambda name: boto3.client(name, endpoint_url=os.environ["AWS_ENDPOINT_URL"])',
          'print(client("sns").create_topic(Name="events")["TopicArn"])',
          'for name, call in [("s3", "list_buckets"), ("dynamodb", "list_tables"), ("lambda", "list_functions")]:',
          '    try: getattr(client(name), call)()',
          '    except botocore.exceptions.ClientError as error:',
          '        print(name, error.response["Error"]["Code"], error.response["ResponseMetadata"]["RetryAttempts"])',
        ].join('\n'),
      });
      const dev = await spawnDev({
        PATH: `${dirname(PYTHON_SDKS.aws.python)}:${process.env['PATH']}`,
        INIT_SCRIPTS_PATH: folder,
        AWS_EC2_METADATA_DISABLED: 'true',
      });
      expect(dev.output()).toContain(`[1.sh] http://localhost:${dev.port('aws')}/000000000000/orders\n`);
      expect(dev.output()).toContain('[2.py] arn:aws:sns:us-east-1:000000000000:events\n');
      for (const name of ['s3', 'dynamodb', 'lambda'])
        expect(dev.output()).toContain(`[2.py] ${name} UnsupportedService 0\n`);
    },
  );
});
