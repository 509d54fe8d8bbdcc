import type { Worker } from '../../../kit/delivery/worker-kind.ts';
import type { PauseState } from '../../../kit/delivery/run-as-user.ts';
import { StepLoop } from '../../../kit/delivery/step-loop.ts';
import { Supervisor } from '../../../kit/delivery/supervisor.ts';
import type { ServedBy } from '../../../../core/ports/services.ts';
import { REPLAY_PROGRESS, type Replay } from '../services.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { LogEvent } from '../../../../core/log-types.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { findBus } from '../buses.ts';
import { archiveChannel } from '../../event-model/events/names.ts';
import { replayRunAs } from '../../event-model/events/owners.ts';
import { REPLAY_KIND, type ReplayRecord, isActive } from '../../event-model/events/records.ts';
import { holdFields, readEvent, withId, type BusEvent } from '../routing/event.ts';
import type { Router } from '../routing/router.ts';
import type { AwsContext } from '../../shared/context.ts';
import { isTransient } from '../../shared/errors.ts';

/** The progress is stored after each page, so a crash repeats at most this many events. */
const PAGE = { max: 100, maxBytes: 1024 * 1024 } as const;

/** Runs the active replays, each on its archive's leader. A replay selects by event time, so it reads the whole archive. */
export class ReplayRuns {
  readonly workers: Supervisor<Replay>;
  readonly #services: AwsContext;
  readonly #router: Router;
  readonly #progress: ServedBy<typeof REPLAY_PROGRESS>;

  constructor(services: AwsContext, router: Router) {
    const { broker, placement } = services;
    this.#services = services;
    this.#router = router;
    this.#progress = REPLAY_PROGRESS.serve(placement, (replay) => withProgress(services, replay));
    this.workers = new Supervisor<Replay>(services, {
      kind: 'EventBridge replay',
      keys: () => broker.registry.list(REPLAY_KIND).map(({ key }) => key),
      find: (key) => this.#findActive(key),
      watch: (changed) => [broker.registry.watch(REPLAY_KIND, changed)],
      placeOf: ({ value }) => ({ log: archiveChannel(value.archive) }),
      ownerOf: ({ value }) => replayRunAs(value),
      isExclusive: true,
      start: ({ key }, pause) => this.#start(key, pause),
    });
  }

  close(): void {
    this.#progress.stop();
  }

