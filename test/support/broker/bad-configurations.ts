// Good and bad values for every list of the configuration, and odd values for every other setting.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { configOfSources } from '../../../src/app/read-config.ts';
import { CONNECTOR_SWITCHES, SETTINGS, type Config } from '../../../src/app/settings.ts';
import { ConfigError } from '../../../src/ops/config/load.ts';
import type { Setting } from '../../../src/ops/config/setting.ts';
import { valuesSource } from '../../../src/ops/config/source.ts';
import { temporaryFolder } from '../harness/folder.ts';
import { randomFrom } from '../harness/random.ts';

/** Settings by key. In a text, `$FOLDER` stands for a folder with `FILES`, and `$TARGET` for the address of the test's own server. */
export type Values = Readonly<Record<string, unknown>>;

interface Samples {
  /** All good values together make one configuration. */
  readonly good?: unknown;
  /** Refused even on an empty store. */
  readonly invalid: unknown;
  /** Accepted on an empty store, and refused where the good value has been applied. */
  readonly conflicting?: unknown;
  /** Other settings that the bad values need. */
  readonly with?: Values;
}

const avro = (type: string): string =>
  JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'a', type }] });
const rabbitQueue = (name: string, more = {}): object => ({
  queues: [{ name, vhost: '/', durable: true, ...more }],
});
const LIMITED = { arguments: { 'x-max-length': 5 } };

const FILES = {
  'good.json': rabbitQueue('imported'),
  'conflicting.json': rabbitQueue('imported', LIMITED),
  'junk.json': 'neither a certificate nor definitions',
};

export const WITH_LOGINS: Values = {
  'authentication.enable': true,
  'connectors.aws.credentials': [{ accessKeyId: 'shop', secretAccessKey: 'secret' }],
};

/** The first step of every start. It shows whether a configuration that was refused has been applied in part. */
export const WITNESS = { alias: 'witness', channel: 'witnessed' };

