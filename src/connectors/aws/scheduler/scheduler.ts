import { CONTROLLER } from '../../../core/ports/peer-partitions.ts';
import { Supervisor } from '../../kit/delivery/supervisor.ts';
import type { RunningService } from '../shared/lazy-service.ts';
import { ruleSource, scheduleSource } from './firing/sources.ts';
import { SCHEDULER_OPERATIONS } from './operations/index.ts';
import { unescape } from 'node:querystring';
import { COMMON_ERRORS } from '../shared/errors.ts';
import { AwsError } from '../wire/error.ts';
import { parseJsonInput } from '../wire/json.ts';
import { pathOf } from '../wire/request.ts';
import type { EventsContext } from '../events/context.ts';
import { Engine, type FiringCounters } from './firing/engine.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { PartitionStore } from '../../../core/ports/partition-state.ts';
import { PlaceWatch } from '../../kit/delivery/place-watch.ts';
import { DELIVERY_QUEUE_KIND } from '../event-model/events/records.ts';
import type { AwsContext } from '../shared/context.ts';
import type { Source } from './firing/agenda.ts';

interface EnginePartition {
  readonly partition: number;
  /** Undefined for the controller partition, whose progress is in the registry, and for one that this node does not lead. */
  readonly store: PartitionStore | undefined;
}

/** By method and path. A star stands for a name or an ARN. */
const ROUTES: ReadonlyMap<string, keyof typeof SCHEDULER_OPERATIONS> = new Map([
  ['POST /schedules/*', 'CreateSchedule'],
  ['GET /schedules/*', 'GetSchedule'],
  ['PUT /schedules/*', 'UpdateSchedule'],
  ['DELETE /schedules/*', 'DeleteSchedule'],
  ['GET /schedules', 'ListSchedules'],
  ['POST /schedule-groups/*', 'CreateScheduleGroup'],
  ['GET /schedule-groups/*', 'GetScheduleGroup'],
  ['DELETE /schedule-groups/*', 'DeleteScheduleGroup'],
  ['GET /schedule-groups', 'ListScheduleGroups'],
  ['POST /tags/*', 'TagResource'],
  ['DELETE /tags/*', 'UntagResource'],
  ['GET /tags/*', 'ListTagsForResource'],
]);

/** The query parameters whose names differ from those of their members. */
const MEMBERS: ReadonlyMap<string, string> = new Map([
  ['groupName', 'GroupName'],
  ['ScheduleGroup', 'GroupName'],
  ['clientToken', 'ClientToken'],
]);

/** Reads a request of AWS's REST-JSON protocol. The input has the members of the path, the query and the body. */
const readRequest: NonNullable<RunningService['read']> = ({ method, url, body }) => {
  const path = pathOf(url);
  const [, collection = '', label = ''] = /^\/([^/]*)\/?(.*)$/.exec(path) ?? [];
  const routed = ROUTES.get(`${method} /${collection}${label === '' ? '' : '/*'}`);
  if (routed === undefined)
    throw new AwsError(
      COMMON_ERRORS.unknownOperation,
      `Scheduler has no operation ${method} ${path.slice(0, 100)}.`,
    );
  const given = parseJsonInput(body)?.input;
  if (given === undefined)
    throw new AwsError(COMMON_ERRORS.serialization, 'The request body is not a JSON structure.');
  const name = unescape(label);
  const query = new URLSearchParams(url.slice(path.length));
  const members = [...query].map(([key, value]) => [MEMBERS.get(key) ?? key, value] as const);
  const labels =
    collection === 'tags' ? { ResourceArn: name, TagKeys: query.getAll('TagKeys') } : { Name: name };
  const present = Object.entries(given).filter(([, value]) => value !== null);
  return {
    operation: SCHEDULER_OPERATIONS[routed],
    input: { ...Object.fromEntries([...present, ...members]), ...labels },
  };
};

/** EventBridge Scheduler on one node. Every node answers requests, and fires the schedules and scheduled rules whose queues it leads. */
export class Scheduler implements RunningService {
  readonly read = readRequest;
  /** For the admin API and the configuration file. */
  readonly operations = SCHEDULER_OPERATIONS;
  readonly workers: Supervisor<EnginePartition, Engine>;
  readonly #counters: FiringCounters = { fired: 0, late: 0, errors: 0 };

  constructor(services: EventsContext) {
    this.workers = superviseEngines(
      services,
      [scheduleSource(services), ruleSource(services)],
      this.#counters,
    );
  }

  async beforeReset(): Promise<void> {
    await this.workers.get(String(CONTROLLER))?.pause();
  }

  async clear(): Promise<void> {
    await this.workers.get(String(CONTROLLER))?.resumeFromNow();
  }

  counters(): Readonly<Record<string, number>> {
    const { fired, late, errors } = this.#counters;
    return { schedules_fired: fired, schedules_caught_up: late, schedule_errors: errors };
  }
}

/** Runs an engine for each partition that this node leads, by its number. An entry fires in the partition of its group's or bus's queue. */
function superviseEngines(
  services: AwsContext,
  sources: readonly Source[],
  counters: FiringCounters,
): Supervisor<EnginePartition, Engine> {
  const { placement } = services;
  const engines: Supervisor<EnginePartition, Engine> = new Supervisor<EnginePartition, Engine>(services, {
    kind: 'Scheduler partition',
    keys: () => [String(CONTROLLER)],
    find: (key) => ({ partition: Number(key), store: placement.progressStore({ partition: Number(key) }) }),
    watch: (changed) =>
      watchQueues(services, (partition, hasMoved) => {
        if (hasMoved) for (const engine of engines.all()) engine.rescan();
        changed(String(partition));
      }),
    placeOf: ({ partition }) => ({ partition }),
    isSame: (before, now) => before.store === now.store,
    start({ partition, store }) {
      if (partition !== CONTROLLER && store === undefined) return undefined;
      const includes = (queue: ChannelName): boolean =>
        placement.owns({ queue }) && placement.progressStore({ queue }) === store;
      const engine = new Engine(services, sources, { store, includes, counters });
      engine.start();
      return engine;
    },
  });
  return engines;
}

/** Reports the partition of each delivery queue, now and when it may have changed. A deleted queue may be created again in another one. */
function watchQueues(
  services: AwsContext,
  seen: (partition: number, hasMoved: boolean) => void,
): readonly (() => void)[] {
  const { broker, placement } = services;
  const partitions = new Map<string, number>();
  const places: PlaceWatch = new PlaceWatch(services, locate);
  function locate(key: string): void {
    const place = broker.registry.get(DELIVERY_QUEUE_KIND, key) && { queue: key as ChannelName };
    const before = partitions.get(key);
    places.set(key, place);
    partitions.delete(key);
    if (place === undefined) return;
    const partition = placement.partitionOf(place);
    partitions.set(key, partition);
    seen(partition, (before ?? partition) !== partition);
  }
  // The queue itself is created later in the same change as its entry.
  const locateSoon = (key: string): void => queueMicrotask(() => locate(key));
  for (const { key } of broker.registry.list(DELIVERY_QUEUE_KIND)) locateSoon(key);
  return [broker.registry.watch(DELIVERY_QUEUE_KIND, locateSoon), () => places.stop()];
}
