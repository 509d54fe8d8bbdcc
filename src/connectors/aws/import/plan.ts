import { ContentError } from '../../../input/files/problem.ts';
import { asNumber, asText } from '../../../input/files/scalars.ts';
import type { ImportedFile } from '../../kit/importer.ts';
import { isTable, readShape, type Table } from '../../../input/schemas/read.ts';
import { httpUrl } from '../../../input/schemas/shapes.ts';
import { awsConfigSchema } from '../config/config.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { readSubscriptionAttributes } from '../sns/subscriptions/subscription-attributes.ts';
import { NOT_ENFORCED } from '../sns/topics/data-protection-policy.ts';
import { readTags } from '../sns/topics/tags.ts';
import { checkTopicName, readTopicAttributes } from '../sns/topics/topic-attributes.ts';
import { readName } from '../sqs/queues/queue-name.ts';
import { checkAttributes, mergeAttributes } from '../sqs/queues/queue-attributes.ts';
import { checkTags } from '../sqs/queues/queue-tags.ts';
import { recordFilter } from '../triggers/filter-criteria.ts';
import { triggerEntry } from '../config/triggers-schema.ts';
import { accepted, refusalOf, typedAttributes } from './attributes.ts';
import { lostFilterKey, unfiltered } from './filters.ts';
import { PlannedEvents } from './planned-events.ts';
import { PlannedFunctions } from './planned-functions.ts';
import { statementsOf } from '../shared/access/policy-statements.ts';

/** A queue or a topic of a file. `place` is how the file refers to it. */
export interface Definition {
  readonly place: string;
  readonly name: string;
  readonly attributes?: Table;
  readonly tags?: Table;
}

export interface Subscription {
  readonly place: string;
  readonly topic: string;
  readonly protocol: string;
  /** A URL, or the name of a queue or a function. */
  readonly endpoint: string;
  readonly attributes: Table;
}

interface Entry {
  readonly place: string;
  readonly name: string;
  readonly attributes: Record<string, unknown>;
  readonly tags: Table;
  deadLetter?: Table;
}

/** As in AWS's documentation of a RedrivePolicy. */
const DEFAULT_MAX_RECEIVE_COUNT = 10;

const ENDPOINT_FIELDS: ReadonlyMap<string, string> = new Map([
  ['sqs', 'queue'],
  ['http', 'url'],
  ['https', 'url'],
  ['lambda', 'function'],
]);

/**
 * Collects the resources of a file. Whatever would stop the broker's start is left out with a note. Queues and topics must be added
 * before the subscriptions and triggers that name them.
 */
export class Plan {
  readonly functions: PlannedFunctions;
  readonly events = new PlannedEvents({
    note: (place, text) => this.note(place, text),
    skip: (place, reason) => this.skip(place, reason),
    extendPolicy: (place, queue, statements) => this.extendPolicy(place, queue, statements),
    isExpected: (kind, name) => this.#expected.has(`${kind} ${name}`),
    require: (place, kind, name) =>
      kind === 'function'
        ? this.functions.requireForTopic(place, name, "the target's RetryPolicy and DeadLetterConfig")
        : this.#require(place, kind, name),
  });
  /** Whether the broker accepts what AWS refuses and emulators accept. */
  isLenient = false;
  /** Whether a broker imports the file that refuses a data protection policy. */
  refusesDataProtection = false;
  missingParameters: readonly string[] = [];
  readonly #notes = new Set<string>();
  readonly #settings = new Map<string, unknown>([['connectors.aws.enable', true]]);
  readonly #queues = new Map<string, Entry>();
  readonly #topics = new Map<string, Entry>();
  readonly #subscriptions = new Map<string, Map<string, Table>>();
  readonly #triggers: Table[] = [];
  readonly #expected = new Set<string>();
  #scope = '';

  constructor(lambdaEndpoint: string | undefined) {
    this.functions = new PlannedFunctions(lambdaEndpoint, this);
  }

  note(place: string, text: string): void {
    this.#notes.add(`${this.#scope}${place}: ${text}`);
  }

