import type { Log, LogFields } from '../../../base/log.ts';
import { RABBITMQ_VERSIONS, type RabbitMqVersion } from '../rabbitmq-versions.ts';
import type { Queue } from '../model/types.ts';
import { fieldToJson } from './json-headers.ts';
import { GROUP_POLICY_KEYS } from './message-groups.ts';
import { isAtLeastOnce } from './queue-arguments.ts';
import { DELAYED_RETRY_KEYS, delayedRetryOf } from './delayed-retry.ts';

const BOUNDS_AND_DEAD_LETTERS = [
  'consumer-timeout',
  'dead-letter-exchange',
  'dead-letter-routing-key',
  'dead-letter-strategy',
  'delivery-limit',
  'expires',
  'max-age',
  'max-length',
  'max-length-bytes',
  'message-ttl',
  'overflow',
];

/** The settings that have an effect. Every other one that is accepted is ignored. */
export const EFFECTIVE = {
  'queue argument': [
    ...BOUNDS_AND_DEAD_LETTERS,
    ...GROUP_POLICY_KEYS,
    'max-priority',
    'queue-type',
    'single-active-consumer',
    'stream-initial-offset',
  ].map((name) => `x-${name}`),
  'exchange argument': ['alternate-exchange', 'x-delayed-type', 'hash-header', 'hash-property'],
  'consumer argument': ['x-consumer-timeout', 'x-priority', 'x-stream-offset'],
  'policy key': [
    ...BOUNDS_AND_DEAD_LETTERS,
    ...DELAYED_RETRY_KEYS,
    ...GROUP_POLICY_KEYS,
    'alternate-exchange',
  ],
  'consumer flag': [],
  'link filter': [],
  'message annotation': [],
  'subscription header of STOMP': [],
  'global parameter': [],
  'management API field': [],
} satisfies Record<string, string[]>;

/** Clients choose the names, so only this many are remembered and logged. */
const WARNINGS_MAX = 256;
const NAME_CHARS_MAX = 255;

/** Logs one warning for each setting that is accepted, as RabbitMQ clients expect, but has no effect. */
export class IgnoredSettings {
  readonly #log: Log;
  readonly #warned = new Set<string>();

  constructor(log: Log) {
    this.#log = log;
  }

  checkQueue(vhost: string, queue: Queue): void {
    const { name, arguments: table, effective } = queue;
    const used = delayedRetryOf(queue) === undefined ? [] : DELAYED_RETRY_KEYS.map((key) => `x-${key}`);
    const names = [...table.keys()].filter((key) => !used.includes(key));
    const strategy = effective.get('x-dead-letter-strategy');
    if (strategy !== undefined && fieldToJson(strategy) === 'at-least-once' && !isAtLeastOnce(effective))
      names.push('x-dead-letter-strategy: at-least-once, without a dead-letter exchange and reject-publish');
    if (effective.has('x-group-mode') && effective.has('x-max-priority'))
      names.push('x-max-priority, in a queue with message groups');
    this.check('queue argument', names, { vhost, queue: name });
  }

  /** Warns once that a message or imported definitions rely on what RabbitMQ has from this version on. */
  needsVersion(problem: string, version: RabbitMqVersion, where: LogFields): void {
    if (this.#warned.has(problem)) return;
    this.#warned.add(problem);
    this.#log.warn(
      `${problem}. To get RabbitMQ's behaviour, set CONNECTORS_AMQP_RABBITMQ_VERSION to ${version}${version === RABBITMQ_VERSIONS.at(-1) ? '' : ' or later'}`,
      where,
    );
  }

  /** `where` names the resource that uses the settings. */
  check(kind: keyof typeof EFFECTIVE, names: Iterable<string>, where: LogFields): void {
    const effective: readonly string[] = EFFECTIVE[kind];
    for (const name of names) {
      const setting = name.slice(0, NAME_CHARS_MAX);
      const key = `${kind} ${setting}`;
      if (effective.includes(setting) || this.#warned.has(key) || this.#warned.size >= WARNINGS_MAX) continue;
      this.#warned.add(key);
      this.#log.warn(`An AMQP ${kind} is accepted but has no effect in Polymq`, { setting, ...where });
    }
  }
}
