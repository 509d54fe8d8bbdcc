import type { Change, RegistryEntry } from '../../../../core/registry/types.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { ownerFor, pauseReason } from '../../../kit/delivery/run-as-user.ts';
import { FILTERED_LIST } from '../../shared/access/requirements.ts';
import type { AwsConfig } from '../../config/config.ts';
import { keyOf } from '../../shared/namespaces.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { optionalStructure, optionalText, textsOf } from '../../shared/calls/input.ts';
import { AwsError } from '../../wire/error.ts';
import { onReplay, TO_START_REPLAY } from '../access.ts';
import { busKeyOf, busWithKey } from '../buses.ts';
import { ARN, checked, DESCRIPTION, NAME, optionalTime, secondsOf } from '../constraints.ts';
import {
  alreadyExists,
  EVENTS_ERRORS,
  invalid,
  limitExceeded,
  notFound,
} from '../../shared/events-errors.ts';
import {
  busArn,
  busChannel,
  eventsArn,
  partsOfRuleKey,
  readEventsArn,
} from '../../event-model/events/names.ts';
import { changing, ownEntries, sees } from '../operation.ts';
import { replayRunAs } from '../../event-model/events/owners.ts';
import {
  ARCHIVE_KIND,
  REPLAY_KIND,
  type ArchiveRecord,
  type ReplayRecord,
  isActive,
} from '../../event-model/events/records.ts';
import { ruleWithKey } from '../rules.ts';
import { ruleKeyOfArn } from '../tags.ts';
import type { AwsContext } from '../../shared/context.ts';
import type { EventsContext } from '../context.ts';

const ACTIVE_REPLAYS_MAX = 10;
/** No operation deletes a replay, so the oldest that has ended makes room beyond this number. */
const KEPT_REPLAYS_MAX = 1_000;
const RULES_MAX = 100;

type Replay = RegistryEntry<ReplayRecord>;

function namedKey({ input, services }: Call): string {
  return keyOf(
    services.config,
    checked(input, (the) => the.text('ReplayName', NAME)),
  );
}

function namedReplay(call: Call): Replay {
  const key = namedKey(call);
  const replay = call.services.broker.registry.get<ReplayRecord>(REPLAY_KIND, key);
  if (replay === undefined) throw notFound(`Replay ${nameOfKey(key)} does not exist.`);
  return replay;
}

function archiveKeyOf(config: AwsConfig, arn: string): string | undefined {
  const { type, key } = readEventsArn(config, arn) ?? {};
  return type === 'archive' ? key : undefined;
}

function summaryOf({ config, clients }: AwsContext, { key, value }: Replay): object {
  return {
    ReplayName: nameOfKey(key),
    EventSourceArn: eventsArn(config, 'archive', value.archive),
    State: value.state,
    StateReason: isActive(value) ? pauseReason(clients, replayRunAs(value)) : value.stateReason,
    EventStartTime: secondsOf(value.from),
    EventEndTime: secondsOf(value.to),
    EventLastReplayedTime: secondsOf(value.lastEventTime),
    ReplayStartTime: secondsOf(value.startedAt),
    ReplayEndTime: secondsOf(value.endedAt),
  };
}

function readReplay(call: Call): ReplayRecord {
  const { input, services } = call;
  const destination = optionalStructure(input, 'Destination') ?? {};
  const [from, to] = [optionalTime(input, 'EventStartTime'), optionalTime(input, 'EventEndTime')];
  const ruleArns = textsOf(destination, 'FilterArns');
  const given = checked(input, (the) => {
    the.size('Destination.filterArns', ruleArns, { max: RULES_MAX });
    return {
      source: the.text('EventSourceArn', ARN),
      bus: the.within(destination, 'destination').text('Arn', ARN),
      description: the.optional('Description', DESCRIPTION),
    };
  });
  if (from === undefined || to === undefined || from >= to)
    throw invalid('Parameter EventEndTime is not valid. Reason: EventStartTime must be before EventEndTime.');
  const archive = archiveKeyOf(services.config, given.source) ?? given.source;
  const { bus } = services.broker.registry.get<ArchiveRecord>(ARCHIVE_KIND, archive)?.value ?? {};
  if (bus === undefined)
    throw invalid(
      `Parameter EventSourceArn is not valid. Reason: Archive ${nameOfKey(archive)} does not exist.`,
    );
  const wanted = busKeyOf(services.config, given.bus);
  if (wanted !== undefined) busWithKey(call, wanted);
  if (wanted !== bus)
    throw invalid('Parameter Destination.Arn is not valid. Reason: Cross event bus replay is not permitted.');
  const rules = ruleArns.map((arn) => {
    const key = ruleKeyOfArn(call, arn);
    if (key === undefined || partsOfRuleKey(key).bus !== bus)
      throw invalid(
        'Parameter Destination.FilterArns is not valid. Reason: It must list rules of the destination.',
      );
    return ruleWithKey(call, key).key;
  });
  const filter = rules.length > 0 && { rules, ruleArns };
  return {
    archive,
    bus,
    description: given.description,
    ...filter,
    from,
    to,
    owner: ownerFor(call.client),
    state: 'STARTING',
    startedAt: services.clock.now(),
  };
}

