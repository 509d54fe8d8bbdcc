import type { RegistryEntry } from '../../../../core/registry/types.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { FILTERED_LIST } from '../../shared/access/requirements.ts';
import type { AwsConfig } from '../../config/config.ts';
import { keyOf, namespaceOf } from '../../shared/namespaces.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { optionalStructure, optionalText } from '../../shared/calls/input.ts';
import { onConnection } from '../access.ts';
import { checked, DESCRIPTION, NAME, secondsOf } from '../constraints.ts';
import { alreadyExists, limitExceeded, notFound } from '../../shared/events-errors.ts';
import { connectionResource, eventsArn } from '../../event-model/events/names.ts';
import { changing, ownEntries, sees } from '../operation.ts';
import { CONNECTION_KIND, type ConnectionRecord } from '../../event-model/events/records.ts';
import { AUTHORIZATION_TYPE, readAuth, shownAuth } from './auth-parameters.ts';
import { checkEndpointStrictly } from '../strict-checks.ts';
import { isSameState } from '../../../kit/declared/states.ts';

const CONNECTIONS_MAX = 3_000;

type Connection = Pick<RegistryEntry<ConnectionRecord>, 'key' | 'value' | 'version'>;

export function connectionArn(config: AwsConfig, key: string, id: string): string {
  return `${eventsArn(config, 'connection', key)}/${id}`;
}

function namedConnection(call: Call, verb: string): Connection {
  const name = checked(call.input, (the) => the.text('Name', NAME));
  const key = keyOf(call.services.config, name);
  const connection = call.services.broker.registry.get<ConnectionRecord>(CONNECTION_KIND, key);
  if (connection === undefined)
    throw notFound(`Failed to ${verb} the connection(s). Connection '${name}' does not exist.`);
  return connection;
}

function stateOf({ auth }: ConnectionRecord): string {
  return auth === undefined ? 'DEAUTHORIZED' : 'AUTHORIZED';
}

function statusOf(config: AwsConfig, { key, value }: Connection): object {
  return {
    ConnectionArn: connectionArn(config, key, value.id),
    ConnectionState: stateOf(value),
    CreationTime: secondsOf(value.createdAt),
    LastModifiedTime: secondsOf(value.modifiedAt),
    LastAuthorizedTime: secondsOf(value.authorizedAt),
  };
}

function summaryOf(config: AwsConfig, connection: Connection): object {
  return {
    ...statusOf(config, connection),
    Name: nameOfKey(connection.key),
    AuthorizationType: connection.value.authorizationType,
  };
}

async function store({ services }: Call, connection: Connection): Promise<object> {
  const { key, value, version } = connection;
  await services.broker.change([{ do: 'put', kind: CONNECTION_KIND, key, value, expected: version }]);
  return statusOf(services.config, connection);
}

/** Makes no request. An OAuth connection gets its token at the first delivery. */
export const createConnection = changing('CreateConnection', onConnection('manage'), async (call) => {
  const { broker, config, clock, ids } = call.services;
  const { name, ...given } = checked(call.input, (the) => ({
    name: the.text('Name', NAME),
    description: the.optional('Description', DESCRIPTION),
    authorizationType: the.text('AuthorizationType', AUTHORIZATION_TYPE),
  }));
  const key = keyOf(config, name);
  const auth = readAuth(given.authorizationType, optionalStructure(call.input, 'AuthParameters') ?? {});
  checkEndpointStrictly(call, connectionResource(key), auth.OAuthParameters?.AuthorizationEndpoint);
  if (broker.registry.get(CONNECTION_KIND, key) !== undefined)
    throw alreadyExists(`Connection ${name} already exists.`);
  if (broker.registry.count(CONNECTION_KIND) >= CONNECTIONS_MAX)
    throw limitExceeded(`There can be at most ${CONNECTIONS_MAX} connections.`);
  const now = clock.now();
  const value = {
    ...given,
    id: ids.uuid(),
    secretId: ids.uuid(),
    auth,
    createdAt: now,
    modifiedAt: now,
    authorizedAt: now,
  };
  return { ...(await store(call, { key, value, version: 0 })), LastAuthorizedTime: undefined };
});

