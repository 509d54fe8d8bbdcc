import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { DESCRIPTORS, enabledConnectors } from '../../../src/app/serving/connectors.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { folderWith, spawnDev } from '../../support/broker/dev.ts';
import { programArguments } from '../../support/broker/process.ts';

async function configure(
  only: readonly string[] | undefined,
  environment: Readonly<Record<string, string>> = {},
  flags: Readonly<Record<string, string>> = {},
) {
  const { config, warnings } = await readConfig({
    flags: new Map(Object.entries({ profile: 'dev', ...flags })),
    environment,
    all: false,
    only,
  });
  return { config, warnings, connectors: enabledConnectors(config).map(({ name }) => name) };
}

async function run(...args: readonly string[]): Promise<{ code: number; text: string }> {
  let text = '';
  const write = (part: string): void => void (text += part);
  const terminal = { environment: {}, out: write, error: write, clock: new ManualClock() };
  const code = await runProgram(args, { ...terminal, input: () => Readable.from([]) });
  return { code, text };
}

describe('--only', () => {
  it('opens and prints nothing of the other protocols', async () => {
    const command = [process.execPath, ...programArguments(), 'dev', '--only', 'sqs,amqp'];
    const output = (await spawnDev({}, command)).output();
    for (const text of [
      'AWS_ENDPOINT_URL',
      'AMQP_URL',
      'Console',
      'SQS, SNS, EventBridge and Scheduler share a connector',
    ])
      expect(output).toContain(text);
    expect(output).not.toMatch(/pub.?sub|gcp|kubemq|native/i);
  });

  it.each(DESCRIPTORS.flatMap(({ name, protocols }) => protocols.map((one) => [one.name, name])))(
    'turns on the connector of %s alone',
    async (word, connector) => {
      expect((await configure([word])).connectors).toEqual([connector]);
    },
  );

  it('has nothing to say when all protocols of a connector are chosen', async () => {
    for (const words of [['sqs', 'sns', 'eventbridge', 'scheduler'], ['aws']])
      expect((await configure(words)).warnings).toEqual([]);
  });

  it('ranks above the environment and below the other flags', async () => {
    const environment = { CONNECTORS_AWS_ENABLE: 'true', GRPC_ENABLE: 'false' };
    const { config, connectors } = await configure(['native'], environment, { 'rest.enable': 'false' });
    expect([connectors, config.grpc.enable, config.rest.enable]).toEqual([['native'], true, false]);
  });

  it('warns of declared resources that are not created', async () => {
    const folder = folderWith({
      'polymq.yaml': 'connectors: { aws: { queues: [{ name: a }] }, amqp: { queues: [{ name: b }] } }',
    });
    const environment = { POLYMQ_CONFIG: join(folder, 'polymq.yaml') };
    expect((await configure(['amqp'], environment)).warnings).toEqual([
      'connectors.aws.queues: these resources are not created, because SQS, SNS, EventBridge and Scheduler are off',
    ]);
    expect((await configure(undefined, environment)).warnings).toEqual([]);
  });

  it('warns of a part that is turned on without its connector', async () => {
    const environment = { CONNECTORS_STOMP_ENABLE: 'true' };
    expect((await configure(['pubsub'], environment)).warnings).toEqual([
      'connectors.stomp.enable has no effect without connectors.amqp.enable',
    ]);
    expect((await configure(['amqp'], environment)).warnings).toEqual([]);
  });

  it('keeps a protocol off that an imported file has resources of', async () => {
    const folder = folderWith({ 'elasticmq.conf': 'queues { orders { } }' });
    const { text } = await run('config', '--only', 'amqp', '--import', join(folder, 'elasticmq.conf'));
    expect(text).toContain('not created, because SQS, SNS, EventBridge and Scheduler are off');
  });

  it('adds up when it is repeated', async () => {
    const { text } = await run('config', '--only', 'sns', '--only', 'amqp, native,');
    expect(text).toContain('SQS, SNS, EventBridge and Scheduler share a connector');
  });

  it.each([
    [
      ['--only', 'sqs,ampq'],
      /--only: There is no protocol 'ampq'\. The protocols are: .* Did you mean amqp\?/,
    ],
    [['--only', 'Pub-Sub'], /Did you mean pubsub\?/],
    [['--only', 'zeromq'], /The protocols are: sqs, sns, .*native\.\n/],
    [['--only', ','], /Name at least one protocol/],
    [['--only', 'sqs', '--all'], /cannot be used with option '--all'/],
  ])('refuses %j', async (args, message) => {
    expect(await run('config', ...args)).toEqual({ code: 2, text: expect.stringMatching(message) });
  });
});
