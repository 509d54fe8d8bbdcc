import { describe, expect, it } from 'vitest';
import { folderWith, podman, startHealthy } from './podman.ts';
import { DEV_IMAGE } from './workspace.ts';

const SCRIPTS = {
  'aws.sh': 'aws sqs create-queue --queue-name from-aws\n',
  'awslocal.sh': 'awslocal sqs create-queue --queue-name from-awslocal\n',
  'client.py': "import boto3\nboto3.client('sqs').create_queue(QueueName='from-boto3')\n",
  'version-2.sh':
    'aws --no-cli-pager sqs create-queue --cli-binary-format raw-in-base64-out --queue-name from-version-2\n',
};
/** A tool that looks for AWS finds no route, and should give up at once. */
const NO_SEARCH = ['--env=AWS_EC2_METADATA_DISABLED=true', '--env=AWS_MAX_ATTEMPTS=1'];

describe("the dev image's AWS tools", () => {
  it.each([4566, 9324])('reach Polymq on port %i from init scripts', async (port) => {
    const id = await startHealthy(
      `--volume=${folderWith(SCRIPTS)}:/etc/localstack/init/ready.d`,
      ...(port === 4566 ? [] : [`--env=CONNECTORS_AWS_PORT=${port}`]),
      ...NO_SEARCH,
      DEV_IMAGE,
    );
    await expect.poll(() => podman('logs', id)).toContain('Ready.');
    const { QueueUrls } = JSON.parse(await podman('exec', id, 'awslocal', 'sqs', 'list-queues')) as {
      QueueUrls: string[];
    };
    expect(QueueUrls.map((url) => url.split('/').at(-1)).sort()).toEqual([
      'from-aws',
      'from-awslocal',
      'from-boto3',
      'from-version-2',
    ]);
  });

  it('reach Polymq from a command that is run in the container', async () => {
    const variables = [
      'AWS_ACCESS_KEY_ID=test',
      'AWS_SECRET_ACCESS_KEY=test',
      'AWS_DEFAULT_REGION=us-east-1',
    ];
    const id = await startHealthy(...variables.map((pair) => `--env=${pair}`), ...NO_SEARCH, DEV_IMAGE);
    await podman('exec', id, 'python3', '-c', SCRIPTS['client.py']);
    expect(await podman('exec', id, 'aws', 'sqs', 'list-queues')).toContain('from-boto3');
  });
});
