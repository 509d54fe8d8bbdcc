import { logRefusal } from '../../../../base/refusal-log.js';
import type { Change } from '../../../../core/registry/types.js';
import { readPage } from '../../../kit/listing.js';
import { SQS_FAULTS } from '../../errors.js';
import type { AwsServices } from '../../operation.js';
import { AwsFault } from '../../wire/fault.js';

/** Names whose queues are gone, under the name, for as long as they cannot be used again. */
export const DELETED_KIND = 'aws.deleted-queue';

/** Names that one deletion checks for expiry. The next deletion continues behind them. */
const SWEPT_NAMES_MAX = 16;

interface DeletedQueue {
  /** Unix ms. */
  readonly deletedAt: number;
}

/** What goes with a queue's deletion so that its name rests; names that have rested long enough are forgotten. */
export function restName({ broker, config, clock, queues }: AwsServices, name: string): readonly Change[] {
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

/** Throws QueueDeletedRecently while the name of a deleted queue rests. */
export function requireRested({ broker, config, clock, log }: AwsServices, name: string): void {
  const seconds = config.recreateWaitSeconds;
  if (seconds === 0) return;
  const deletedAt = broker.registry.get<DeletedQueue>(DELETED_KIND, name)?.value.deletedAt;
  if (deletedAt === undefined || deletedAt + seconds * 1000 <= clock.now()) return;
  logRefusal(
    { log, clock },
    'CONNECTORS_AWS_RECREATE_WAIT_SECONDS',
    `queue '${name}' was deleted less than ${seconds} seconds ago`,
  );
  throw new AwsFault(
    SQS_FAULTS.queueDeletedRecently,
    `You must wait ${seconds} seconds after deleting a queue before you can create another with the same name.`,
  );
}
