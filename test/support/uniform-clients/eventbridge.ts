import { EventBridge, ResourceAlreadyExistsException } from '@aws-sdk/client-eventbridge';
import { arnOf, inBatches, openAws } from './aws.ts';
import type { Protocol } from './client.ts';
import { openSqs, sqs, type SqsClient } from './sqs.ts';

const SOURCE = 'rig';
const RETRYABLE_ENTRY = /Internal|Throttling|Unavailable/;

interface EventBridgeClient extends SqsClient {
  readonly events: EventBridge;
  /** Sends each JSON object as the detail of an event. */
  put(bus: string, details: readonly string[]): Promise<void>;
}

/** A bus with a rule whose target is a queue, all of the same name. The body and the attributes are in the event's detail. */
export const eventBridge: Protocol<EventBridgeClient> = {
  ...sqs,
  name: 'eventbridge',
  async connect(endpoint, signal) {
    const session = openAws(endpoint, signal);
    const { config, call } = session;
    const queues = openSqs(session);
    const events = new EventBridge(config);
    const put = (EventBusName: string, details: readonly string[]): Promise<void> => {
      const entries = details.map((Detail) => ({ EventBusName, Source: SOURCE, DetailType: 'test', Detail }));
      return inBatches(entries, async (batch) => {
        const { Entries = [] } = await events.putEvents({ Entries: batch }, call);
        const failed = Entries.filter(({ ErrorCode }) => ErrorCode !== undefined);
        return {
          Failed: failed.map((one) => ({ ...one, SenderFault: !RETRYABLE_ENTRY.test(one.ErrorCode!) })),
        };
      });
    };
    return {
      ...queues,
      events,
      put,
      async create(name, options) {
        await queues.create(name, options);
        await events.createEventBus({ Name: name }, call).catch((error: unknown) => {
          if (!(error instanceof ResourceAlreadyExistsException)) throw error;
        });
        const EventPattern = JSON.stringify({ source: [SOURCE] });
        await events.putRule({ EventBusName: name, Name: name, EventPattern }, call);
        const Targets = [{ Id: 'queue', Arn: arnOf('sqs', name) }];
        await events.putTargets({ EventBusName: name, Rule: name, Targets }, call);
      },
      async remove(name) {
        await events.removeTargets({ EventBusName: name, Rule: name, Ids: ['queue'] }, call);
        await events.deleteRule({ EventBusName: name, Name: name }, call);
        await events.deleteEventBus({ Name: name }, call);
        await queues.remove(name);
      },
      send: (name, messages) =>
        put(
          name,
          messages.map(({ body, attributes = {} }) => JSON.stringify({ text: body.toString(), attributes })),
        ),
      async consume(name, options) {
        const consumer = await queues.consume(name, options);
        return {
          ...consumer,
          take: async (max, waitMs) =>
            (await consumer.take(max, waitMs)).map((delivery) => {
              const { text, attributes } = JSON.parse(delivery.body.toString()).detail;
              return { ...delivery, body: Buffer.from(text), attributes };
            }),
        };
      },
    };
  },
};
