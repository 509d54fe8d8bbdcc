import { DELETION_WARNING } from '../../kit/resources/resource-manager.ts';
import { ServiceBusError, badArgument } from '../errors.ts';
import { RIGHTS } from './definitions.ts';
import {
  millisecondsOf,
  splitSubscriptionPath,
  type AuthorizationRule,
  type EntityKind,
  type EntityRecord,
  type EntitySettings,
} from './entity.ts';

const PATH_LENGTH_MAX = 260;
const SUBSCRIPTION_NAME_LENGTH_MAX = 50;
const USER_METADATA_LENGTH_MAX = 1_024;
const PATH = /^[a-z\d](?:[\w.~/-]*[a-z\d_~-])?$/i;
const SUBSCRIPTION_NAME = /^[\w~-](?:[\w.~-]*[\w~-])?$/;

/** The lowest and highest value of each duration that has bounds. */
const DURATION_RANGES = {
  lockDuration: ['PT1S', 'PT5M'],
  duplicateDetectionHistoryTimeWindow: ['PT20S', 'P7D'],
  autoDeleteOnIdle: ['PT5M', undefined],
  defaultMessageTimeToLive: ['PT1S', undefined],
} as const;

const NUMBER_RANGES = {
  maxDeliveryCount: [1, 2 ** 31 - 1],
  // SDKs read 16 times this into a 32-bit integer.
  maxSizeInMegabytes: [1, 2 ** 26],
  maxMessageSizeInKilobytes: [0, 102_400],
} as const;

const KEYS_PER_ENTITY_MAX = 12;
const KEY_NAME = /^[\w.-]{1,256}$/;
/** The .NET SDK cannot read an entity that has any other key. */
const KEY = /^[a-z\d+/]{43}[a-z\d+/=]$/i;

export const FIXED_SETTINGS = [
  'requiresSession',
  'requiresDuplicateDetection',
  'enablePartitioning',
] as const;

export function checkPath(kind: EntityKind, path: string): void {
  const shown = path.slice(0, 300);
  if (kind === 'subscription') {
    const name = splitSubscriptionPath(path)?.name ?? '';
    if (name.length > SUBSCRIPTION_NAME_LENGTH_MAX || !SUBSCRIPTION_NAME.test(name))
      throw badArgument(
        `Cannot create '${shown}': a subscription's name has 1 to ${SUBSCRIPTION_NAME_LENGTH_MAX} letters, digits, dots, underscores and hyphens.`,
      );
    return;
  }
  if (path.length > PATH_LENGTH_MAX || !PATH.test(path) || path.includes('//'))
    throw badArgument(
      `Cannot create '${shown}': a ${kind}'s name has 1 to ${PATH_LENGTH_MAX} letters, digits, dots, underscores, hyphens and slashes, ` +
        'begins with a letter or digit, and does not end with a dot or slash.',
    );
  if (/\/subscriptions(\/|$)/i.test(path))
    throw badArgument(`Cannot create '${shown}': the segment 'Subscriptions' is reserved.`);
}

function checkKeys(path: string, rules: readonly AuthorizationRule[]): void {
  if (rules.length > KEYS_PER_ENTITY_MAX)
    throw badArgument(`'${path}' cannot have more than ${KEYS_PER_ENTITY_MAX} authorization rules.`);
  if (new Set(rules.map(({ keyName }) => keyName.toLowerCase())).size < rules.length)
    throw badArgument(`Two authorization rules of '${path}' have the same name.`);
  for (const { keyName, primaryKey, secondaryKey, rights } of rules) {
    const subject = `The authorization rule '${keyName.slice(0, 100)}' of '${path}'`;
    if (!KEY_NAME.test(keyName))
      throw badArgument(
        `${subject} needs a name of 1 to 256 letters, digits, dots, underscores and hyphens.`,
      );
    if (!KEY.test(primaryKey) || !KEY.test(secondaryKey))
      throw badArgument(`${subject} needs keys of 44 characters in base64.`);
    if (rights.length === 0 || (rights.includes('Manage') && rights.length < RIGHTS.length))
      throw badArgument(`${subject} needs the right Send or Listen, and both of them with Manage.`);
  }
}

/** The texts are Azure's. */
function fixedSetting(kind: EntityKind, name: (typeof FIXED_SETTINGS)[number]): string {
  const capitalized = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1);
  return name === 'enablePartitioning'
    ? `Partitioning cannot be changed for ${capitalized(kind)}.`
    : `The value for the ${capitalized(name)} property of an existing ${capitalized(kind)} cannot be changed.`;
}

/** `before` is absent for a new entity. */
export function checkSettings(
  { kind, path, settings }: Pick<EntityRecord, 'kind' | 'path' | 'settings'>,
  before?: EntitySettings,
): void {
  for (const [name, [least, most]] of Object.entries(NUMBER_RANGES)) {
    const value = settings[name as keyof typeof NUMBER_RANGES];
    if (value < least || value > most)
      throw new ServiceBusError(
        'com.microsoft:argument-out-of-range',
        `The ${name} of '${path}' is ${value}, but must be between 1 and ${most}.`,
      );
  }
  checkKeys(path, settings.authorizationRules);
  for (const [name, [least, most]] of Object.entries(DURATION_RANGES)) {
    const value = settings[name as keyof typeof DURATION_RANGES];
    const ms = millisecondsOf(value) || Infinity;
    if (ms < millisecondsOf(least) || (most !== undefined && ms > millisecondsOf(most)))
      throw new ServiceBusError(
        'com.microsoft:argument-out-of-range',
        `The ${name} of '${path}' is ${value}, but must be ${most === undefined ? `at least ${least}` : `between ${least} and ${most}`}.`,
      );
  }
  if (settings.userMetadata.length > USER_METADATA_LENGTH_MAX)
    throw badArgument(`The userMetadata of '${path}' is longer than ${USER_METADATA_LENGTH_MAX} characters.`);
  const changed = FIXED_SETTINGS.find((name) => before !== undefined && before[name] !== settings[name]);
  if (changed !== undefined)
    throw badArgument(
      `${fixedSetting(kind, changed)} Delete '${path}' and create it again. ${DELETION_WARNING}`,
    );
}
