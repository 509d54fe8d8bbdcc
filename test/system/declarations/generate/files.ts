// Random files over a small pool of names. coverage.test.ts fails if they lack a kind of resource or a field.
import { randomFrom } from '../../../support/harness/random.ts';
import { amqpLists } from './amqp.ts';
import { awsLists } from './aws.ts';
import { Dice, namesOf } from './dice.ts';
import { kafkaLists } from './kafka.ts';
import { pubSubLists } from './pub-sub.ts';
import { serviceBusLists } from './service-bus.ts';

export interface File {
  readonly connectors: Readonly<Record<string, Readonly<Record<string, readonly unknown[] | undefined>>>>;
  readonly aliases: readonly object[];
  readonly routes: readonly object[];
}

function mqttLists(d: Dice) {
  return {
    sharedSubscriptions: d.some('shared', ['workers', 'others'], (one) => ({
      filter: one.pick('jobs/+', 'jobs/#'),
    })),
    sessions: d.some('session', ['a', 'b'], (one) => ({
      subscriptions: one.each('filter', ['sensors/#', 'alarms/+', '$share/team/tasks'], (s, filter) => ({
        filter,
        qos: s.maybe(1, 2),
      })),
      expirySeconds: one.maybe(3600, 7200),
      user: one.maybe('ann', 'bob'),
    })),
    retained: d.some('retained', ['config/a', 'config/b'], (one) => ({
      ...one.pick<object>({ payload: 'one' }, { payload: 'two' }, { payloadBase64: 'AAE=' }),
      qos: one.maybe(0, 1),
      contentType: one.maybe('text/plain'),
      userProperties: one.tags(),
    })),
  };
}

interface End {
  readonly channel: string;
  readonly kind: string;
}

/** No target is a source, so the routes make no circle. */
function routesOf(d: Dice, sources: readonly End[], targets: readonly End[]): object[] {
  const channels = targets.length > 0 ? sources.map(({ channel }) => channel) : [];
  return d.each('route', channels, (one, from) => {
    const [source, target] = [sources.find(({ channel }) => channel === from)!, one.pick(...targets)];
    const decode = source.kind === 'kafka-topic' ? one.flag() : undefined;
    return {
      name: one.maybe(`from-${from}`),
      from,
      to: target.channel,
      fromKind: one.maybe(source.kind),
      toKind: one.maybe(target.kind),
      paused: one.flag(),
      keepTypes: one.flag(),
      ...(source.kind.endsWith('topic') && {
        filter: one.maybe<object>(
          { attributes: { kind: 'a' } },
          { key: ['a', 'b'] },
          { body: { total: [1] } },
        ),
      }),
      ...(source.kind === 'kafka-topic' && { start: one.maybe('new', 'first'), decode }),
      ...(decode === true && { standardJson: one.flag() }),
      ...(target.kind === 'kafka-topic' && {
        key: one.text(),
        encode: decode === true ? undefined : one.flag(),
      }),
    };
  });
}

function fileOf(d: Dice, hook: string): File {
  const connectors = {
    native: { queues: d.some('queue', ['a', 'b'], () => ({})), logs: d.some('log', ['c', 'd'], () => ({})) },
    aws: awsLists(d.at('aws'), hook),
    pubSub: pubSubLists(d.at('pubSub'), hook),
    amqp: amqpLists(d.at('amqp')),
    kafka: kafkaLists(d.at('kafka')),
    serviceBus: serviceBusLists(d.at('serviceBus')),
    mqtt: mqttLists(d.at('mqtt')),
  };
  const { aws, kafka, amqp } = connectors;
  const end = (entries: readonly { name: string }[], name: string, prefix: string, kind: string): End[] =>
    namesOf(entries).includes(name) ? [{ channel: `${prefix}.${name}`, kind }] : [];
  const amqpQueues = amqp.queues.filter(({ vhost }) => vhost === undefined);
  const sources = [
    ...end(aws.queues, 'a', 'sqs', 'sqs-queue'),
    ...end(aws.topics, 'a', 'sns', 'sns-topic'),
    ...end(kafka.topics, 'a', 'kafka', 'kafka-topic'),
  ];
  const targets = [
    ...end(aws.queues, 'c', 'sqs', 'sqs-queue'),
    ...end(kafka.topics, 'b', 'kafka', 'kafka-topic'),
    ...end(amqpQueues, 'a', 'amqp.default', 'amqp-queue'),
  ];
  const aliases = d.each('alias', ['first', 'second'], (one, alias) => ({
    alias,
    channel: one.pick('a', 'sqs.b', 'later'),
  }));
  // The round trip drops the fields that are left out.
  return JSON.parse(JSON.stringify({ connectors, aliases, routes: routesOf(d, sources, targets) })) as File;
}

/** `hook` is the URL of a server that takes every request. */
export function filesOf(seed: number, hook: string): readonly [File, File] {
  const [first, second] = Dice.pair(randomFrom(seed));
  return [fileOf(first, hook), fileOf(second, hook)];
}