export const SAMPLES: Readonly<Record<string, Samples>> = {
  aliases: {
    good: [{ alias: 'tasks', channel: 'jobs' }],
    invalid: [{ alias: 'self', channel: 'self' }],
    conflicting: [{ alias: 'stored', channel: 'elsewhere' }],
    with: { 'connectors.native.queues': ['jobs'] },
  },
  routes: {
    good: [{ name: 'first', from: 'sqs.routed', to: 'jobs' }],
    invalid: [{ from: 'jobs', to: 'jobs' }],
    conflicting: [{ name: 'second', from: 'stored', to: 'jobs' }],
    with: { 'connectors.native.queues': ['jobs'] },
  },
  'authentication.users': {
    invalid: [{ name: 'ann', password: 'long-enough', read: ['amqp./.orders'] }],
    with: WITH_LOGINS,
  },
  'quotas.users': { invalid: [{ name: 'ann' }, { name: 'ann' }] },
  'quotas.storage': { invalid: [{ name: 'shop', channels: ['amqp./.orders'], bytes: 1000 }] },
  'connectors.native.queues': {
    good: ['jobs', 'stored', 'routes.second.dead-letters'],
    invalid: ['sqs.mine'],
  },
  'connectors.native.logs': { good: ['audit'], invalid: ['a b'] },
  'connectors.aws.credentials': { invalid: [{ accessKeyId: 'shop' }] },
  'connectors.aws.queues': {
    good: ['orders', 'routed', 'triggering'],
    invalid: ['routed', { name: 'orders', attributes: { VisibilityTimeout: 60_000 } }],
  },
  'connectors.aws.topics': {
    good: [{ name: 'news', subscriptions: [{ queue: 'orders' }, { url: 'http://$TARGET/hook' }] }],
    invalid: [
      {
        name: 'news',
        subscriptions: [{ url: 'http://$TARGET/hook', attributes: { FilterPolicy: { a: 1 } } }],
      },
    ],
  },
  'connectors.aws.buses': {
    good: [{ name: 'shop', rules: [{ name: 'all', pattern: { source: ['shop'] }, targets: ['orders'] }] }],
    invalid: [{ name: 'shop', rules: [{ name: 'all', pattern: { source: 'shop' } }] }],
  },
  'connectors.aws.apiDestinations': {
    good: [{ name: 'crm', url: 'http://$TARGET/crm', auth: { apiKey: { name: 'key', value: 'secret' } } }],
    invalid: [
      {
        name: 'crm',
        url: 'http://$TARGET/crm',
        method: 'FETCH',
        auth: { apiKey: { name: 'key', value: 'secret' } },
      },
    ],
  },
  'connectors.aws.scheduleGroups': { good: ['nightly'], invalid: ['a b'] },
  'connectors.aws.schedules': {
    good: [{ name: 'report', expression: 'rate(1 day)', target: 'orders' }],
    invalid: [{ name: 'report', expression: 'daily', target: 'orders' }],
  },
  functions: {
    good: [{ name: 'handler', url: 'http://$TARGET/function' }],
    invalid: [
      { name: 'handler', url: 'http://$TARGET/one' },
      { name: 'handler', url: 'http://$TARGET/two' },
    ],
  },
  triggers: {
    good: [{ queue: 'triggering', function: 'handler' }],
    invalid: [
      { queue: 'triggering', function: 'handler', filterCriteria: { filters: [{ pattern: { body: 1 } }] } },
    ],
  },
  'connectors.pubSub.projects': { good: ['polymq,alerts:pager'], invalid: ['polymq,goog'] },
  'connectors.pubSub.schemas': {
    good: [{ name: 'record', type: 'AVRO', definition: avro('int') }],
    invalid: [{ name: 'record', type: 'AVRO', definition: '{' }],
    conflicting: [{ name: 'record', type: 'PROTOCOL_BUFFER', definition: 'syntax = "proto3"; message R {}' }],
  },
  'connectors.pubSub.topics': {
    good: ['orders'],
    invalid: [{ name: 'orders', messageRetentionDuration: '1s' }],
  },
  'connectors.pubSub.subscriptions': {
    good: [{ name: 'billing', topic: 'orders', pushConfig: { pushEndpoint: 'http://$TARGET/push' } }],
    invalid: [{ name: 'billing', topic: 'orders', ackDeadlineSeconds: 5 }],
    conflicting: [{ name: 'billing', topic: 'orders', filter: 'attributes.kind = "bill"' }],
  },
  'connectors.amqp.users': { invalid: [{ name: 'ann' }] },
  'connectors.amqp.initialVhost': { good: 'shop', invalid: 'odd;*' },
  'connectors.amqp.definitionsFile': {
    good: '$FOLDER/good.json',
    invalid: '$FOLDER/missing.json',
    conflicting: '$FOLDER/conflicting.json',
  },
  'connectors.amqp.inlineDefinitions': {
    good: [
      {
        ...rabbitQueue('shovelled'),
        parameters: [
          {
            component: 'shovel',
            vhost: '/',
            name: 'away',
            value: {
              'src-uri': 'amqp://',
              'src-queue': 'shovelled',
              'dest-uri': 'amqp://$TARGET',
              'dest-queue': 'far',
            },
          },
        ],
      },
    ],
    invalid: [{ bindings: [{ vhost: '/', source: 'none', destination: 'none', destination_type: 'queue' }] }],
    conflicting: [rabbitQueue('shovelled', LIMITED)],
  },
  'connectors.amqp.exchanges': {
    good: [{ name: 'events', type: 'topic' }],
    invalid: [{ name: 'events', type: 'strange' }],
    conflicting: [{ name: 'events', type: 'fanout' }],
  },
  'connectors.amqp.queues': {
    good: ['orders'],
    invalid: [{ name: 'orders', arguments: { 'x-max-length': 'many' } }],
    conflicting: [{ name: 'orders', ...LIMITED }],
  },
  'connectors.amqp.bindings': {
    good: [{ source: 'events', destination: 'orders' }],
    invalid: [{ source: 'none', destination: 'orders' }],
  },
  'connectors.kafka.listeners': { invalid: [{ name: 'one', port: 0, protocol: 'SSL' }] },
  'connectors.kafka.users': { invalid: [{ name: 'ann' }] },
  'connectors.kafka.topics': {
    good: [{ name: 'orders', partitions: 2 }],
    invalid: [{ name: 'orders', configs: { 'cleanup.policy': 'compacted' } }],
  },
  'connectors.kafka.groups': {
    good: [{ name: 'workers', configs: { 'share.auto.offset.reset': 'earliest' } }],
    invalid: [{ name: 'workers', configs: { 'share.auto.offset.reset': 'EARLIEST' } }],
  },
  'connectors.kafka.acls': {
    invalid: [{ principal: 'shop', resourceType: 'topic', resourceName: 'orders', allow: ['Read'] }],
    with: { 'connectors.kafka.authorizer': true },
  },
  'connectors.kafka.quotas': { invalid: [{ user: 'shop', producerByteRate: 1000 }] },
  'connectors.kafka.subjects': {
    good: [{ name: 'orders-value', schema: avro('int') }],
    invalid: [{ name: 'orders-value', file: '$FOLDER/missing.avsc' }],
    conflicting: [{ name: 'orders-value', schema: avro('string') }],
  },
  'connectors.serviceBus.keys': { invalid: [{ name: 'root' }] },
  'connectors.serviceBus.queues': {
    good: ['invoices'],
    invalid: [{ name: 'invoices', forwardTo: 'nowhere' }],
    conflicting: [{ name: 'invoices', requiresSession: true }],
  },
  'connectors.serviceBus.topics': {
    good: ['sales'],
    invalid: ['sales', 'a b'],
    conflicting: [{ name: 'sales', requiresDuplicateDetection: true }],
  },
  'connectors.serviceBus.subscriptions': {
    good: [{ topic: 'sales', name: 'all' }],
    invalid: [{ topic: 'sales', name: 'all', rules: [{ name: 'r', sqlFilter: 'a = = 1' }] }],
    conflicting: [{ topic: 'sales', name: 'all', requiresSession: true }],
  },
  'connectors.mqtt.users': { invalid: [{ name: 'ann' }] },
  'connectors.mqtt.sessions': {
    good: [{ name: 'sensor', subscriptions: [{ filter: 'a/#' }] }],
    invalid: [{ name: 'sensor', subscriptions: [{ filter: 'a/#/b' }] }],
  },
  'connectors.mqtt.sharedSubscriptions': {
    good: [{ name: 'pool', filter: 'b/#' }],
    invalid: [{ name: 'a/b', filter: 'b/#' }],
  },
  'connectors.mqtt.retained': { good: [{ name: 'state', payload: 'on' }], invalid: [{ name: 'empty' }] },
  'security.certFilename': {
    invalid: '$FOLDER/junk.json',
    with: { 'security.keyFilename': '$FOLDER/junk.json' },
  },
  'authentication.jwtConfig.filePath': {
    invalid: '$FOLDER/missing.pem',
    with: WITH_LOGINS,
  },
  'authorization.filePath': { invalid: '$FOLDER/junk.json', with: { 'authorization.enable': true } },
};

