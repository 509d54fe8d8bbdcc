import type { RegistryEntry } from '../../../../core/registry/types.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { ownerAfterRepeat, ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { FILTERED_LIST } from '../../shared/access/requirements.ts';
import { keyOf } from '../../shared/namespaces.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import { onDestination, TO_STORE_DESTINATION } from '../access.ts';
import { checked, DESCRIPTION, NAME, secondsOf } from '../constraints.ts';
import { ApiDestinationHttpMethodShape, ConnectionArnShape } from '../../models/gen/events.ts';
import { alreadyExists, invalid, limitExceeded, notFound } from '../../shared/events-errors.ts';
import { destinationResource, eventsArn, readEventsArn } from '../../event-model/events/names.ts';
import { changing, ownEntries, sees } from '../operation.ts';
import { destinationRunAs } from '../../event-model/events/owners.ts';
import {
  CONNECTION_KIND,
  DESTINATION_KIND,
  type ConnectionRecord,
  type DestinationRecord,
} from '../../event-model/events/records.ts';
import { checkEndpoint } from './auth-parameters.ts';
import { connectionArn } from './connections.ts';
import { checkEndpointStrictly } from '../strict-checks.ts';
import type { AwsContext } from '../../shared/context.ts';
import { endpointRefusal } from '../../shared/webhook-rules.ts';
import { isSameState } from '../../../kit/declared/states.ts';

const DESTINATIONS_MAX = 3_000;
export const DEFAULT_RATE_PER_SECOND = 300;
const RATE_PER_SECOND_MAX = 1_000_000;

type Destination = Pick<RegistryEntry<DestinationRecord>, 'key' | 'value' | 'version'>;

/** Undefined if the connection has been deleted, even if another one has its name now. */
export function connectionOf(
  { broker }: AwsContext,
  { connection, connectionId }: Pick<DestinationRecord, 'connection' | 'connectionId'>,
): ConnectionRecord | undefined {
  const record = broker.registry.get<ConnectionRecord>(CONNECTION_KIND, connection)?.value;
  return record?.id === connectionId ? record : undefined;
}

function namedDestination(call: Call, verb: string): Destination {
  const name = checked(call.input, (the) => the.text('Name', NAME));
  const key = keyOf(call.services.config, name);
  const destination = call.services.broker.registry.get<DestinationRecord>(DESTINATION_KIND, key);
  if (destination === undefined)
    throw notFound(`Failed to ${verb} the api-destination(s). An api-destination '${name}' does not exist.`);
  return destination;
}

function statusOf(services: AwsContext, { key, value }: Destination): object {
  return {
    ApiDestinationArn: `${eventsArn(services.config, 'api-destination', key)}/${value.id}`,
    ApiDestinationState: connectionOf(services, value)?.auth === undefined ? 'INACTIVE' : 'ACTIVE',
    CreationTime: secondsOf(value.createdAt),
    LastModifiedTime: secondsOf(value.modifiedAt),
  };
}

function summaryOf(services: AwsContext, destination: Destination): object {
  const { key, value } = destination;
  return {
    ...statusOf(services, destination),
    Name: nameOfKey(key),
    ConnectionArn: connectionArn(services.config, value.connection, value.connectionId),
    InvocationEndpoint: value.endpoint,
    HttpMethod: value.method,
    InvocationRateLimitPerSecond: value.ratePerSecond,
  };
}

