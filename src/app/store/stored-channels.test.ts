import { create } from '@bufbuild/protobuf';
import { describe, expect, it } from 'vitest';
import { StoppedJournals } from '../../../test/support/core/stopped-journals.ts';
import { nextTurn } from '../../base/turn.ts';
import { queueSettings } from '../../connectors/amqp/mapping/queue-arguments.ts';
import { QUEUE_KIND, queueRecord, resourceKey } from '../../connectors/amqp/topology/records.ts';
import type { FieldTable } from '../../connectors/amqp/wire/field-table.ts';
import { SUBSCRIPTION_KIND, subscriptionRecord } from '../../connectors/gcp/registry/records.ts';
import { SubscriptionSchema } from '../../connectors/gcp/wire/gen/google/pubsub/v1/pubsub_pb.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { Change } from '../../core/registry/types.ts';
import { restoreRouting, targetsBy } from './stored-channels.ts';
import type { OwnBroker } from '../../core/own-broker.ts';

const on = (name: string): ChannelName => name as ChannelName;
const TOPIC = on('gcp.readings');
const SUBSCRIPTIONS = {
  all: { topicId: 'readings' },
  some: { topicId: 'readings', filter: 'attributes.kind = "yes"' },
  detached: { topicId: 'readings', detached: true },
  orphan: { topicId: '' },
};

function withSubscriptions(use: (broker: OwnBroker) => Promise<void> | void): Promise<void> {
  return new StoppedJournals(1).serve(CONTROLLER, async (broker) => {
    await broker.change([{ do: 'create-log', channel: TOPIC }]);
    for (const [key, { topicId, ...resource }] of Object.entries(SUBSCRIPTIONS)) {
      const value = subscriptionRecord(create(SubscriptionSchema, resource), { createdAt: 1, topicId });
      await broker.change([
        { do: 'create-queue', channel: on(`gcp.sub.${key}`) },
        { do: 'put', kind: SUBSCRIPTION_KIND, key, value },
      ]);
    }
    await use(broker);
  });
}

function amqpQueue(name: string, table: FieldTable = new Map()): Change[] {
  const channel = on(`amqp.default.${name}`);
  const definition = { name, channel, durable: true, owner: undefined, autoDelete: false, arguments: table };
  return [
    { do: 'create-queue', channel, settings: queueSettings(table, { vhost: '/', queue: name }) },
    { do: 'put', kind: QUEUE_KIND, key: resourceKey('/', name), value: queueRecord('/', definition) },
  ];
}

describe('what the connectors say of a stopped store', () => {
  it('is where their channels belong', () =>
    withSubscriptions(({ registry }) => {
      const queues = ['amqp.default.q', 'sns.handshakes', 'gcp.sub.some', 'gcp.sub.orphan', 'sqs.q', 'plain'];
      const targets = queues.map((name) => targetsBy(registry)('queue', on(name)));
      expect(targets).toEqual(['home', 'home', { log: TOPIC }, undefined, undefined, undefined]);
      expect(targetsBy(registry)('queue', on('sns.t.s.1'))).toBeUndefined();
      for (const name of ['sns.t.fifo.archive', 'sns.t.fifo.r.1'])
        expect(targetsBy(registry)('log', on(name))).toEqual({ queue: 'sns.t.fifo' });
    }));

  it('is which subscriptions get an outbox message for their topic', () =>
    withSubscriptions(async (broker) => {
      restoreRouting([broker]);
      const body = Buffer.from('dead');
      await broker.append(
        ['yes', 'no'].map((kind) => ({ channel: TOPIC, body, tags: new Map([['kind', kind]]) })),
      );
      const ready = Object.keys(SUBSCRIPTIONS).map((id) => broker.queueStats(on(`gcp.sub.${id}`))?.ready);
      expect(ready).toEqual([2, 1, 0, 0]);
    }));

  it('is where an outbox message goes that a full AMQP queue refuses', async () => {
    const text = (value: string) => ({ tag: 'S', value: Buffer.from(value) }) as const;
    const table: FieldTable = new Map(
      Object.entries({
        'x-max-length': { tag: 'I', value: 1 } as const,
        'x-overflow': text('reject-publish-dlx'),
        'x-dead-letter-exchange': text(''),
        'x-dead-letter-routing-key': text('dead'),
      }),
    );
    const [full, dead] = [on('amqp.default.full'), on('amqp.default.dead')];
    const cluster = new StoppedJournals(2);
    await cluster.serve(CONTROLLER, (broker) =>
      broker.change([...amqpQueue('full', table), ...amqpQueue('dead')]),
    );
    await cluster.serve(1, async (broker) => {
      void broker.send(
        ['a', 'b'].map((body) => ({ channel: full, body: Buffer.from(body) })),
        { form: 'send' },
      );
      while (broker.outboxMessages < 2) await nextTurn();
    });
    const machine = await new StoppedJournals(1).import(await cluster.export(restoreRouting));
    const ready = await machine.serve(CONTROLLER, (broker) =>
      Promise.resolve([full, dead].map((name) => broker.queueStats(name)?.ready)),
    );
    expect(ready).toEqual([1, 1]);
  });
});