export const updateConnection = changing('UpdateConnection', onConnection('manage'), (call) => {
  const connection = namedConnection(call, 'update');
  const { value: before } = connection;
  const { description, authorizationType } = checked(call.input, (the) => ({
    description: the.optional('Description', DESCRIPTION) ?? before.description,
    authorizationType: the.optional('AuthorizationType', AUTHORIZATION_TYPE) ?? before.authorizationType,
  }));
  const given = optionalStructure(call.input, 'AuthParameters');
  const now = call.services.clock.now();
  const authorized = (given !== undefined || authorizationType !== before.authorizationType) && {
    auth: readAuth(authorizationType, given ?? {}, before.auth),
    authorizedAt: now,
  };
  if (authorized)
    checkEndpointStrictly(
      call,
      connectionResource(connection.key),
      authorized.auth.OAuthParameters?.AuthorizationEndpoint,
    );
  return store(call, {
    ...connection,
    value: { ...before, description, authorizationType, ...authorized, modifiedAt: now },
  });
});

/** Gives a connection exactly this authorization, and no description. EventBridge has no such operation. */
export const replaceConnection = changing('UpdateConnection', onConnection('manage'), async (call) => {
  const connection = namedConnection(call, 'update');
  const authorizationType = checked(call.input, (the) => the.text('AuthorizationType', AUTHORIZATION_TYPE));
  const auth = readAuth(authorizationType, optionalStructure(call.input, 'AuthParameters') ?? {});
  const value = { ...connection.value, description: undefined, authorizationType, auth };
  if (isSameState(value, connection.value)) return;
  checkEndpointStrictly(
    call,
    connectionResource(connection.key),
    auth.OAuthParameters?.AuthorizationEndpoint,
  );
  const now = call.services.clock.now();
  await store(call, { ...connection, value: { ...value, authorizedAt: now, modifiedAt: now } });
});

const deauthorizeConnection = changing('DeauthorizeConnection', onConnection('manage'), (call) => {
  const connection = namedConnection(call, 'deauthorize');
  return store(call, {
    ...connection,
    value: { ...connection.value, auth: undefined, modifiedAt: call.services.clock.now() },
  });
});

export const deleteConnection = changing('DeleteConnection', onConnection('manage'), async (call) => {
  const connection = namedConnection(call, 'delete');
  await call.services.broker.change([
    { do: 'remove', kind: CONNECTION_KIND, key: connection.key, expected: connection.version },
  ]);
  return { ...statusOf(call.services.config, connection), ConnectionState: 'DELETING' };
});

const describeConnection: ServiceOperation = {
  name: 'DescribeConnection',
  access: onConnection('any'),
  run(call) {
    const { config } = call.services;
    const connection = namedConnection(call, 'describe');
    const { key, value } = connection;
    const { region, accountId } = namespaceOf(config, key);
    return {
      ...summaryOf(config, connection),
      Description: value.description,
      AuthParameters: value.auth && shownAuth(value.auth),
      // Polymq has no Secrets Manager, but templates refer to this ARN.
      SecretArn: `arn:aws:secretsmanager:${region}:${accountId}:secret:events!connection/${nameOfKey(key)}/${value.secretId}-polymq`,
    };
  },
};

const listConnections: ServiceOperation = {
  name: 'ListConnections',
  access: FILTERED_LIST,
  run(call) {
    const state = optionalText(call.input, 'ConnectionState');
    const { items, nextToken } = ownEntries<ConnectionRecord>(
      call,
      CONNECTION_KIND,
      ({ key, value }) =>
        sees(call, connectionResource(key)) && (state === undefined || state === stateOf(value)),
    );
    return {
      Connections: items.map((connection) => summaryOf(call.services.config, connection)),
      NextToken: nextToken,
    };
  },
};

export const CONNECTION_OPERATIONS = [
  createConnection,
  updateConnection,
  deauthorizeConnection,
  deleteConnection,
  describeConnection,
  listConnections,
];
