import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderWith } from '../../../test/support/broker/dev.ts';
import { silentLog } from '../../base/log.ts';
import { isList } from '../../ops/config/setting.ts';
import { readConfig } from '../read-config.ts';
import { ConfigWatch } from '../reload/config-watch.ts';
import { SETTINGS } from '../settings.ts';
import { startHostedBroker } from '../testing/hosted-broker.ts';

/** Writes each text to `1.yaml`, `2.yaml` and so on, each in a folder of its own. */
function written(...texts: string[]): string[] {
  return texts.map((text, at) => join(folderWith({ [`${at + 1}.yaml`]: text }), `${at + 1}.yaml`));
}

function read(files: string[], input = {}) {
  return readConfig({ flags: new Map(), environment: {}, all: true, files, ...input });
}

const ADMIN = 'authentication.users: [{ name: root, admin: true, password: a-long-password }]';
const names = (entries) => entries.map(({ name }) => name);

describe('several configuration files', () => {
  it('merge their groups, and the last value of a setting wins without a warning', async () => {
    const { config, warnings, origins } = await read(
      written(
        'connectors: { aws: { port: 1, region: eu-west-1 } }\ntrace.channels: [a, b]',
        'connectors: { aws: { port: 2 } }\ntrace.channels: [c]',
        'connectors: { aws: { port: } }',
      ),
    );
    expect(config.connectors.aws).toMatchObject({ port: 2, region: 'eu-west-1' });
    expect(config.trace.channels).toBe('c');
    expect(origins.get('connectors.aws.region')).toBe('file');
    expect(warnings).toEqual([]);
  });

  it('keep the logins of the first', async () => {
    const { config } = await read(written(ADMIN, 'authentication.users: []\nconnectors.aws.queues: [a]'));
    expect(config.authentication).toMatchObject({ enable: true, users: [{ name: 'root' }] });
  });

  it('join lists in every notation, and count an entry that they share once', async () => {
    const files = written(
      'connectors.aws.queues: [a, { name: b }]\naliases: x=sqs.a',
      'connectors.aws.queues: b, c\naliases: [{ alias: y, channel: sqs.b }]',
      'connectors.aws.queues: ${MORE}',
    );
    const { config } = await read(files, { environment: { MORE: '[{"name":"d"}]' } });
    expect(names(config.connectors.aws.queues)).toEqual(['a', 'b', 'c', 'd']);
    expect(config.aliases.map(({ alias }) => alias)).toEqual(['x', 'y']);
  });

  it.each(SETTINGS.filter(isList).map(({ key }) => key))('can both have %s', async (key) => {
    const { sources } = await read(written(`${key}: []`, `${key}: []`));
    expect(sources.map(({ declarations }) => declarations.size)).toEqual([0, 0, 0]);
  });

  it.each([
    ['connectors.aws.queues', '{ name: a }', '{ name: a, region: eu-west-1 }'],
    ['connectors.amqp.queues', '{ name: a }', '{ name: a, vhost: other }'],
    ['connectors.amqp.bindings', '{ source: a, destination: b }', '{ source: a, destination: c }'],
    ['connectors.pubSub.topics', '{ name: abc, project: one }', '{ name: abc, project: two }'],
    ['connectors.serviceBus.subscriptions', '{ name: a, topic: t }', '{ name: a, topic: u }'],
    ['connectors.mqtt.sharedSubscriptions', '{ name: a, filter: t }', '{ name: a, filter: u }'],
    ['connectors.kafka.quotas', '{ user: a, producerByteRate: 1 }', '{ clientId: a, producerByteRate: 2 }'],
  ])('tell two resources in %s apart', async (key, one, other) => {
    const { config } = await read(written(`${key}: [${one}]`, `${key}: [${other}]`));
    expect(key.split('.').reduce((at, name) => at[name], config)).toHaveLength(2);
  });

  it.each([
    ['connectors.aws.queues', 'a', '{ name: a, attributes: { DelaySeconds: 1 } }'],
    ['connectors.amqp.queues', 'a', '{ name: a, vhost: /, autoDelete: true }'],
    ['authentication.users', '{ name: a, password: one-secret }', '{ name: a, password: two-secret }'],
    [
      'connectors.aws.credentials',
      '{ accessKeyId: a, secretAccessKey: one }',
      '{ accessKeyId: a, secretAccessKey: two }',
    ],
    ['aliases', '{ alias: a, channel: b }', '{ alias: a, channel: c }'],
    ['routes', '{ name: r, from: sqs.a, to: sqs.b }', '{ name: r, from: sqs.a, to: sqs.c }'],
    ['connectors.kafka.quotas', '{ user: a, producerByteRate: 1 }', '{ user: a, producerByteRate: 2 }'],
  ])('must agree about a resource in %s', async (key, one, other) => {
    const files = written(`${key}: [${one}]`, `\n${key}:\n  - ${other}`);
    await expect(read(files)).rejects.toHaveProperty('problems', [
      `${key}[0] (${files[1]}:3): is also declared by ${key}[0] (${files[0]}:1), with other contents. Keep one of the two, or make them the same`,
    ]);
  });

  it.each([
    ['  - b\n  - { name: c, tgas: {} }', /^connectors\.aws\.queues\[1\]\.tgas \(.*2\.yaml:3\): unknown key/],
    ['  - ${UNSET}', /^connectors\.aws\.queues\[0\] \(.*2\.yaml:2\): the environment variable UNSET/],
    ['  name: b', /^connectors\.aws\.queues \(.*2\.yaml:1\): /],
    ['  - [', /2\.yaml:\d: /],
  ])('name the file and the place of the error in %j', async (list, message) => {
    const files = written('connectors.aws.queues: [a]', `connectors.aws.queues:\n${list}`);
    await expect(read(files)).rejects.toThrow(message);
    await expect(read(files.toReversed())).rejects.toThrow(message);
  });

  it('name the file of an entry that disagrees with another setting', async () => {
    const files = written(
      'triggers: [{ queue: a, url: "http://example.test/" }]',
      '\ntriggers: [{ queue: b, function: missing }]',
    );
    await expect(read(files)).rejects.toThrow(`triggers[0] (${files[1]}:2) (b): there is no function`);
  });

  it('name a no-break space that turns a group into text', async () => {
    await expect(read(written(ADMIN, 'api:\n  port:\u00a01'))).rejects.toThrow(
      /2\.yaml:1: api .*no-break spaces/,
    );
  });

  it('refuse one that is empty', async () => {
    await expect(read(written('', ADMIN))).rejects.toThrow(/^--config: .*1\.yaml/);
  });

  it('each have their own POLYMQ_CONFIG_DIR', async () => {
    const files = written('store.path: ${POLYMQ_CONFIG_DIR}', 'initScripts.path: ${POLYMQ_CONFIG_DIR}');
    const { config } = await read(files);
    expect([config.store.path, config.initScripts.path]).toEqual(files.map((file) => dirname(file)));
  });

  it('follow that of POLYMQ_CONFIG, which counts once if a flag names it too', async () => {
    const [first, second] = written(`${ADMIN}\napi.port: 1`, 'api.port: 2');
    const environment = { POLYMQ_CONFIG: first };
    const { config } = await read([second], { environment });
    expect([names(config.authentication.users), config.api.port]).toEqual([['root'], 2]);
    const { sources } = await read([second, first], { environment });
    expect(sources.map(({ path }) => path)).toEqual([second, first, undefined]);
  });

  it('are all watched', async () => {
    const files = written(ADMIN, 'api.port: 1');
    const watch = await ConfigWatch.open({ paths: files, read: () => read(files) });
    writeFileSync(files[1], 'api.port: 1\nauthentication.users: [{ name: ann, password: a-long-password }]');
    await watch.check(() => undefined, silentLog);
    expect(names(watch.users)).toEqual(['root', 'ann']);
    expect(names(watch.latestSources[1].declarations.get('authentication.users'))).toEqual(['ann']);
  });

  it('are merged for a test broker too', async () => {
    const config = [
      ...written('connectors.aws.queues: [a]'),
      { connectors: { aws: { queues: [{ name: 'a', tags: { b: 'c' } }] } } },
    ];
    await expect(startHostedBroker({ config })).rejects.toThrow(
      /\(config\[1\]:1\): is also declared by .*1\.yaml:1/,
    );
  });
});

