import { BrokerError } from '../../../core/errors.ts';
import type { Change, RegistryView } from '../../../core/registry/types.ts';
import { type Need, requireNeeds } from '../../kit/access/declarations.ts';
import {
  archiveChannel,
  busChannel,
  connectionResource,
  destinationResource,
  partsOfRuleKey,
} from './events/names.ts';
import {
  ARCHIVE_KIND,
  BUS_KIND,
  CONNECTION_KIND,
  DELIVERY_QUEUE_KIND,
  DESTINATION_KIND,
  REPLAY_KIND,
  RULE_KIND,
  type ArchiveRecord,
  type ReplayRecord,
} from './events/records.ts';
import { groupChannel, partsOfScheduleKey } from './scheduler/names.ts';
import { GROUP_KIND, SCHEDULE_KIND } from './scheduler/records.ts';
import type { Actor } from '../../kit/resources/resources.ts';
import type { Input } from '../shared/calls/input.ts';
import type { Call, ServiceOperation } from '../shared/calls/operation.ts';
import { isOwnChange } from '../../../core/access/own-authority.ts';
import { withMethods } from '../../kit/access/with-methods.ts';
import type { AwsContext } from '../shared/context.ts';
import { inProcessCall, runAuthorized } from '../shared/calls/in-process-call.ts';

/**
 * Builds the call of an EventBridge or Scheduler operation. Its broker accepts changes only to the resources that the operation's access
 * declaration names. The rights are checked again at each change, because an operation is retried after a concurrent change.
 */
export function callAsDeclared<C extends AwsContext, T extends Call<C>>(
  own: C,
  { name, access }: ServiceOperation<C>,
  callWith: (services: C) => T,
): T {
  const asked = callWith(own);
  const { client } = asked;
  if (!client.isChecked) return asked;
  const broker = withMethods(client.broker, {
    // Access to an archive's log has been checked on its bus.
    logStats: (channel) => own.broker.logStats(channel),
    async change(changes) {
      const wanted = changes.filter((one) => !isOwnChange(one));
      requireDeclared(own.broker.registry, requireNeeds(client, access.needs, asked), wanted);
      const versions = await own.broker.change(changes);
      for (const one of wanted) if ('key' in one) client.noteChange(name, one.key);
      return versions;
    },
  });
  return callWith({ ...own, broker });
}

/** Runs an operation of EventBridge or Scheduler in this process, with the permission checks that the endpoint makes. */
export function runServiceOperation<C extends AwsContext>(
  own: C,
  { client, senderId }: Actor,
  operation: ServiceOperation<C>,
  input: Input,
): Promise<unknown> {
  const call = callAsDeclared(own, operation, (services) => ({
    ...inProcessCall(services, senderId, input),
    client,
  }));
  return runAuthorized(operation, call);
}

type EntryChange = Extract<Change, { key: string }>;

/** Throws if an operation of EventBridge or Scheduler changes a resource to which it has declared no right. */
function requireDeclared(registry: RegistryView, needs: readonly Need[], changes: readonly Change[]): void {
  const declared = new Set<string | undefined>(
    needs.flatMap(({ right, channel }) => (right === 'any' ? [] : channel)),
  );
  // An archive's log changes together with its entry, which is checked.
  for (const one of changes)
    if ('key' in one && one.kind === ARCHIVE_KIND) declared.add(archiveChannel(one.key));
  for (const one of changes) {
    // The oldest finished replay of any bus makes room for a new one.
    if (one.do === 'remove' && one.kind === REPLAY_KIND) continue;
    const resource = 'key' in one ? resourceOf(registry, one) : 'alias' in one ? undefined : one.channel;
    if (!declared.has(resource))
      throw new BrokerError(
        'internal',
        `An operation has declared no right for its ${one.do} on ${resource ?? 'an unknown resource'}`,
      );
  }
}

function resourceOf(registry: RegistryView, change: EntryChange): string | undefined {
  const { kind, key } = change;
  switch (kind) {
    case BUS_KIND:
      return busChannel(key);
    case RULE_KIND:
      return busChannel(partsOfRuleKey(key).bus);
    case ARCHIVE_KIND:
    case REPLAY_KIND: {
      const record = change.do === 'put' ? change.value : registry.get(kind, key)?.value;
      return busChannel((record as ArchiveRecord | ReplayRecord).bus);
    }
    case CONNECTION_KIND:
      return connectionResource(key);
    case DESTINATION_KIND:
      return destinationResource(key);
    case GROUP_KIND:
      return groupChannel(key);
    case SCHEDULE_KIND:
      return groupChannel(partsOfScheduleKey(key).group);
    case DELIVERY_QUEUE_KIND:
      return key;
    default:
      return undefined;
  }
}
