import type { Change, RegistryEntry } from '../../../core/registry/types.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import type { AwsConfig } from '../config/config.ts';
import { keyOf } from '../shared/namespaces.ts';
import type { Call } from '../shared/calls/operation.ts';
import { optionalStructure, type Input } from '../shared/calls/input.ts';
import { ARN, checked, DESCRIPTION, secondsOf } from './constraints.ts';
import { invalid, limitExceeded, notFound } from '../shared/events-errors.ts';
import { busArn, busChannel, DEFAULT_BUS, isDefaultBus, readEventsArn } from '../event-model/events/names.ts';
import { BUS_KIND, type BusRecord } from '../event-model/events/records.ts';
import { deliveryQueueCreation } from '../targets/delivery-queue.ts';
import { routeRuleChanges } from './route-rules.ts';
import type { AwsContext } from '../shared/context.ts';

const BUSES_MAX = 10_000;
/** The names of partner buses, which have slashes, are not among these. */
export const BUS_NAME = /^[\w.-]{0,255}[\w-]$/;

/** A bus's entry. The default bus has version 0 until something is stored for it. */
export type Bus = RegistryEntry<BusRecord>;

/** The key of the bus that a name or an ARN stands for. Undefined if no bus can have it. */
export function busKeyOf(config: AwsConfig, nameOrArn: string): string | undefined {
  if (!nameOrArn.startsWith('arn:')) return BUS_NAME.test(nameOrArn) ? keyOf(config, nameOrArn) : undefined;
  const { type, key = '', rest } = readEventsArn(config, nameOrArn) ?? {};
  return type === 'event-bus' && rest === undefined && BUS_NAME.test(nameOfKey(key)) ? key : undefined;
}

export function findBus({ broker, clock }: AwsContext, key: string): Bus | undefined {
  const entry = broker.registry.get<BusRecord>(BUS_KIND, key);
  if (entry !== undefined || !isDefaultBus(key)) return entry;
  const now = clock.now();
  return {
    kind: BUS_KIND,
    key,
    version: 0,
    value: { createdAt: now, modifiedAt: now, settings: {}, tags: {} },
  };
}

/** Throws unless the bus exists. */
export function busWithKey(call: Call, key: string): Bus {
  const bus = findBus(call.services, key);
  if (bus === undefined) throw notFound(`Event bus ${nameOfKey(key)} does not exist.`);
  return bus;
}

/** The key of the bus that a parameter names, which is the default bus if the parameter is absent. */
export function namedBusKey({ input, services }: Call, parameter = 'EventBusName'): string {
  const given = checked(input, (the) => the.optional(parameter, ARN)) ?? DEFAULT_BUS;
  const key = busKeyOf(services.config, given);
  if (key !== undefined) return key;
  throw invalid(
    `Parameter ${parameter} is not valid. Reason: It must be the ARN of an event bus, or a name of up to 256 letters, digits, dots, ` +
      'hyphens and underscores that does not end with a dot.',
  );
}

export function namedBus(call: Call, parameter?: string): Bus {
  return busWithKey(call, namedBusKey(call, parameter));
}

/** The changes that store a bus, and create its queue if it is new. They fail if the bus has changed since it was read. */
export function busChanges(services: AwsContext, { key, version, value }: Bus): readonly Change[] {
  const { broker } = services;
  const put: Change = { do: 'put', kind: BUS_KIND, key, value, expected: version };
  if (version > 0) return [put];
  if (broker.registry.count(BUS_KIND) >= BUSES_MAX)
    throw limitExceeded(`There can be at most ${BUSES_MAX} event buses.`);
  const channel = busChannel(key);
  const creation = deliveryQueueCreation(broker, channel);
  const isTaken = creation.some((change) => change.do === 'put') && broker.queueStats(channel) !== undefined;
  if (isTaken)
    throw invalid(
      `Cannot create event bus ${nameOfKey(key)}: a native queue is named '${channel}'. Delete that queue first.`,
    );
  return [put, ...creation, ...routeRuleChanges(services, key)];
}

export async function updateBus(services: AwsContext, bus: Bus, fields: Partial<BusRecord>): Promise<void> {
  const value = { ...bus.value, ...fields, modifiedAt: services.clock.now() };
  await services.broker.change(busChanges(services, { ...bus, value }));
}

/** The settings that CreateEventBus or UpdateEventBus gives. */
export function readBusSettings(input: Input): BusRecord['settings'] {
  const settings = checked(input, (the) => {
    const [deadLetters, log] = [
      optionalStructure(input, 'DeadLetterConfig'),
      optionalStructure(input, 'LogConfig'),
    ];
    const logSetting = (name: string): string | undefined =>
      the.within(log ?? {}, 'logConfig').optional(name, { max: 16 });
    return {
      Description: the.optional('Description', DESCRIPTION),
      KmsKeyIdentifier: the.optional('KmsKeyIdentifier', { max: 2048 }),
      DeadLetterConfig: deadLetters && {
        Arn: the.within(deadLetters, 'deadLetterConfig').optional('Arn', ARN),
      },
      LogConfig: log && { IncludeDetail: logSetting('IncludeDetail'), Level: logSetting('Level') },
    };
  });
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}

export function shownBus(config: AwsConfig, { key, value }: Bus): object {
  return {
    Name: nameOfKey(key),
    Arn: busArn(config, key),
    ...value.settings,
    Policy: value.policy,
    CreationTime: secondsOf(value.createdAt),
    LastModifiedTime: secondsOf(value.modifiedAt),
  };
}
