import type { Call } from '../../session/handler.ts';
import { isRefused } from '../../session/rights.ts';
import { ErrorCode, KafkaError, quoted } from '../../wire/errors.ts';
import { invalidRequest } from './outcomes.ts';

/** The types of resource that have settings. */
export const TOPIC = 2;
export const BROKER = 4;
export const GROUP = 32;

export interface ConfigResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export const BY_RESOURCE = {
  keyOf: ({ resourceType, resourceName }: ConfigResource): string => `${resourceType} ${resourceName}`,
  fieldsOf: ({ resourceType, resourceName }: ConfigResource): ConfigResource => ({
    resourceType,
    resourceName,
  }),
};

export function unsupportedType(resourceType: number): KafkaError {
  return invalidRequest(
    `Resource type ${resourceType} is not supported. Only topics, groups and brokers have settings.`,
  );
}

/** Throws unless the client has its request's right to the settings of this group. */
export function requireGroupResource(call: Call, groupId: string): void {
  if (isRefused(call, 'group', groupId))
    throw new KafkaError(
      ErrorCode.GROUP_AUTHORIZATION_FAILED,
      `The client lacks the right to these settings of group ${quoted(groupId)}.`,
    );
  if (groupId === '') throw invalidRequest('The name of a group must not be empty.');
}