  /** Puts `scope` before the places in the notes that `work` makes. */
  within(scope: string, work: () => void): void {
    this.#scope = scope;
    work();
    this.#scope = '';
  }

  /** Another file of the import defines this resource, so naming it needs no note. */
  expect(kind: 'queue' | 'topic' | 'bus', name: string): void {
    this.#expected.add(`${kind} ${name}`);
  }

  /** A note about the whole file. */
  sumUp(text: string): void {
    this.#notes.add(text);
  }

  skip(place: string, reason: string): void {
    this.note(place, `skipped: ${reason}`);
  }

  /** Throws ContentError for a broker that would deliver what the policy denies. */
  skipDataProtectionPolicy(place: string): void {
    if (this.refusesDataProtection)
      throw new ContentError(`${this.#scope}${place}: ${NOT_ENFORCED} Remove the policy`);
    this.skip(place, NOT_ENFORCED);
  }

  /** Sets one of the connector's settings, unless `value` is undefined or empty. */
  set(place: string, name: 'port' | 'region' | 'accountId', value: unknown): void {
    if (value === undefined || value === null || asText(value) === '') return;
    const typed = name === 'port' ? (asNumber(value) ?? value) : asText(value);
    const read = readShape(awsConfigSchema.entries[name], typed ?? null);
    if ('value' in read) this.#settings.set(`connectors.aws.${name}`, read.value);
    else this.skip(place, `it ${read.problems[0].text}`);
  }

