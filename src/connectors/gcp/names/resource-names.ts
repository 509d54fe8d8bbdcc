import { createHash } from 'node:crypto';
import { percentDecode, percentEncode } from '../../../base/percent.ts';
import { channelName, channelNameProblem, type ChannelName } from '../../../core/channel-name.ts';
import { invalidArgument, resourceNotFound } from '../errors.ts';
import { keyPrefix, nameOfKey, prefixOfKey } from '../../kit/access/namespaces.ts';

/**
 * Names of Pub/Sub resources and the channels behind them. The topic with the key `t` is the log `gcp.{t}`, and the
 * subscription with the key `s` is the queue `gcp.sub.{s}`. `Projects` decides which key a name has.
 */

export type Collection = 'topics' | 'subscriptions' | 'snapshots' | 'schemas';

export interface ResourceName {
  readonly project: string;
  readonly id: string;
}

/** What a subscription's topic field says when the topic is gone. */
export const DELETED_TOPIC = '_deleted-topic_';

/**
 * The separators between a subscription's channel and an ordering key. Subscription ids may not
 * contain them.
 */
export const KEY_SEPARATOR = '.k.';
export const HASHED_KEY_SEPARATOR = '.h.';

/**
 * Topic ids may not begin with this, because `gcp.sub.` is the prefix of the subscriptions' queues.
 */
const SUBSCRIPTION_PREFIX = 'sub.';

/**
 * The maximum length of an ordering key's channel suffix. Longer keys are hashed, which keeps ack
 * ids short.
 */
const KEY_SUFFIX_BYTES_MAX = 120;

const PROJECT = /^[A-Za-z0-9][A-Za-z0-9._:-]*$/;
const ID = /^[A-Za-z][A-Za-z0-9\-_.~+%]{2,254}$/;
const PROJECT_CHARS_MAX = 255;
const ESCAPED_DOT = '%2E';

/** Reads `projects/{p}/{collection}/{id}`; throws `invalid-argument`. */
export function parseResourceName(name: string, collection: Collection): ResourceName {
  const parts = name.split('/');
  const [root, project, kind, id] = parts;
  if (
    parts.length !== 4 ||
    root !== 'projects' ||
    kind !== collection ||
    project === undefined ||
    id === undefined ||
    !isProject(project)
  ) {
    throw invalidName(name, collection);
  }
  return { project, id };
}

/** Reads `projects/{p}`; throws `invalid-argument`. */
export function parseProject(name: string): string {
  const [root, project, ...rest] = name.split('/');
  if (root !== 'projects' || project === undefined || rest.length > 0 || !isProject(project)) {
    throw invalidArgument(`Invalid project name given (name=${name}).`);
  }
  return project;
}

/** The full name of a resource: in the project that its key names, if any, and otherwise in `project`. */
export function resourceName(project: string, collection: Collection, key: string): string {
  const own = prefixOfKey(key).slice(1, -1).replaceAll(ESCAPED_DOT, '.');
  return `projects/${own || project}/${collection}/${nameOfKey(key)}`;
}

/**
 * The prefix of a project's keys. It must not contain the ordering key separators, so those dots
 * are escaped.
 */
export function projectPrefix(project: string): string {
  return keyPrefix(project.replace(/\.(?=[kh]\.)/g, ESCAPED_DOT));
}

/** Checks an id that is about to be created; throws `invalid-argument`. */
export function checkNewTopicId(name: string, id: string): void {
  checkId(name, 'topics', id);
  if (id.startsWith(SUBSCRIPTION_PREFIX)) {
    throw invalidArgument(`Invalid resource name given (name=${name}): a topic id cannot begin with "sub.".`);
  }
}

/** Checks an id that is about to be created; throws `invalid-argument`. */
export function checkNewSubscriptionId(name: string, id: string): void {
  checkId(name, 'subscriptions', id);
  if (id.includes(KEY_SEPARATOR) || id.includes(HASHED_KEY_SEPARATOR)) {
    throw invalidArgument(
      `Invalid resource name given (name=${name}): a subscription id cannot contain ".k." or ".h.".`,
    );
  }
}

/** Checks an id that is about to be created; throws `invalid-argument`. */
export function checkNewSnapshotId(name: string, id: string): void {
  checkId(name, 'snapshots', id);
}

/** Checks an id that is about to be created; throws `invalid-argument`. */
export function checkNewSchemaId(name: string, id: string): void {
  checkId(name, 'schemas', id);
}

/**
 * The error for a missing resource: `invalid-argument` if its id is illegal, and otherwise
 * `not-found`.
 */
export function missingResource(name: string, collection: Collection, key: string): Error {
  const id = nameOfKey(key);
  return isPossibleId(id) || id === DELETED_TOPIC ? resourceNotFound(id) : invalidName(name, collection);
}

export function topicChannel(id: string): ChannelName {
  return channelName(`gcp.${id}`);
}

/** The id of the topic that would have this log. Undefined for a log of another protocol. */
export function topicIdOfChannel(channel: ChannelName): string | undefined {
  return channel.startsWith('gcp.') ? channel.slice('gcp.'.length) : undefined;
}

export function subscriptionChannel(id: string): ChannelName {
  return channelName(`gcp.${SUBSCRIPTION_PREFIX}${id}`);
}

/** The suffix that is appended to a subscription's channel for an ordering key. */
export function orderingKeySuffix(key: string): string {
  const suffix = KEY_SEPARATOR + percentEncode(key);
  if (suffix.length <= KEY_SUFFIX_BYTES_MAX) return suffix;
  return HASHED_KEY_SEPARATOR + createHash('sha256').update(key, 'utf8').digest('hex');
}

/** The ordering key that a channel of the subscription stands for, or ''. A hashed key cannot be recovered. */
export function orderingKeyOfChannel(subscriptionId: string, channel: string): string {
  const prefix = `gcp.${SUBSCRIPTION_PREFIX}${subscriptionId}${KEY_SEPARATOR}`;
  if (!channel.startsWith(prefix)) return '';
  const key = channel.slice(prefix.length);
  // A group whose name was taken has `%` appended. A sender may also have left the key unencoded.
  return percentDecode(key.replace(/%+$/, '')) ?? key;
}

function checkId(name: string, collection: Collection, id: string): void {
  if (!isPossibleId(id)) throw invalidName(name, collection);
  const problem = channelNameProblem(`gcp.${id}`);
  if (problem !== undefined) throw invalidArgument(`Invalid resource name given (name=${name}): ${problem}.`);
}

function isPossibleId(id: string): boolean {
  return ID.test(id) && !id.startsWith('goog');
}

function isProject(project: string): boolean {
  return project.length <= PROJECT_CHARS_MAX && PROJECT.test(project);
}

function invalidName(name: string, collection: Collection): Error {
  return invalidArgument(
    `Invalid [${collection}] name: (name=${name}). Refer to ` +
      'https://cloud.google.com/pubsub/docs/pubsub-basics#resource_names for more information.',
  );
}
