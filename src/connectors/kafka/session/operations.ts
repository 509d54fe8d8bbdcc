/** The "authorized operations" of a response, which have one bit for each operation of Kafka's ACLs. */
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Right } from '../../kit/access/declarations.ts';
import type { NamedResource } from '../../kit/access/stored-access.ts';
import { CLUSTER, operationCode } from '../access/acl.ts';
import type { Operation } from '../access/config.ts';
import { channelOf } from '../topics/names.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { OpenCall } from './handler.ts';
import { CLUSTER_CHANNEL, groupChannelOf } from './rights.ts';
import type { Failure } from './failures.ts';

/** The right that each operation needs if no ACL decides. */
type Rights = Partial<Record<Operation, Right | 'none'>>;

const MANAGE: Rights = { Create: 'manage', Alter: 'manage', AlterConfigs: 'manage' };
const OF_TOPIC: Rights = {
  ...MANAGE,
  Delete: 'manage',
  Read: 'read',
  Write: 'write',
  Describe: 'any',
  DescribeConfigs: 'any',
};
const OF_GROUP: Rights = {
  Read: 'read',
  Delete: 'read',
  Describe: 'any',
  DescribeConfigs: 'any',
  AlterConfigs: 'manage',
};
const OF_CLUSTER: Rights = {
  ...MANAGE,
  ClusterAction: 'manage',
  Describe: 'none',
  DescribeConfigs: 'none',
  IdempotentWrite: 'none',
};

export const CLUSTER_DENIED = {
  errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  errorMessage: `This request needs the right to manage ${CLUSTER_CHANNEL}, or an ACL for the cluster.`,
};

function operationsOf(
  { connection }: OpenCall,
  resource: NamedResource,
  channel: ChannelName,
  rights: Rights,
): number {
  let bits = 0;
  for (const [operation, access] of Object.entries(rights)) {
    const isAllowed = connection.login.access.may(operation as Operation, resource, (client) =>
      access === 'any'
        ? client.sees('log', channel)
        : access === 'none' || client.may({ kind: 'log', access, channel }),
    );
    if (isAllowed) bits |= 1 << operationCode(operation);
  }
  return bits;
}

export function topicOperationsOf(call: OpenCall, name: string): number {
  return operationsOf(call, { type: 'topic', name }, channelOf(name), OF_TOPIC);
}

export function groupOperationsOf(call: OpenCall, name: string): number {
  return operationsOf(call, { type: 'group', name }, groupChannelOf(name), OF_GROUP);
}

export function clusterOperationsOf(call: OpenCall): number {
  const bits = operationsOf(call, CLUSTER, CLUSTER_CHANNEL, OF_CLUSTER);
  return bits & (1 << operationCode('Describe')) ? bits : 0;
}

/** For a request that needs no right unless ACLs say so. Returns its refusal, if it gets one. */
export function clusterRefusal({ connection }: OpenCall, operation: Operation): Failure | undefined {
  if (!connection.login.access.isRefusedOnCluster(operation)) return undefined;
  return { ...CLUSTER_DENIED, errorMessage: `The ACLs do not allow ${operation} on the cluster.` };
}

export function requireOnCluster(call: OpenCall, operation: Operation): void {
  const refusal = clusterRefusal(call, operation);
  if (refusal !== undefined) throw new KafkaError(refusal.errorCode, refusal.errorMessage);
}