/** Throws if too many replays are active. Returns the removal of the oldest, if too many are kept. */
function roomForReplay({ broker }: AwsContext): readonly Change[] {
  const all = broker.registry.list<ReplayRecord>(REPLAY_KIND);
  const ended = all
    .filter(({ value }) => !isActive(value))
    .sort((a, b) => a.value.startedAt - b.value.startedAt);
  if (all.length - ended.length >= ACTIVE_REPLAYS_MAX)
    throw limitExceeded('The requested resource exceeds the maximum number allowed.');
  return ended
    .slice(0, Math.max(all.length + 1 - KEPT_REPLAYS_MAX, 0))
    .map(({ kind, key }) => ({ do: 'remove', kind, key }));
}

const startReplay = changing('StartReplay', TO_START_REPLAY, async (call) => {
  const { broker, config } = call.services;
  const key = namedKey(call);
  const value = readReplay(call);
  if (broker.registry.get(REPLAY_KIND, key) !== undefined)
    throw alreadyExists(`Replay ${nameOfKey(key)} already exists.`);
  await broker.change([
    ...roomForReplay(call.services),
    { do: 'put', kind: REPLAY_KIND, key, value, expected: 0 },
  ]);
  return {
    ReplayArn: eventsArn(config, 'replay', key),
    State: value.state,
    ReplayStartTime: secondsOf(value.startedAt),
  };
});

const cancelReplay = changing<EventsContext>('CancelReplay', onReplay('write'), async (call) => {
  const { broker, config, clock } = call.services;
  const { key, value, version } = await fetchProgress(call, namedReplay(call));
  if (!isActive(value))
    throw new AwsError(
      EVENTS_ERRORS.illegalStatus,
      `Replay ${nameOfKey(key)} is not in a valid state for this operation.`,
    );
  const cancelled: ReplayRecord = { ...value, state: 'CANCELLED', endedAt: clock.now() };
  await broker.change([{ do: 'put', kind: REPLAY_KIND, key, value: cancelled, expected: version }]);
  return { ReplayArn: eventsArn(config, 'replay', key), State: 'CANCELLING' };
});

const describeReplay: ServiceOperation<EventsContext> = {
  name: 'DescribeReplay',
  access: onReplay('any'),
  async run(call) {
    const { config } = call.services;
    const replay = await fetchProgress(call, namedReplay(call));
    const { description, bus, ruleArns } = replay.value;
    return {
      ...summaryOf(call.services, replay),
      ReplayArn: eventsArn(config, 'replay', replay.key),
      Description: description,
      Destination: { Arn: busArn(config, bus), FilterArns: ruleArns },
    };
  },
};

const listReplays: ServiceOperation<EventsContext> = {
  name: 'ListReplays',
  access: FILTERED_LIST,
  async run(call) {
    const { config } = call.services;
    const [source, state] = [optionalText(call.input, 'EventSourceArn'), optionalText(call.input, 'State')];
    const { items, nextToken } = ownEntries<ReplayRecord>(
      call,
      REPLAY_KIND,
      ({ value }) =>
        sees(call, busChannel(value.bus)) &&
        (source === undefined || archiveKeyOf(config, source) === value.archive) &&
        (state === undefined || state === value.state),
    );
    const replays = await Promise.all(items.map((replay) => fetchProgress(call, replay)));
    return { Replays: replays.map((replay) => summaryOf(call.services, replay)), NextToken: nextToken };
  },
};

export const REPLAY_OPERATIONS = [startReplay, cancelReplay, describeReplay, listReplays];

async function fetchProgress({ services }: Call<EventsContext>, replay: Replay): Promise<Replay> {
  return (await services.eventBridge()).replays.fetchProgress(replay);
}