  queue({ place, name, attributes = {}, tags = {} }: Definition): void {
    const fifo = name.endsWith(FIFO_SUFFIX);
    const reason = this.#queues.has(name)
      ? `the queue '${name}' is already defined`
      : refusalOf(() => readName(name, new Map([['FifoQueue', String(fifo)]])));
    if (reason !== undefined) {
      this.skip(place, reason);
      return;
    }
    this.#queues.set(name, {
      place,
      name,
      attributes: this.#accepted(
        place,
        this.#withReceiveCount(place, typedAttributes({ ...attributes, FifoQueue: undefined })),
        (all) => mergeAttributes({}, checkAttributes(all, fifo)),
      ),
      tags: this.#accepted(`${place} tags`, textsOf(tags), (all) => checkTags(name, all)),
    });
  }

  /** Adds statements to the `Policy` of a queue. */
  extendPolicy(place: string, name: string, statements: readonly Table[]): void {
    if (this.#expected.has(`queue ${name}`)) this.#require(place, 'queue', name);
    const attributes = this.#queues.get(name)?.attributes;
    if (attributes === undefined) {
      this.skip(place, `the queue '${name}' is not imported`);
      return;
    }
    const earlier = isTable(attributes['Policy']) ? attributes['Policy'] : { Version: '2012-10-17' };
    const Policy = { ...earlier, Statement: [...statementsOf(earlier), ...statements] };
    Object.assign(
      attributes,
      this.#accepted(place, typedAttributes({ Policy }), (all) => checkAttributes(all, false)),
    );
  }

  topic({ place, name, attributes = {}, tags = {} }: Definition): void {
    const fifo = name.endsWith(FIFO_SUFFIX);
    const reason = this.#topics.has(name)
      ? `the topic '${name}' is already defined`
      : refusalOf(() => checkTopicName(name, fifo));
    if (reason !== undefined) {
      this.skip(place, reason);
      return;
    }
    this.#topics.set(name, {
      place,
      name,
      attributes: this.#accepted(place, typedAttributes({ ...attributes, FifoTopic: undefined }), (all) =>
        readTopicAttributes(new Map([...all, ['FifoTopic', String(fifo)]])),
      ),
      tags: this.#accepted(`${place} tags`, textsOf(tags), (all) =>
        readTags({ Tags: [...all].map(([Key, Value]) => ({ Key, Value })) }),
      ),
    });
  }

  has(kind: 'queue' | 'topic', name: string): boolean {
    return (kind === 'queue' ? this.#queues : this.#topics).has(name);
  }

  subscription({ place, topic, protocol, endpoint, attributes }: Subscription): void {
    const field = ENDPOINT_FIELDS.get(protocol);
    if (field === undefined) {
      this.skip(place, `${protocol} subscriptions cannot be declared in the configuration`);
      return;
    }
    const topicFifo = topic.endsWith(FIFO_SUFFIX);
    if (field === 'queue' ? endpoint.endsWith(FIFO_SUFFIX) && !topicFifo : topicFifo) {
      this.skip(place, 'FIFO topics deliver only to queues, and only they deliver to FIFO queues');
      return;
    }
    if (field === 'url' && 'problems' in readShape(httpUrl, endpoint)) {
      this.skip(place, 'the endpoint is not an http or https URL');
      return;
    }
    if (!this.#require(place, 'topic', topic)) return;
    if (field === 'queue' && !this.#require(place, 'queue', endpoint)) return;
    if (field === 'function' && !this.functions.requireForTopic(place, endpoint)) return;
    const ofTopic = this.#subscriptions.get(topic) ?? new Map<string, Table>();
    if (ofTopic.has(`${field} ${endpoint}`)) {
      this.skip(place, `the topic '${topic}' already has a subscription with this endpoint`);
      return;
    }
    const archived = this.#topics.get(topic)?.attributes['ArchivePolicy'] !== undefined;
    const kept = this.#accepted(place, typedAttributes(attributes), (all) =>
      readSubscriptionAttributes(all, { topicFifo, protocol, endpoint, archived, now: 0 }),
    );
    const lost = lostFilterKey(attributes, kept);
    if (lost !== undefined) {
      this.skip(place, unfiltered(lost));
      return;
    }
    if (isTable(kept['RedrivePolicy']))
      this.#require(place, 'queue', nameInArn(kept['RedrivePolicy']['deadLetterTargetArn']));
    ofTopic.set(`${field} ${endpoint}`, withoutEmpty({ [field]: endpoint, attributes: kept }));
    this.#subscriptions.set(topic, ofTopic);
  }

  /** `options` are fields of an entry of `triggers`. */
  trigger(place: string, queue: string, functionName: string, options: Table): void {
    if (!this.#require(place, 'queue', queue)) return;
    const isOff = this.functions.isSwitchedOff(functionName);
    const trigger = withoutEmpty({
      queue,
      function: functionName,
      ...options,
      ...(isOff && { enabled: false }),
    });
    const read = readShape(triggerEntry, trigger);
    if ('problems' in read) {
      this.skip(place, `${read.problems[0].path.join('.')} ${read.problems[0].text}`.trim());
      return;
    }
    try {
      recordFilter(read.value, place);
    } catch (error) {
      this.skip(place, (error as Error).message.slice(place.length + 2));
      return;
    }
    if (!read.value.enabled && !this.functions.canBeCalled) {
      this.note(place, 'left out, because it is disabled');
      return;
    }
    if (!this.functions.require(place, functionName)) return;
    if (isOff)
      this.note(place, 'the trigger is disabled, because its function has a reserved concurrency of 0');
    this.#triggers.push(trigger);
  }

  finish(): ImportedFile {
    for (const queue of this.#queues.values()) this.#linkDeadLetterQueue(queue);
    const written = ({ name, attributes, tags, deadLetter }: Entry): Table =>
      withoutEmpty({ name, attributes, tags, deadLetter });
    const lists = {
      'connectors.aws.queues': [...this.#queues.values()].map(written),
      'connectors.aws.topics': [...this.#topics.values()].map((topic) => {
        const subscriptions = [...(this.#subscriptions.get(topic.name)?.values() ?? [])];
        return withoutEmpty({ ...written(topic), subscriptions });
      }),
      ...this.events.lists(),
      functions: this.functions.entries().map(withoutEmpty),
      triggers: this.#triggers,
    };
    if (Object.keys(withoutEmpty(lists)).length === 0) this.#notes.add('no queue or topic was found');
    return {
      settings: { ...Object.fromEntries(this.#settings), ...withoutEmpty(lists) },
      notes: [...this.#notes],
      missingParameters: this.missingParameters,
    };
  }

  /** A dead-letter queue stays when its `maxReceiveCount` is not given or not known. */
  #withReceiveCount(place: string, attributes: Table): Table {
    const { RedrivePolicy: policy } = attributes;
    if (!isTable(policy) || policy['deadLetterTargetArn'] === undefined) return attributes;
    if ((policy['maxReceiveCount'] ?? undefined) !== undefined) return attributes;
    this.note(`${place}.RedrivePolicy`, `its maxReceiveCount is the default, ${DEFAULT_MAX_RECEIVE_COUNT}`);
    return { ...attributes, RedrivePolicy: { ...policy, maxReceiveCount: DEFAULT_MAX_RECEIVE_COUNT } };
  }

  #accepted(place: string, given: Table, check: Parameters<typeof accepted>[1]): Record<string, unknown> {
    return accepted(given, check, (name, reason) => this.skip(`${place}.${name}`, reason));
  }

  /** Adds a queue or a topic that the file names but does not define. False: the name is invalid. */
  #require(place: string, kind: 'queue' | 'topic', name: string): boolean {
    if (this.has(kind, name)) return true;
    this[kind]({ place, name });
    if (!this.has(kind, name)) return false;
    if (this.#expected.has(`${kind} ${name}`)) return true;
    this.note(place, `the ${kind} '${name}' is not defined in this file, so it gets the default attributes`);
    return true;
  }

  /** Replaces a RedrivePolicy, whose ARN has a region and an account, with the dead-letter queue's name. */
  #linkDeadLetterQueue(queue: Entry): void {
    const { RedrivePolicy: policy } = queue.attributes;
    if (!isTable(policy)) return;
    delete queue.attributes['RedrivePolicy'];
    const place = `${queue.place} dead-letter queue`;
    const target = nameInArn(policy['deadLetterTargetArn']);
    if (target.endsWith(FIFO_SUFFIX) !== queue.name.endsWith(FIFO_SUFFIX)) {
      const rule = 'a queue and its dead-letter queue must both be FIFO, or both be standard';
      if (!this.isLenient) {
        this.skip(
          place,
          `${rule}. A broker with CONNECTORS_AWS_LENIENT, such as \`polymq dev --import\`, keeps it`,
        );
        return;
      }
      this.note(place, `kept, but AWS would refuse it: ${rule}`);
    }
    if (!this.#require(place, 'queue', target)) return;
    if (allows(this.#queues.get(target)?.attributes['RedriveAllowPolicy'], queue.name))
      queue.deadLetter = { queue: target, maxReceiveCount: Number(policy['maxReceiveCount']) };
    else this.skip(place, `the RedriveAllowPolicy of '${target}' does not allow this queue`);
  }
}

/** The name in the ARN of a queue or a topic. A plain name stays as it is. */
export function nameInArn(arn: unknown): string {
  return asText(arn)?.split(':').at(-1) ?? '';
}

/** A RedrivePolicy for `Plan.queue`. */
export function redrivePolicy(queue: string, maxReceiveCount: unknown): Table {
  return { deadLetterTargetArn: `arn:aws:sqs:::${queue}`, maxReceiveCount };
}

function allows(policy: unknown, queue: string): boolean {
  if (!isTable(policy) || policy['redrivePermission'] === 'allowAll') return true;
  const sources = policy['sourceQueueArns'];
  return Array.isArray(sources) && sources.map(nameInArn).includes(queue);
}

function textsOf(tags: Table): Table {
  const stringifyTag = (value: unknown): string => asText(value ?? '') ?? JSON.stringify(value);
  return Object.fromEntries(Object.entries(tags).map(([key, value]) => [key, stringifyTag(value)]));
}

/** An empty `functionResponseTypes` differs from an absent one, so it stays. */
function withoutEmpty(table: Table): Table {
  const isEmpty = (value: unknown): boolean =>
    value === undefined || (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
  return Object.fromEntries(
    Object.entries(table).filter(([key, value]) => key === 'functionResponseTypes' || !isEmpty(value)),
  );
}
