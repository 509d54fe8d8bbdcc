import { handOver } from '../../targets/hand-over.ts';
import { destinationOf, type HandOver } from '../../event-model/target.ts';
import { refuseUnlessLenient } from '../../shared/lenience.ts';
import { BUCKET_EVENTS_CHANNEL, FIFO_SUFFIX } from '../../shared/names.ts';
import { configFor } from '../../shared/namespaces.ts';
import type { Destination } from './configuration.ts';
import { wants } from './filters.ts';
import { busEvent, eventMessage, testMessage, type Cause, type ObjectEvent } from './events.ts';
import { invalidArgument } from './xml.ts';
import { S3_POINTS } from './strict-points.ts';
import type { QueueContext } from '../../sqs/queues/queue-registry.ts';
import type { EventsContext } from '../../events/context.ts';
import type { AwsContext } from '../../shared/context.ts';
import type { DeliveryContext } from '../../deliveries/attempts.ts';

/** Lambda keeps the event of an asynchronous invocation this long. */
const EVENT_AGE_SECONDS_MAX = 6 * 60 * 60;
const UNUSABLE = 'Unable to validate the following destination configurations';

/** Throws S3's error for a destination that cannot get events. */
export function checkDestination(
  services: DeliveryContext,
  { arn, service }: Destination,
  bucket: string,
): void {
  const { kind, key } = destinationOf(services.config, arn);
  if (kind === 'other') throw invalidArgument('The ARN could not be parsed', 'Destination', arn);
  if (key.endsWith(FIFO_SUFFIX)) {
    const reason = `FIFO ${service.toUpperCase()} ${kind}s are not supported.`;
    throw invalidArgument(`${UNUSABLE}: ${reason}`, arn, reason);
  }
  const { queues, topics, functions } = services;
  const found = {
    sqs: () => queues.find(key),
    sns: () => topics.find(key),
    lambda: () => functions?.find(key),
  };
  if (found[service]() !== undefined) return;
  const lack =
    service === 'lambda' ? "is not in the list `functions` of Polymq's configuration" : 'does not exist';
  const reason = `The destination ${kind} ${lack}`;
  refuseUnlessLenient(services, invalidArgument(`${UNUSABLE}: ${reason}`, arn, reason), {
    point: S3_POINTS['s3-destination-missing'],
    resource: `bucket ${bucket}`,
    what: `the bucket '${bucket}' notifies the ${kind} '${key}', which ${lack}`,
  });
}

export function sendTestEvents(services: QueueContext, cause: Cause): Promise<void> {
  const destinations = new Map(cause.record.destinations.map((one) => [one.arn, one]));
  const handOvers = [...destinations.values()]
    .filter(({ service }) => service !== 'lambda')
    .map((destination) => toHandOver(services, cause, destination, testMessage(cause)));
  return handOver(servicesOf(services, cause), handOvers);
}

/** Resolves when the events are durable. */
export async function sendEvents(
  services: EventsContext,
  cause: Cause,
  events: readonly ObjectEvent[],
): Promise<void> {
  const own = servicesOf(services, cause);
  const handOvers = events.flatMap((event) =>
    cause.record.destinations
      .filter((destination) => wants(services, cause.bucket, destination, event))
      .map((destination) =>
        toHandOver(services, cause, destination, eventMessage(cause, event, destination.id)),
      ),
  );
  await handOver(own, handOvers);
  if (!cause.record.hasEventBridge) return;
  const eventBridge = await services.eventBridge();
  await eventBridge.putServiceEvents(
    own.config,
    events.map((event) => busEvent(cause, event)),
  );
}

function servicesOf(services: QueueContext, { record }: Cause): QueueContext {
  return { ...services, config: configFor(services.config, record) };
}

function toHandOver(
  { ids }: AwsContext,
  { bucket }: Cause,
  { arn, service }: Destination,
  payload: string,
): HandOver {
  return {
    queue: BUCKET_EVENTS_CHANNEL,
    id: ids.uuid(),
    payload,
    target: { Arn: arn, RetryPolicy: { MaximumEventAgeInSeconds: EVENT_AGE_SECONDS_MAX } },
    sender: `bucket ${bucket}`,
    deadLetterAttributes: {},
    parameters: service === 'sns' ? { Subject: 'Amazon S3 Notification' } : undefined,
  };
}
