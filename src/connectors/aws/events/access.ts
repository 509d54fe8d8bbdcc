import type { ChannelName } from '../../../core/channel-name.ts';
import { need, nothing, type Right } from '../../kit/access/declarations.ts';
import { isOwner } from '../shared/access/ownership.ts';
import { givenText } from '../shared/access/requirements.ts';
import { keyOf } from '../shared/namespaces.ts';
import type { Call, OperationAccess } from '../shared/calls/operation.ts';
import { optionalText, type Input } from '../shared/calls/input.ts';
import { busKeyOf, namedBusKey } from './buses.ts';
import {
  busChannel,
  connectionResource,
  destinationResource,
  readEventsArn,
} from '../event-model/events/names.ts';
import { busNeed } from '../event-model/events/owners.ts';
import {
  ARCHIVE_KIND,
  DESTINATION_KIND,
  REPLAY_KIND,
  type ArchiveRecord,
  type DestinationRecord,
  type ReplayRecord,
  type RuleTarget,
} from '../event-model/events/records.ts';
import { namedRuleKey } from './rules.ts';
import { ruleKeyOfArn } from './tags.ts';
import { targetNeeds } from '../event-model/target-access.ts';
import { ruleNeeds } from '../event-model/events/rule-access.ts';

/** An operation that uses one resource. Any right to it is enough to describe it, and every other operation changes it. */
function onOne(right: Right, find: (call: Call) => ChannelName | undefined): OperationAccess {
  return {
    needs(call) {
      const channel = find(call);
      return [channel && need(right, 'queue', channel)];
    },
    audit: right === 'any' ? 'none' : 'effects',
  };
}

function keyIn({ services, input }: Call, parameter: string): string {
  return keyOf(services.config, givenText(input, parameter));
}

export function onBus(right: Right, parameter?: string): OperationAccess {
  return onOne(right, (call) => busChannel(namedBusKey(call, parameter)));
}

/** The operation checks its entries itself, so that a refusal leaves a trace for each event. */
export const TO_PUT_EVENTS = {
  needs: nothing('Each entry names its own bus.'),
  each: { bus: (key: string) => [busNeed('write', key)] },
  audit: 'none',
} satisfies OperationAccess;

export function toDescribeRule(parameter: 'Name' | 'Rule'): OperationAccess {
  return {
    needs: (call, client) => ruleNeeds(call.services, client, namedRuleKey(call, parameter), false),
    audit: 'none',
  };
}

export function toChangeRule(
  parameter: 'Name' | 'Rule',
  newTargets?: (input: Input) => readonly RuleTarget[],
): OperationAccess {
  return {
    needs: (call, client) => [
      ...ruleNeeds(call.services, client, namedRuleKey(call, parameter), true),
      ...targetNeeds(call.services.config, newTargets?.(call.input) ?? []),
    ],
    audit: 'effects',
  };
}

/** Tags have the rights of their bus or rule. */
export function onTags(right: 'any' | 'manage'): OperationAccess {
  return {
    needs(call, client) {
      const arn = givenText(call.input, 'ResourceARN');
      const bus = busKeyOf(call.services.config, arn);
      if (bus !== undefined) return [busNeed(right, bus)];
      const rule = ruleKeyOfArn(call, arn);
      return rule === undefined ? [] : ruleNeeds(call.services, client, rule, right === 'manage');
    },
    audit: right === 'any' ? 'none' : 'effects',
  };
}

export const TO_CREATE_ARCHIVE: OperationAccess = {
  needs(call) {
    const bus = namedBusKey(call, 'EventSourceArn');
    return [busNeed('read', bus), busNeed('manage', bus)];
  },
  audit: 'effects',
};

export const TO_LIST_ARCHIVES: OperationAccess = {
  needs: (call) => [
    optionalText(call.input, 'EventSourceArn') !== undefined &&
      busNeed('any', namedBusKey(call, 'EventSourceArn')),
  ],
  audit: 'none',
};

/** The rights to an archive are those to its bus. */
export function onArchive(right: Right): OperationAccess {
  return onOne(right, (call) => {
    const archive = call.services.broker.registry.get<ArchiveRecord>(
      ARCHIVE_KIND,
      keyIn(call, 'ArchiveName'),
    );
    return archive && busChannel(archive.value.bus);
  });
}

/** The operation refuses any destination but the archive's own bus. */
export const TO_START_REPLAY: OperationAccess = {
  needs({ services, input }, client) {
    const bus = busKeyOf(services.config, givenText(input['Destination'], 'Arn'));
    return bus === undefined ? [] : [busNeed('write', bus), client.isIsolated && busNeed('read', bus)];
  },
  audit: 'effects',
};

export function onReplay(right: 'any' | 'write'): OperationAccess {
  return {
    needs(call, client) {
      const replay = call.services.broker.registry.get<ReplayRecord>(
        REPLAY_KIND,
        keyIn(call, 'ReplayName'),
      )?.value;
      if (replay === undefined) return [];
      const changesForeign = right === 'write' && client.isIsolated && !isOwner(client, replay.owner);
      return [busNeed(right, replay.bus), changesForeign && busNeed('manage', replay.bus)];
    },
    audit: right === 'any' ? 'none' : 'effects',
  };
}

export function onConnection(right: Right): OperationAccess {
  return onOne(right, (call) => connectionResource(keyIn(call, 'Name')));
}

export function onDestination(right: Right): OperationAccess {
  return onOne(right, (call) => destinationResource(keyIn(call, 'Name')));
}

/** A destination decides where its connection's secrets are sent. */
export const TO_STORE_DESTINATION: OperationAccess = {
  needs(call) {
    const { broker, config } = call.services;
    const key = keyIn(call, 'Name');
    const connection =
      readEventsArn(config, givenText(call.input, 'ConnectionArn'))?.key ??
      broker.registry.get<DestinationRecord>(DESTINATION_KIND, key)?.value.connection;
    return [
      need('manage', 'queue', destinationResource(key)),
      connection !== undefined && need('write', 'queue', connectionResource(connection)),
    ];
  },
  audit: 'effects',
};
