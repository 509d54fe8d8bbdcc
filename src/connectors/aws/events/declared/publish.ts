import { BrokerError } from '../../../../core/errors.ts';
import {
  publishEach,
  rejectGroups,
  type AdminMessage,
  type Destination,
  type PublishRequest,
  type PublishResult,
} from '../../../kit/resources/resources.ts';
import { eventOf } from '../bus-writer.ts';
import { servicesOfKey } from '../../shared/calls/in-process-call.ts';
import { archiveChannel } from '../../event-model/events/names.ts';
import type { IncomingEvent } from '../routing/router.ts';
import { channelOf } from '../../event-model/target-access.ts';
import { undeliverableReason } from '../../event-model/deliverable.ts';
import { destinationOf } from '../../event-model/target.ts';
import type { AwsContext } from '../../shared/context.ts';
import type { EventsContext } from '../context.ts';

function toIncomingEvent(
  services: AwsContext,
  { resource, client, senderId }: PublishRequest,
  message: AdminMessage,
): IncomingEvent {
  client.require('queue', 'write', resource.channel);
  if (message.moveId === undefined) {
    rejectGroups('Event buses', message);
    if (message.properties.metadata)
      throw new BrokerError(
        'invalid-argument',
        'Events have no metadata (--metadata). Put it into the body.',
      );
  }
  const event = eventOf(servicesOfKey(services, resource.id), message, message.fields);
  return { bus: resource.id, event, senderId };
}

/** Puts the admin API's messages on a bus. */
export async function publish(services: EventsContext, request: PublishRequest): Promise<PublishResult> {
  const { router } = await services.eventBridge();
  return publishEach(request.messages, async (message) => {
    const incoming = toIncomingEvent(services, request, message);
    await router.put([incoming]);
    return incoming.event.id;
  });
}

/** Says which targets would get a message, and why the other rules would not match it. */
export async function preview(
  services: EventsContext,
  request: PublishRequest,
  message: AdminMessage,
): Promise<readonly Destination[]> {
  const { router } = await services.eventBridge();
  return router
    .plan([toIncomingEvent(services, request, message)])
    .flatMap(({ incoming, ruleSet, rules, handOvers }): Destination[] => [
      ...handOvers.map(({ target, sender: via, failure }) => {
        const destination = destinationOf(services.config, target.Arn);
        const reason = undeliverableReason(services, target) ?? failure?.reason;
        return { channel: channelOf(destination), endpoint: target.Arn, via, reason };
      }),
      ...rules.flatMap(({ name, record }) =>
        record.archive === undefined ? [] : { channel: archiveChannel(record.archive), via: `rule ${name}` },
      ),
      ...(ruleSet?.read(incoming.event.text) ?? []).map(({ target, reason }) => ({
        channel: target,
        reason,
      })),
    ]);
}