/** Stores the destination that `input` describes in full. */
async function store(call: Call, before: Destination | undefined, input: Input): Promise<object> {
  const { services } = call;
  const { broker, config, clock, ids } = services;
  const { name, arn, ...given } = checked(input, (the) => ({
    name: the.text('Name', NAME),
    arn: the.text('ConnectionArn', ConnectionArnShape),
    method: the.text('HttpMethod', ApiDestinationHttpMethodShape),
    endpoint: the.text('InvocationEndpoint', { min: 1, max: 2048 }),
    ratePerSecond:
      the.integer('InvocationRateLimitPerSecond', { min: 1, max: RATE_PER_SECOND_MAX }) ??
      DEFAULT_RATE_PER_SECOND,
    description: the.optional('Description', DESCRIPTION),
  }));
  const key = keyOf(config, name);
  const { key: connection = '', rest: connectionId = '' } = readEventsArn(config, arn) ?? {};
  checkHost(call, checkEndpoint('InvocationEndpoint', given.endpoint));
  if (given.endpoint !== before?.value.endpoint)
    checkEndpointStrictly(call, destinationResource(key), given.endpoint);
  if (connectionOf(services, { connection, connectionId }) === undefined)
    throw notFound(`Connection '${nameOfKey(connection)}' does not exist.`);
  if (before === undefined && broker.registry.get(DESTINATION_KIND, key) !== undefined)
    throw alreadyExists(`An api-destination '${name}' already exists.`);
  if (before === undefined && broker.registry.count(DESTINATION_KIND) >= DESTINATIONS_MAX)
    throw limitExceeded(`There can be at most ${DESTINATIONS_MAX} API destinations.`);
  const { id, createdAt } = before?.value ?? { id: ids.uuid(), createdAt: clock.now() };
  const isRepeat = before?.value.endpoint === given.endpoint && before.value.connection === connection;
  const owner = isRepeat
    ? ownerAfterRepeat(services.clients, call.client, destinationRunAs(key, before.value))
    : ownerFor(call.client);
  const value = { ...given, owner, id, connection, connectionId, createdAt, modifiedAt: clock.now() };
  const version = before?.version ?? 0;
  if (
    before !== undefined &&
    call.isInProcess === true &&
    isSameState({ ...before.value, modifiedAt: value.modifiedAt }, value)
  )
    return statusOf(services, before);
  await broker.change([{ do: 'put', kind: DESTINATION_KIND, key, value, expected: version }]);
  return statusOf(services, { key, value, version });
}

/** Refuses an address that may never be called. Host names are checked at each request. */
function checkHost(call: Call, endpoint: string): void {
  const refusal = endpointRefusal(call, new URL(endpoint));
  if (refusal !== undefined) throw invalid(`Parameter InvocationEndpoint is not valid. Reason: ${refusal}.`);
}

export const createApiDestination = changing('CreateApiDestination', TO_STORE_DESTINATION, (call) =>
  store(call, undefined, call.input),
);

/** What the request leaves out stays as it is. */
export const updateApiDestination = changing('UpdateApiDestination', TO_STORE_DESTINATION, (call) => {
  const before = namedDestination(call, 'update');
  const old = { ...summaryOf(call.services, before), Description: before.value.description };
  return store(call, before, { ...old, ...call.input });
});

/** What the request leaves out returns to its default. EventBridge has no such operation. */
export const replaceApiDestination = changing('UpdateApiDestination', TO_STORE_DESTINATION, (call) =>
  store(call, namedDestination(call, 'update'), call.input),
);

export const deleteApiDestination = changing(
  'DeleteApiDestination',
  onDestination('manage'),
  async (call) => {
    const { key, version } = namedDestination(call, 'delete');
    await call.services.broker.change([{ do: 'remove', kind: DESTINATION_KIND, key, expected: version }]);
  },
);

const describeApiDestination: ServiceOperation = {
  name: 'DescribeApiDestination',
  access: onDestination('any'),
  run(call) {
    const destination = namedDestination(call, 'describe');
    return { ...summaryOf(call.services, destination), Description: destination.value.description };
  },
};

const listApiDestinations: ServiceOperation = {
  name: 'ListApiDestinations',
  access: FILTERED_LIST,
  run(call) {
    const arn = optionalText(call.input, 'ConnectionArn');
    const { items, nextToken } = ownEntries<DestinationRecord>(
      call,
      DESTINATION_KIND,
      ({ key, value }) =>
        sees(call, destinationResource(key)) && (arn === undefined || arn.endsWith(`/${value.connectionId}`)),
    );
    return {
      ApiDestinations: items.map((destination) => summaryOf(call.services, destination)),
      NextToken: nextToken,
    };
  },
};

export const DESTINATION_OPERATIONS = [
  createApiDestination,
  updateApiDestination,
  deleteApiDestination,
  describeApiDestination,
  listApiDestinations,
];