describe('the sources of a configuration', () => {
  it('each have the declarations that they gave, unless a variable has replaced them', async () => {
    const files = written(
      'connectors.aws.queues: [a, shared]\nconnectors.amqp.queues: [replaced]',
      'connectors.aws.queues: [shared]',
    );
    const folder = folderWith({ 'main.tf': 'resource "aws_sqs_queue" "q" { name = "imported" }' });
    const { sources, config } = await read(files, {
      environment: { CONNECTORS_AMQP_QUEUES: 'variable' },
      flags: new Map([['connectors.kafka.topics', 'flag']]),
      imports: { files: [folder], environment: {}, parameters: new Map() },
    });
    expect(
      sources.map(({ kind, path, declarations }) => [
        kind,
        path,
        Object.fromEntries(Array.from(declarations, ([key, entries]) => [key, names(entries)])),
      ]),
    ).toEqual([
      ['file', files[0], { 'connectors.aws.queues': ['a', 'shared'] }],
      ['file', files[1], { 'connectors.aws.queues': ['shared'] }],
      ['import', folder, { 'connectors.aws.queues': ['imported'] }],
      [
        'environment',
        undefined,
        { 'connectors.amqp.queues': ['variable'], 'connectors.kafka.topics': ['flag'] },
      ],
    ]);
    expect(names(config.connectors.aws.queues)).toEqual(['a', 'shared', 'imported']);
    expect(sources[3].declarations.get('connectors.amqp.queues')).toEqual(config.connectors.amqp.queues);
  });
});
