import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { declaredSchedules } from '../../../src/connectors/aws/config/scheduler-schema.ts';
import { readWritten } from '../../../src/input/files/conform.ts';
import { parseYaml } from '../../../src/input/files/yaml.ts';
import { readEvent } from '../../../src/connectors/native/cloud-events/read-event.ts';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { JOBS, SHOP, useBusBroker } from './bus-broker.ts';
import { arnOf } from './rig.ts';

const { events, rule, bodies, env, receiver, idle, api } = await useBusBroker();

const ID = '1234567890123456789';
const MEMBERS = `"id":${ID},"more":[-${ID},0.${ID}${ID},1.10,1e400,-0]`;
const JSON_TEXT = `{${MEMBERS}}`;
const put = () =>
  events.putEvents({ Entries: [{ EventBusName: 'a', Source: 'shop', DetailType: 't', Detail: JSON_TEXT }] });
const expectJob = () => expect.poll(() => bodies('jobs')).toEqual([expect.stringContaining(JSON_TEXT)]);

it.each([
  ['a queue', JOBS],
  ['a topic', { Arn: arnOf('sns', 'news') }],
  ['an input path', { ...JOBS, InputPath: '$.detail' }],
  [
    'an input transformer',
    {
      ...JOBS,
      InputTransformer: {
        InputPathsMap: { id: '$.detail.id', more: '$.detail.more' },
        InputTemplate: '{"id":<id>,"more":<more>}',
      },
    },
  ],
])('keeps the numbers of an event for %s', async (_, target) => {
  await rule('a', 'r', SHOP, target);
  await put();
  await expectJob();
});

it('keeps them for a function, and for an API destination with body parameters', async () => {
  const { ConnectionArn } = await events.createConnection({
    Name: 'c',
    AuthorizationType: 'API_KEY',
    AuthParameters: {
      ApiKeyAuthParameters: { ApiKeyName: 'k', ApiKeyValue: 'v' },
      InvocationHttpParameters: { BodyParameters: [{ Key: 'a', Value: 'b' }] },
    },
  });
  const { ApiDestinationArn: Arn } = await events.createApiDestination({
    Name: 'd',
    ConnectionArn,
    InvocationEndpoint: receiver.url,
    HttpMethod: 'POST',
  });
  await rule('a', 'r', SHOP, { Arn, InputPath: '$.detail' });
  await rule('a', 'f', SHOP, { Arn: arnOf('lambda', 'function:Work'), InputPath: '$.detail' });
  await put();
  await idle();
  expect(receiver.requests.map(({ body }) => body).sort()).toEqual([`{${MEMBERS},"a":"b"}`, JSON_TEXT]);
});

it("keeps them in a schedule's request to another service", async () => {
  const input = `{"QueueUrl":"http://127.0.0.1/000000000000/jobs","MessageBody":${JSON_TEXT}}`;
  const target = { arn: 'arn:aws:scheduler:::aws-sdk:sqs:sendMessage', input };
  await api('POST', 'resources/scheduler-schedule', { name: 's', expression: 'rate(1 day)', target });
  await expectJob();
});

it('keeps them in a map that passes the command line and the admin API', async () => {
  const settings = [
    '--set',
    'expression=rate(1 day)',
    '--set',
    `target={"queue":"jobs","input":${JSON_TEXT}}`,
  ];
  let output = '';
  const print = (text: string) => (output += text);
  const terminal = {
    environment: env,
    out: print,
    error: print,
    input: () => Readable.from([]),
    clock: new SystemClock(),
  };
  expect(
    await runProgram(['resources', 'create', 'scheduler-schedule', 's', ...settings], terminal),
    output,
  ).toBe(0);
  await expectJob();
});

it('keeps them in a map of the configuration file', () => {
  const { value } = parseYaml(
    `- { name: s, expression: rate(1 day), target: { queue: jobs, input: ${JSON_TEXT} } }`,
  );
  expect(readWritten(declaredSchedules, value).value).toMatchObject([{ target: { input: JSON_TEXT } }]);
});

it("keeps them in a CloudEvent's data and attributes", () => {
  const text = `{"specversion":"1.0","type":"t","source":"s","order":${ID},"data":${JSON_TEXT}}`;
  const { attributes, data } = readEvent(
    { 'content-type': 'application/cloudevents+json' },
    Buffer.from(text),
  );
  expect([attributes.get('order'), Buffer.from(data).toString()]).toEqual([ID, JSON_TEXT]);
});
