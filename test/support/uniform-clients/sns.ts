import { SNS } from '@aws-sdk/client-sns';
import { arnOf, inBatches, openAws } from './aws.ts';
import type { Protocol } from './client.ts';
import { defined, mapValues } from './parts.ts';
import { asFifo, encodeFields, isFifo, openSqs, sqs, type SqsClient } from './sqs.ts';

/** Publishes to a topic, and receives from a queue of the same name that is subscribed with raw delivery. */
export const sns: Protocol<SqsClient & { readonly sns: SNS }> = {
  ...sqs,
  name: 'sns',
  async connect(endpoint, signal) {
    const session = openAws(endpoint, signal);
    const { config, call } = session;
    const queues = openSqs(session);
    const client = new SNS(config);
    return {
      ...queues,
      sns: client,
      async create(name, options = {}) {
        await queues.create(name, options);
        const topic = {
          Name: options.topic ?? name,
          Attributes: isFifo(name) ? { FifoTopic: 'true' } : undefined,
        };
        const { TopicArn } = await client.createTopic(topic, call);
        const Attributes = defined({
          RawMessageDelivery: 'true',
          FilterPolicy: options.filter && JSON.stringify(mapValues(options.filter, (value) => [value])),
        });
        await client.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', name), Attributes }, call);
      },
      async remove(name) {
        await client.deleteTopic({ TopicArn: arnOf('sns', name) }, call);
        await queues.remove(name);
      },
      async send(name, messages) {
        const TopicArn = arnOf('sns', name);
        const entries = messages.map((one) => ({ Message: one.body.toString(), ...encodeFields(name, one) }));
        if (entries.length === 1) await client.publish({ TopicArn, ...entries[0]! }, call);
        else
          await inBatches(entries, (batch) =>
            client.publishBatch({ TopicArn, PublishBatchRequestEntries: batch }, call),
          );
      },
    };
  },
};

export const snsFifo = asFifo(sns);
