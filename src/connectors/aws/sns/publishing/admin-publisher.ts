import type { ServedBy } from '../../../../core/ports/services.ts';
import { ADMIN_PUBLISH, type AdminBatch } from './services.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { requireNeeds } from '../../../kit/access/declarations.ts';
import type { PublishRequest, PublishResult } from '../../../kit/resources/resources.ts';
import { BATCH_ENTRIES_MAX } from '../../shared/calls/batch.ts';
import { brokerErrorOf, inProcessCall, servicesOfKey } from '../../shared/calls/in-process-call.ts';
import type { Input } from '../../shared/calls/input.ts';
import { ledgerChannel, topicArn } from '../../shared/names.ts';
import { TO_PUBLISH } from '../access.ts';
import { deliver } from './fan-out.ts';
import { readPublication, type Publication } from './publication.ts';
import { publishInput } from './publish-input.ts';
import type { Topic } from '../topics/topic-registry.ts';
import type { PublishContext } from './context.ts';

/** Publishes the admin API's messages to SNS topics, through the same checks and fan-out as Publish. */
export class AdminPublisher {
  readonly #services: PublishContext;
  /** The leader of its ledger decides a FIFO topic's order and detects its duplicates. */
  readonly #atLeader: ServedBy<typeof ADMIN_PUBLISH>;

  constructor(services: PublishContext) {
    this.#services = services;
    this.#atLeader = ADMIN_PUBLISH.serve(services.placement, async (batch) => {
      await services.placement.current();
      return this.#deliver(batch);
    });
  }

  stop(): void {
    this.#atLeader.stop();
  }

  async publish({ resource: { name }, client, senderId, messages }: PublishRequest): Promise<PublishResult> {
    const services = servicesOfKey(this.#services, name);
    const input = { TopicArn: topicArn(services.config, name) };
    requireNeeds(client, TO_PUBLISH.needs, inProcessCall(services, senderId, input));
    const topic = this.#topic(name);
    const call = inProcessCall(services, senderId, input);
    const inputs: Input[] = [];
    let invalid: BrokerError | undefined;
    try {
      for (const message of messages) {
        const parameters = publishInput(topic, message);
        // Validated before any batch is formed, so that the messages before an invalid one are all published.
        readPublication(call, topic, parameters);
        inputs.push(parameters);
      }
    } catch (caught) {
      invalid = brokerErrorOf(caught);
    }
    const ids: string[] = [];
    try {
      for (let from = 0; from < inputs.length; from += BATCH_ENTRIES_MAX) {
        const batch = { topic: name, senderId, inputs: inputs.slice(from, from + BATCH_ENTRIES_MAX) };
        ids.push(...(await this.#route(topic, batch)));
      }
    } catch (caught) {
      return { ids, error: brokerErrorOf(caught) };
    }
    return invalid === undefined ? { ids } : { ids, error: invalid };
  }

  #route({ fifo }: Topic, batch: AdminBatch): Promise<readonly string[]> {
    const target = { queue: ledgerChannel(batch.topic) };
    return fifo ? this.#atLeader.ask(target, batch) : this.#deliver(batch);
  }

  async #deliver({ topic: name, senderId, inputs }: AdminBatch): Promise<readonly string[]> {
    const topic = this.#topic(name);
    const call = inProcessCall(this.#services, senderId, {});
    const publications: Publication[] = inputs.map((input) => readPublication(call, topic, input));
    return (await deliver(call, topic, publications)).map(({ MessageId }) => MessageId);
  }

  #topic(name: string): Topic {
    const topic = this.#services.topics.find(name);
    if (topic === undefined) throw new BrokerError('not-found', `SNS topic '${name}' does not exist.`);
    return topic;
  }
}
