import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { WaitingRoute } from '../trace/route-waits.ts';
import type { LocalSource } from './local-source.ts';
import type { NameWatch } from './name-watch.ts';
import type { Readers } from './readers.ts';
import type { RouteRecord } from './records.ts';
import type { RouteCall } from '../services.ts';
import type { Route } from './route.ts';

export interface OwnRoute {
  readonly record: RouteRecord;
  readonly source: LocalSource;
  readonly route: Route;
}

/** The routes of this node. */
export interface OwnRoutes {
  get(id: string): OwnRoute | undefined;
  running(): readonly OwnRoute[];
  /** Includes those whose last batch has not ended. */
  held(): readonly OwnRoute[];
  readonly watch: NameWatch;
  readonly readers: Readers;
  /** Schedules this route for reconciliation. */
  review(id: string): void;
}

/** What a route needs from the other nodes. `localSharing` implements it without partitions, and `RouteSharing` otherwise. */
export interface Sharing {
  /** Waits briefly for the node that ran this route before. */
  claim(id: string): Promise<void>;
  /** Whether the route may start after its `claim`. If not, it is claimed again. */
  isClaimed(id: string): boolean;
  /** Waits briefly until no other node has a deleted route. */
  untilReleased(id: string): Promise<void>;
  /** Call it when a route has changed. */
  follow(id: string): void;
  flowOf(record: RouteRecord): Resource['flow'];
  waitingRoutes(): Promise<readonly WaitingRoute[]>;
  answer(question: RouteCall['request']): Promise<RouteCall['answer']>;
  stop(): void;
}

export function localSharing(own: OwnRoutes): Sharing {
  return {
    claim: async () => undefined,
    isClaimed: () => true,
    untilReleased: async () => undefined,
    follow: () => undefined,
    flowOf({ id, definition }) {
      const found = own.get(id);
      return (
        found && {
          channels: found.source.channels,
          isPaused: definition.paused === true,
          backlog: () => found.source.backlog(),
          problem: () => found.source.problem?.message ?? found.route.problem,
        }
      );
    },
    waitingRoutes: async () =>
      own
        .running()
        .flatMap(({ record, source: { channels, readsLog }, route: { problem } }) =>
          problem === undefined ? [] : [{ record, channels, readsLog, problem }],
        ),
    answer: async () => [],
    stop: () => undefined,
  };
}
