// In a cluster, the progress of a running replay is stored in its archive's partition. Only its changes of state go to the registry.
import type { RegistryEntry } from '../../../../core/registry/types.js';
import { isWorkSpread, progressStore } from '../../../kit/delivery/work-placement.js';
import { archiveChannel } from '../../event-model/events/names.js';
import { REPLAY_KIND, type ReplayRecord } from '../../event-model/events/records.js';
import type { AwsContext } from '../../shared/context.js';

const PROGRESS_KIND = 'aws.replay-progress';
const SERVICE = 'aws-replay-progress';

type Replay = RegistryEntry<ReplayRecord>;
type Progress = Pick<ReplayRecord, 'startedAt' | 'cursor' | 'lastEventTime'>;

/** On the archive's leader: the replay as far as it has got. */
export function withProgress(services: AwsContext, replay: Replay): Replay {
  const { key, value } = replay;
  // An import puts the records of all partitions into the registry.
  const progress = [progressStore(services, { log: archiveChannel(value.archive) }), services.broker]
    .map((one) => one?.registry.get<Progress>(PROGRESS_KIND, key)?.value)
    .find((one) => one?.startedAt === value.startedAt && (one.cursor?.next ?? 0) > (value.cursor?.next ?? 0));
  return { ...replay, value: { ...value, ...progress } };
}

/** The same on any node. The stored record will do while the archive has no leader. */
export async function fetchProgress(services: AwsContext, replay: Replay): Promise<Replay> {
  const { placement } = services;
  if (placement === undefined || !isWorkSpread(services) || replay.value.state !== 'RUNNING') return replay;
  const answer = await placement
    .call(SERVICE, { log: archiveChannel(replay.value.archive) }, Buffer.from(JSON.stringify(replay)))
    .catch(() => 'here' as const);
  return answer === 'here' ? withProgress(services, replay) : decode(answer);
}

/** Returns the function that stops serving. */
export function serveProgress(services: AwsContext): (() => void) | undefined {
  return services.placement?.serve(SERVICE, {
    call: async (body) => Buffer.from(JSON.stringify(withProgress(services, decode(body)))),
  });
}

export async function saveProgress(services: AwsContext, before: Replay, value: ReplayRecord): Promise<void> {
  const { key, version: expected } = before;
  const { archive, state, startedAt, cursor, lastEventTime } = value;
  const store = progressStore(services, { log: archiveChannel(archive) });
  await store?.change([{ do: 'put', kind: PROGRESS_KIND, key, value: { startedAt, cursor, lastEventTime } }]);
  if (store === undefined || state !== before.value.state)
    await services.broker.change([{ do: 'put', kind: REPLAY_KIND, key, value, expected }]);
}

/** Never rejects, because a record that stays is ignored. */
export async function forgetProgress(services: AwsContext, { key, value }: Replay): Promise<void> {
  const store = progressStore(services, { log: archiveChannel(value.archive) });
  await store?.change([{ do: 'remove', kind: PROGRESS_KIND, key }]).catch(() => undefined);
}

function decode(bytes: Uint8Array): Replay {
  return JSON.parse(Buffer.from(bytes).toString()) as Replay;
}