export function isList({ kind }: Setting): boolean {
  return kind === 'declarations' || kind === 'pairs';
}

const isPort = ({ key }: Setting): boolean => /[pP]ort$/.test(key) && !key.includes('advertised');

/** Every protocol, on free loopback ports, with no declarations. Only loopback may be called. */
export const PLAIN: Values = {
  host: '127.0.0.1',
  ...Object.fromEntries(CONNECTOR_SWITCHES.map((key) => [key, true])),
  ...Object.fromEntries(SETTINGS.filter(isPort).map(({ key }) => [key, 0])),
  'connectors.aws.webhookAllow': '127.0.0.1',
  'connectors.pubSub.pushAllow': '127.0.0.1',
  'connectors.pubSub.pushAllowHttp': true,
  'connectors.amqp.shovelAllow': '127.0.0.1',
};

export const GOOD: Values = {
  ...PLAIN,
  ...Object.fromEntries(
    Object.entries(SAMPLES).flatMap(([key, { good }]) => (good === undefined ? [] : [[key, good]])),
  ),
};

/** The same without what needs SNS's signing key, whose generation takes longer than all the rest of a start. */
export function quick(values: Values): Values {
  const key = 'connectors.aws.topics';
  return {
    'connectors.aws.signQueueDeliveries': false,
    ...values,
    ...(values[key] === GOOD[key] && { [key]: ['news'] }),
  };
}

