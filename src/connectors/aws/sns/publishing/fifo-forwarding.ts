// Only the leader of a FIFO topic's ledger can number its messages. Routes and targets that run elsewhere send theirs to it.
import { BrokerError } from '../../../../core/errors.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { ledgerChannel } from '../../shared/names.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { brokerErrorOf, inProcessCall, servicesOfKey } from '../../shared/calls/in-process-call.ts';
import { FilterValues } from '../filters/filter-values.ts';
import type { Topic } from '../topics/topic-registry.ts';
import { deliver, type Published } from './fan-out.ts';
import type { Publication } from './publication.ts';
import type { PublishContext } from './context.ts';
import type { ServedBy } from '../../../../core/ports/services.ts';
import { FIFO_PUBLISH, type SentPublication } from './services.ts';

/** The context of background work that publishes to topics. */
export interface ForwardingContext extends PublishContext {
  readonly fifoPublishes: ServedBy<typeof FIFO_PUBLISH>;
}

/** `deliver` for the broker's own publishes, on any node. */
export async function deliverAtLeader(
  call: Call<ForwardingContext>,
  topic: Topic,
  publications: readonly Publication[],
): Promise<readonly Published[]> {
  const { placement, fifoPublishes } = call.services;
  const ledger = { queue: ledgerChannel(topic.name) };
  if (!topic.fifo || placement.isHere(ledger)) return deliver(call, topic, publications);
  return fifoPublishes
    .ask(ledger, [topic.name, call.senderId, publications.map(toSent)])
    .catch((caught: unknown) => {
      const { kind, message } = BrokerError.from(caught);
      throw kind === 'invalid-argument' ? invalidSnsParameter(message) : caught;
    });
}

export function serveFifoPublishes(services: PublishContext): ForwardingContext['fifoPublishes'] {
  return FIFO_PUBLISH.serve(services.placement, async ([name, senderId, sent]) => {
    const topic = services.topics.find(name);
    if (topic === undefined) throw new BrokerError('not-found', `SNS topic '${name}' does not exist.`);
    const call = inProcessCall(servicesOfKey(services, name), senderId, {});
    try {
      return await deliver(call, topic, sent.map(fromSent));
    } catch (caught) {
      throw brokerErrorOf(caught);
    }
  });
}

function toSent({ values: _values, ...publication }: Publication): SentPublication {
  const attributes = publication.attributes.map(({ name, dataType, value }) => ({
    name,
    dataType,
    value: typeof value === 'string' ? value : { base64: Buffer.from(value).toString('base64') },
  }));
  return { ...publication, attributes };
}

function fromSent(sent: SentPublication): Publication {
  const attributes = sent.attributes.map(({ value, ...rest }) => ({
    ...rest,
    value: typeof value === 'string' ? value : Buffer.from(value.base64, 'base64'),
  }));
  return { ...sent, attributes, values: new FilterValues(attributes) };
}
