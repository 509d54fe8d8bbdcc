import { realTime } from '../../../../base/clock.js';
import { nextTurn } from '../../../../base/turn.js';
import { BrokerError } from '../../../../core/errors.js';
import type { LogEvent } from '../../../../core/log-types.js';
import type { RegistryEntry } from '../../../../core/registry/types.js';
import { nameOfKey } from '../../../kit/access/namespaces.js';
import { RECOVERY_MS } from '../../../kit/delivery/delivery-loop.js';
import { PausedMandates } from '../../../kit/delivery/mandate.js';
import { pause } from '../../../kit/delivery/pause.js';
import { findBus } from '../buses.js';
import { ARCHIVE_PREFIX, archiveChannel } from '../../event-model/events/names.js';
import { replayMandate } from '../../event-model/events/owners.js';
import { REPLAY_KIND, type ReplayRecord } from '../../event-model/events/records.js';
import { holdFields, readEvent, withId, type BusEvent } from '../routing/event.js';
import type { Router } from '../routing/router.js';
import { isPassing } from '../../targets/hand-over.js';
import { isActive } from './replays.js';
import { forgetProgress, saveProgress, serveProgress, withProgress } from './replay-progress.js';
import { watchWork, worksHere } from '../../../kit/delivery/work-placement.js';
import type { QueueContext } from '../../sqs/queues/queue-registry.js';

/** The progress is stored after each page, so a crash repeats at most this many events. */
const PAGE = { max: 100, maxBytes: 1024 * 1024 } as const;

type Replay = RegistryEntry<ReplayRecord>;

/** Runs the active replays, each on its archive's leader. A replay selects by event time, so it reads the whole archive. */
export class ReplayRuns {
  readonly #services: QueueContext;
  readonly #router: Router;
  readonly #running = new Map<string, Promise<void>>();
  readonly #paused: PausedMandates;
  readonly #stopping = new AbortController();
  #stops: readonly ((() => void) | undefined)[] = [];

  constructor(services: QueueContext, router: Router) {
    this.#services = services;
    this.#router = router;
    this.#paused = new PausedMandates(services);
  }

  start(): void {
    const { registry } = this.#services.broker;
    const beginAll = (): void => registry.list(REPLAY_KIND).forEach(({ key }) => this.#begin(key));
    const unwatch = registry.watch(REPLAY_KIND, (key) => {
      this.#paused.get(key)?.check();
      this.#begin(key);
    });
    this.#stops = [
      unwatch,
      serveProgress(this.#services),
      watchWork(this.#services, (channel) => channel.startsWith(ARCHIVE_PREFIX), beginAll),
    ];
    beginAll();
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops) stop?.();
    this.#stopping.abort();
    this.#paused.clear();
    await Promise.all(this.#running.values());
  }

  #active(key: string): Replay | undefined {
    const replay = this.#services.broker.registry.get<ReplayRecord>(REPLAY_KIND, key);
    if (replay === undefined || !isActive(replay.value) || this.#stopping.signal.aborted) return undefined;
    const isHere = worksHere(this.#services, { log: archiveChannel(replay.value.archive) });
    return isHere ? withProgress(this.#services, replay) : undefined;
  }

  #begin(key: string): void {
    if (this.#running.has(key) || this.#active(key) === undefined) return;
    const run = this.#run(key);
    this.#running.set(key, run);
    this.#services.clock.track?.(run);
  }

  async #run(key: string): Promise<void> {
    const { broker, clock, log } = this.#services;
    for (;;) {
      await nextTurn();
      const replay = this.#active(key);
      if (replay === undefined || this.#isPaused(key)) break;
      try {
        const value = { ...replay.value, ...(await this.#step(replay)) };
        // It may have been cancelled meanwhile.
        if (this.#active(key)?.version === replay.version) await saveProgress(this.#services, replay, value);
      } catch (error) {
        if (!isPassing(error) && this.#active(key)?.version !== replay.version) continue;
        log.warn('An EventBridge replay is interrupted; retrying', {
          replay: key,
          message: BrokerError.from(error).message,
        });
        await pause(realTime(clock), RECOVERY_MS, this.#stopping.signal);
      }
    }
    this.#running.delete(key);
    const last = broker.registry.get<ReplayRecord>(REPLAY_KIND, key);
    if (last !== undefined && !isActive(last.value)) await forgetProgress(this.#services, last);
  }

  #isPaused(key: string): boolean {
    return this.#paused.holds(key, {
      label: `EventBridge replay ${key}`,
      mandate: () => {
        const replay = this.#active(key);
        return replay && replayMandate(replay.value);
      },
      onChange: () => this.#begin(key),
    });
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
      if (isPassing(error)) throw error;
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
