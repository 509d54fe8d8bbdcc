import { join } from 'node:path';
import { ListQueuesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import type { ConnectionDetails } from '../../../src/app/dev/private-broker.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { launch } from './launch.ts';

const PRIVATE = ['dev', '--private'];

describe('polymq dev --private', () => {
  it('reads its files but no setting from the environment, prints one line, and ends with its input', async () => {
    const folder = folderWith({
      'polymq.yaml': 'connectors: { aws: { queues: [{ name: "${QUEUE}" }] } }',
      'elasticmq.conf': 'rest-sqs.bind-port = 9324\nqueues { imported {} }',
      'template.yaml': 'Resources: { Jobs: { Type: "AWS::SQS::Queue", Properties: { QueueName: jobs } } }',
    });
    const imports = ['elasticmq.conf', 'template.yaml'].flatMap((name) => ['--import', join(folder, name)]);
    const { child, printed, ended } = launch(
      [...PRIVATE, '--config', join(folder, 'polymq.yaml'), ...imports],
      {
        QUEUE: 'named',
        LOG_LEVEL: 'WARNING',
        API_PORT: 'http',
        AWS_REGION: 'eu-north-1',
        POLYMQ_IMPORT: 'missing.yaml',
        POLYMQ_HOTS: 'misspelt',
        INIT_SCRIPTS_PATH: 'missing',
        KAFKA_LISTENERS: 'nonsense',
        OTEL_EXPORTER_OTLP_ENDPOINT: 'nonsense',
      },
    );
    const line = await printed('out', '\n');
    const { env, endpoints, ports } = JSON.parse(line) as ConnectionDetails;
    expect(env).toMatchObject({ AWS_REGION: 'us-east-1', POLYMQ_API: endpoints['api'] });
    expect(ports['aws']).not.toBe(9324);
    for (const [name, url] of Object.entries(endpoints)) expect(url).toContain(`127.0.0.1:${ports[name]}`);
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
    const sqs = new SQSClient({ endpoint: endpoints['aws']!, region: 'us-east-1', credentials });
    const { QueueUrls = [] } = await sqs.send(new ListQueuesCommand({}));
    sqs.destroy();
    expect(QueueUrls.map((url) => url.split('/').at(-1)).sort()).toEqual(['imported', 'jobs', 'named']);

    const second = await launch([...PRIVATE, '--api-port', String(ports['api'])]).ended;
    expect(second).toMatchObject({ ending: 1, out: '' });
    expect(second.error).toContain('polymq: cannot start');

    child.stdin.end('ignored');
    expect(await ended).toEqual({ ending: 0, out: line, error: '' });
  });

  it('ends when all its pipes break, as they do when its parent is killed', async () => {
    const { child, printed, ended } = launch([...PRIVATE, '--log-level', 'debug']);
    await printed('out', '\n');
    for (const stream of [child.stderr, child.stdout, child.stdin]) stream.destroy();
    expect((await ended).ending).toBe(0);
  });

  describe.skipIf(process.platform === 'win32')('with an init script', () => {
    const withScript = (text: string) =>
      launch([...PRIVATE, '--log-level', 'info', '--init-scripts-path', folderWith({ 'a.sh': text })]);

    it('ends the script if its input closes during the start', async () => {
      const { child, printed, ended } = withScript('echo "pid $$ waits"; exec sleep 600');
      const pid = Number(/pid (\d+)/.exec(await printed('error', 'waits'))![1]);
      child.stdin.end();
      expect(await ended).toMatchObject({ ending: 0, out: '' });
      expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    });

    it('fails if the script does', async () => {
      expect(await withScript('exit 3').ended).toMatchObject({ ending: 1, out: '' });
    });
  });
});