  /** The replay with its latest progress, on any node. While the archive has no leader, this node's records will do. */
  async fetchProgress(replay: Replay): Promise<Replay> {
    if (replay.value.state !== 'RUNNING') return replay;
    return this.#progress
      .ask({ log: archiveChannel(replay.value.archive) }, replay)
      .catch(() => withProgress(this.#services, replay));
  }

  #findActive(key: string): Replay | undefined {
    const replay = this.#services.broker.registry.get<ReplayRecord>(REPLAY_KIND, key);
    return replay !== undefined && isActive(replay.value) ? replay : undefined;
  }

  #start(key: string, pause: PauseState): Worker<Replay> {
    const { broker, clock, log } = this.#services;
    const loop = new StepLoop({
      clock,
      pause,
      holdsClockJumps: true,
      step: (stopping) => this.#advance(key, stopping),
      onFailure: (error) =>
        log.warn('An EventBridge replay is interrupted; retrying', {
          replay: key,
          message: BrokerError.from(error).message,
        }),
    });
    return {
      update: () => loop.update(),
      stop: async () => {
        await loop.stop();
        const last = broker.registry.get<ReplayRecord>(REPLAY_KIND, key);
        if (last !== undefined && !isActive(last.value)) await forgetProgress(this.#services, last);
      },
    };
  }

  /** Replays one page and stores the progress. Returns false if the replay is over. */
  async #advance(key: string, stopping: AbortSignal): Promise<boolean> {
    const stored = this.#findActive(key);
    if (stored === undefined) return false;
    const replay = withProgress(this.#services, stored);
    // It may be cancelled during the step.
    const isCurrent = (): boolean => !stopping.aborted && this.#findActive(key)?.version === replay.version;
    try {
      const value = { ...replay.value, ...(await this.#step(replay)) };
      if (isCurrent()) await saveProgress(this.#services, replay, value);
    } catch (error) {
      if (isTransient(error) || isCurrent()) throw error;
    }
    return true;
  }

  /** Replays one page, and returns what changes in the record. */
  async #step(replay: Replay): Promise<Partial<ReplayRecord>> {
    const { broker, clock } = this.#services;
    const { archive, bus, cursor } = replay.value;
    const channel = archiveChannel(archive);
    if (cursor === undefined) await broker.refresh([channel]);
    const stats = broker.logStats(channel);
    const failed = (stateReason: string): Partial<ReplayRecord> => ({
      state: 'FAILED',
      stateReason,
      endedAt: clock.now(),
    });
    if (stats === undefined || findBus(this.#services, bus) === undefined)
      return failed('The archive or its event bus has been deleted.');
    const { next, last } = cursor ?? { next: stats.firstSequence, last: stats.lastSequence };
    const page = (await broker.readLog({ channel, fromSequence: Math.max(next, 1), ...PAGE })).filter(
      ({ sequence }) => sequence <= last,
    );
    const events = page.flatMap((stored) => this.#replayed(replay, stored));
    const onlyRules = replay.value.rules && new Set(replay.value.rules);
    const senderId = `replay ${nameOfKey(replay.key)}`;
    try {
      await this.#router.store(
        events.flatMap((event) => this.#router.plan([{ bus, event, senderId, onlyRules }])),
      );
    } catch (error) {
      if (isTransient(error)) throw error;
      return failed(BrokerError.from(error).message);
    }
    const reached = page.at(-1)?.sequence ?? last;
    const lastEvent = events.at(-1);
    const progress = {
      lastEventTime: lastEvent ? timeOf(lastEvent) : replay.value.lastEventTime,
      cursor: { next: reached + 1, last },
    };
    return reached < last
      ? { ...progress, state: 'RUNNING' }
      : { ...progress, state: 'COMPLETED', endedAt: clock.now() };
  }

  /** The event with a new id and the replay's name, if its time is in the range. Event times have whole seconds. */
  #replayed({ key, value }: Replay, { message }: LogEvent): readonly BusEvent[] {
    const event = readEvent(Buffer.from(message.body).toString('utf8'));
    if (event === undefined || !(timeOf(event) > value.from - 1000 && timeOf(event) <= value.to)) return [];
    const { id, text, fields } = withId(event, this.#services.ids.uuid());
    const name = nameOfKey(key);
    const named = `${text.slice(0, -1)},"replay-name":"${name}"}`;
    return [{ id, text: named, fields: holdFields({ ...fields(), 'replay-name': name }, named) }];
  }
}

function timeOf({ fields }: BusEvent): number {
  const { time } = fields();
  return typeof time === 'string' ? Date.parse(time) : NaN;
}

/** In a cluster, the progress of a running replay is stored in its archive's partition. Only its changes of state go to the registry. */
const PROGRESS_KIND = 'aws.replay-progress';

type Progress = Pick<ReplayRecord, 'startedAt' | 'cursor' | 'lastEventTime'>;

/** On the archive's leader: the replay with its latest progress. */
function withProgress(services: AwsContext, replay: Replay): Replay {
  const { key, value } = replay;
  // An import puts the records of all partitions into the registry.
  const progress = [services.placement.progressStore({ log: archiveChannel(value.archive) }), services.broker]
    .map((one) => one?.registry.get<Progress>(PROGRESS_KIND, key)?.value)
    .find((one) => one?.startedAt === value.startedAt && (one.cursor?.next ?? 0) > (value.cursor?.next ?? 0));
  return { ...replay, value: { ...value, ...progress } };
}

async function saveProgress(services: AwsContext, before: Replay, value: ReplayRecord): Promise<void> {
  const { key, version: expected } = before;
  const { archive, state, startedAt, cursor, lastEventTime } = value;
  const store = services.placement.progressStore({ log: archiveChannel(archive) });
  await store?.change([{ do: 'put', kind: PROGRESS_KIND, key, value: { startedAt, cursor, lastEventTime } }]);
  if (store === undefined || state !== before.value.state)
    await services.broker.change([{ do: 'put', kind: REPLAY_KIND, key, value, expected }]);
}

/** Never rejects, because a record that stays is ignored. */
async function forgetProgress(services: AwsContext, { key, value }: Replay): Promise<void> {
  const store = services.placement.progressStore({ log: archiveChannel(value.archive) });
  await store?.change([{ do: 'remove', kind: PROGRESS_KIND, key }]).catch(() => undefined);
}
