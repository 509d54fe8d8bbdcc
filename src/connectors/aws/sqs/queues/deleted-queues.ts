import { logRefusal } from '../../../../base/refusal-log.ts';
import type { Change } from '../../../../core/registry/types.ts';
import { readPage } from '../../../kit/resources/listing.ts';
import { SQS_ERRORS } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';
import { SQS_POINTS } from '../strict-points.ts';
import type { QueueContext } from './queue-registry.ts';
import type { AwsContext } from '../../shared/context.ts';

/** Registry kind for recently deleted queues, keyed by name, whose names cannot be reused yet. */
export const DELETED_KIND = 'aws.deleted-queue';

/** How many names one deletion checks for expiry. The next deletion continues after them. */
const SWEPT_NAMES_MAX = 16;

interface DeletedQueue {
  /** Unix ms. */
  readonly deletedAt: number;
}

/** Registry changes that block a deleted queue's name from reuse and remove expired blocks. */
export function blockName({ broker, config, clock, queues }: QueueContext, name: string): readonly Change[] {
  if (config.recreateWaitSeconds === 0) return [];
  const now = clock.now();
  const { items, lastKey } = readPage(
    { from: (key: string) => broker.registry.scan<DeletedQueue>(DELETED_KIND, key), keyOf: ({ key }) => key },
    queues.deletedNamesCursor,
    SWEPT_NAMES_MAX,
  );
  queues.deletedNamesCursor = lastKey ?? '';
  const old = items.filter(
    ({ key, value }) => key !== name && value.deletedAt + config.recreateWaitSeconds * 1000 <= now,
  );
  return [
    ...old.map(({ key }) => ({ do: 'remove', kind: DELETED_KIND, key }) as const),
    { do: 'put', kind: DELETED_KIND, key: name, value: { deletedAt: now } satisfies DeletedQueue },
  ];
}

/** Throws QueueDeletedRecently while a deleted queue's name is blocked from reuse. */
export function requireNameFree({ broker, config, clock, log, strict }: AwsContext, name: string): void {
  const seconds = config.recreateWaitSeconds;
  if (seconds === 0) return;
  const deletedAt = broker.registry.get<DeletedQueue>(DELETED_KIND, name)?.value.deletedAt;
  if (deletedAt === undefined || deletedAt + seconds * 1000 <= clock.now()) return;
  logRefusal(
    { log, clock },
    'CONNECTORS_AWS_RECREATE_WAIT_SECONDS',
    `queue '${name}' was deleted less than ${seconds} seconds ago`,
  );
  throw new AwsError(
    SQS_ERRORS.queueDeletedRecently,
    `You must wait ${seconds} seconds after deleting a queue before you can create another with the same name.${strict.label(SQS_POINTS['sqs-deleted-recently'])}`,
  );
}
