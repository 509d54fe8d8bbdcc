import type { KafkaError } from '../../wire/errors.js';
import { invalidRequest } from './outcomes.js';

/** The types of resource that have settings. */
export const TOPIC = 2;
export const BROKER = 4;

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
    `Resource type ${resourceType} is not supported. Only topics and brokers have settings.`,
  );
}
