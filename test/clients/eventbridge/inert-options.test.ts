import { SNS } from '@aws-sdk/client-sns';
import { expect, it, onTestFinished } from 'vitest';
import { RecordingLog } from '../../support/core/disk-store.js';
import { urlOf, useServer } from '../../support/broker/server.js';
import { AdminApi } from '../../support/protocol-helpers/admin-api.js';
import { arnOf, clientsAt } from './rig.js';

const log = new RecordingLog();
const server = useServer({ connectors: ['aws'], alone: true, log });
const linesWith = (text: string) => log.lines.filter(({ message }) => message.includes(text));

it('warns of a rule or a schedule whose target will get nothing', async () => {
  const { rule, close } = clientsAt(server().address('aws').port);
  onTestFinished(close);
  for (const arn of [arnOf('sqs', 'jobs'), arnOf('states', 'stateMachine:m')]) {
    await rule('default', 'r', { source: ['s'] }, { Arn: arn, RoleArn: 'arn:aws:iam::000000000000:role/r' });
    await new AdminApi(server()).call('POST', 'resources/scheduler-schedule', {
      name: arn.split(':').at(-1),
      expression: 'at(2099-01-01T00:00:00)',
      target: { arn },
    });
  }
  expect(linesWith('will dead-letter or drop its messages')).toHaveLength(2);
});

it('warns of a data protection policy', async () => {
  const sns = new SNS({
    endpoint: urlOf(server(), 'aws'),
    region: 'us-east-1',
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  });
  onTestFinished(() => sns.destroy());
  await sns.createTopic({ Name: 't', DataProtectionPolicy: '{}' });
  expect(linesWith('data protection policy')).toHaveLength(1);
});
