import { COMMON_ERRORS } from '../shared/errors.ts';
import type { ServiceOperation } from '../shared/calls/operation.ts';
import type { RunningService } from '../shared/lazy-service.ts';
import { AwsError } from '../wire/error.ts';
import { parseJsonInput } from '../wire/json.ts';
import { ARCHIVE_OPERATIONS } from './archives/archives.ts';
import { REPLAY_OPERATIONS } from './archives/replays.ts';
import { DESTINATION_OPERATIONS } from './destinations/api-destinations.ts';
import { CONNECTION_OPERATIONS } from './destinations/connections.ts';
import { TARGET_PREFIX } from '../event-model/events/names.ts';
import { EVENTS_OPERATIONS } from './operations/index.ts';
import type { EventsContext } from './context.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';
import { EventBridge } from './event-bridge.ts';

/** By the header X-Amz-Target. */
export const EVENTBRIDGE_OPERATIONS: ReadonlyMap<string, ServiceOperation<EventsContext>> = new Map(
  [
    ...EVENTS_OPERATIONS.values(),
    ...ARCHIVE_OPERATIONS,
    ...REPLAY_OPERATIONS,
    ...CONNECTION_OPERATIONS,
    ...DESTINATION_OPERATIONS,
  ].map((operation) => [TARGET_PREFIX + operation.name, operation]),
);

const read: NonNullable<RunningService<EventsContext>['read']> = (request) => {
  const target = request.header('x-amz-target') ?? '';
  const operation = EVENTBRIDGE_OPERATIONS.get(target);
  if (operation === undefined) {
    const name = target.slice(TARGET_PREFIX.length, 100);
    throw new AwsError(
      COMMON_ERRORS.unknownOperation,
      `Polymq's EventBridge does not have the operation ${name}.`,
    );
  }
  const { input } = parseJsonInput(request.body) ?? {};
  if (input === undefined)
    throw new AwsError(COMMON_ERRORS.serialization, 'The request body is not a JSON structure.');
  return { operation, input };
};

/** EventBridge together with its API. The operations use `EventBridge`, so it cannot import them. */
export function createEventBridge(services: QueueContext): EventBridge & RunningService<EventsContext> {
  return Object.assign(new EventBridge(services), { read });
}