interface BadConfiguration {
  readonly title: string;
  readonly key: string;
  readonly isConflict: boolean;
  /** `GOOD` with one bad value, and with `WITNESS`. */
  readonly values: Values;
}

export const BAD: readonly BadConfiguration[] = Object.entries(SAMPLES).flatMap(([key, samples]) =>
  (['invalid', 'conflicting'] as const)
    .filter((fault) => samples[fault] !== undefined)
    .map((fault) => {
      const values = { ...GOOD, ...samples.with, [key]: samples[fault] };
      return {
        title: `${key}, ${fault}`,
        key,
        isConflict: fault === 'conflicting',
        values: { ...values, aliases: [WITNESS, ...(values['aliases'] as object[])] },
      };
    }),
);

/** These say where the broker listens or stores. Odd values would leave the test's own ports and folders, and no check can know a port is free. */
const PLACES = /^(host|profile|store\.(engine|path)|nats\..*|.*\.extraPorts)$/;

function oddValuesOf({ kind, choices, defaultValue }: Setting): readonly unknown[] {
  if (kind === 'choice') return choices.filter((one) => one !== defaultValue);
  if (kind === 'number') return [0, 1];
  return kind === 'boolean' ? [true, false] : ['$FOLDER/missing', 'odd;*'];
}

/** One odd value of each setting that is no list, among those that the schema accepts. Some are harmless, and some stop a start. */
export const ODD: readonly { readonly title: string; readonly values: Values }[] = SETTINGS.filter(
  (one) => !isList(one) && !isPort(one) && !PLACES.test(one.key),
).flatMap((setting) =>
  oddValuesOf(setting)
    .filter((value) => value !== (PLAIN[setting.key] ?? setting.defaultValue))
    .map((value) => ({ title: `${setting.key} = ${String(value)}`, values: { [setting.key]: value } })),
);

/** `count` of the items, which the seed chooses. */
export function sampleOf<T>(items: readonly T[], count: number, seed: number): readonly T[] {
  const random = randomFrom(seed);
  const left = [...items];
  return items.slice(0, count).flatMap(() => left.splice(random.below(left.length), 1));
}

/** Whether the values get past the schema, so that a broker would begin to start. */
export function isWellFormed(values: Values): boolean {
  try {
    configOf(substituted(values, '/folder', '127.0.0.1:1'));
    return true;
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}

function configOf(values: Values): Config {
  return configOfSources([valuesSource('flag', new Map(Object.entries(values)))]);
}

function substituted(values: Values, folder: string, target: string): Values {
  const replace = (_key: string, value: unknown): unknown =>
    typeof value === 'string' ? value.replace('$FOLDER', () => folder).replace('$TARGET', target) : value;
  return JSON.parse(JSON.stringify(values), replace) as Values;
}

/** The folder and the server that the values name, for all tests of a file. */
export function useSurroundings() {
  const folder = temporaryFolder();
  const target = createServer((socket) => socket.destroy());
  let files = 0;
  beforeAll(async () => {
    for (const [name, content] of Object.entries(FILES))
      writeFileSync(join(folder.path, name), JSON.stringify(content));
    await once(target.listen(0, '127.0.0.1'), 'listening');
  });
  afterAll(() => {
    target.close();
    folder.remove();
  });
  const address = (): string => `127.0.0.1:${(target.address() as AddressInfo).port}`;
  const filled = (values: Values): Values => substituted(values, folder.path, address());
  return {
    /** A server that closes every connection. */
    target: address,
    folder: folder.path,
    configOf: (values: Values): Config => configOf(filled(values)),
    /** Writes a configuration file, and returns its path. */
    fileOf(values: Values): string {
      const root: Record<string, unknown> = {};
      for (const [key, value] of Object.entries(filled(values))) {
        const path = key.split('.');
        const name = path.pop()!;
        path.reduce((group, part) => (group[part] ??= {}) as Record<string, unknown>, root)[name] = value;
      }
      const file = join(folder.path, `config-${++files}.json`);
      writeFileSync(file, JSON.stringify(root));
      return file;
    },
  };
}
