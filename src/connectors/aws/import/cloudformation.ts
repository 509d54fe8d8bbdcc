import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { closestName, didYouMean } from '../../../input/files/suggest.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { otherResourcesNote } from '../../kit/import-notes.ts';
import { filled } from '../../kit/importer.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { addEventResource, addSamEvent, EVENT_TYPES, SAM_EVENT_TYPES } from './event-resources.ts';
import { filterCriteriaOf } from './filters.ts';
import { LAMBDA_FUNCTION, readFunction, SAM_FUNCTION } from './functions.ts';
import {
  EVENT_BUS,
  listOf,
  QUEUE,
  tableOf,
  TOPIC,
  Unresolved,
  unresolved,
  type Intrinsics,
  callOf,
} from './intrinsics.ts';
import { nameInArn, type Plan } from './plan.ts';
import { functionIn } from './planned-functions.ts';
import { StackReader } from './stack-reader.ts';
import type { Stack } from './stack.ts';
import { senderStatement } from '../shared/access/policy-statements.ts';
import { tryJson } from '../../../input/files/json.ts';

const QUEUE_POLICY_TYPES: readonly string[] = ['AWS::SQS::QueuePolicy', 'AWS::SQS::QueueInlinePolicy'];

const SUBSCRIPTION = 'AWS::SNS::Subscription';
const EVENT_SOURCE = 'AWS::Lambda::EventSourceMapping';
/** In the order in which they are imported. */
const TYPES: readonly string[] = [
  QUEUE,
  TOPIC,
  SUBSCRIPTION,
  EVENT_SOURCE,
  ...EVENT_TYPES,
  SAM_FUNCTION,
  ...QUEUE_POLICY_TYPES,
];
const RESOURCE_KEYS =
  /^(Type|Properties|Condition|DependsOn|Metadata|Description|Connectors|IgnoreGlobals|(Deletion|Creation|Update|UpdateReplace)Policy)$/;

const MISPLACED = 'it is not under Properties';
const NO_OPTION = 'triggers have no such option';

/** Imports a stack and the stacks inside it. `all` are the stacks of every file of the import. */
export function importStack(root: Stack, all: readonly Stack[], plan: Plan): void {
  const { tree } = root;
  plan.set('region', 'region', root.source.region);
  for (const stack of all.filter((one) => !tree.includes(one))) announce(stack, plan);
  const each = (work: (stack: Stack) => void): void => {
    for (const stack of tree) plan.within(stack.place, () => work(stack));
  };
  each((stack) => {
    for (const [place, text] of stack.source.notes) plan.note(place, text);
    defineFunctions(stack, plan);
  });
  for (const type of TYPES)
    each((stack) => {
      const importer = new Resources(new StackReader(stack, plan));
      for (const [id, resource] of ofTypes(stack, type)) importer.add(id, type, resource);
    });
  const unrelated: string[] = [];
  each((stack) => unrelated.push(...skipOthers(stack, plan)));
  if (unrelated.length > 0) plan.sumUp(otherResourcesNote(unrelated));
  plan.missingParameters = tree.flatMap((stack) => missingParameters(stack, importedParts(stack)));
}

function importedParts(stack: Stack): unknown[] {
  // A queue works without its policy, so the policy's parameters are optional.
  const needed = TYPES.filter((type) => !QUEUE_POLICY_TYPES.includes(type));
  return ofTypes(stack, ...needed).map(([, resource]) => {
    if (asText(resource['Type']) !== SAM_FUNCTION) return resource;
    const events = Object.values(tableOf(tableOf(resource['Properties'])['Events']));
    return events.filter((event) =>
      ['SQS', 'SNS', ...SAM_EVENT_TYPES].includes(asText(tableOf(event)['Type']) ?? ''),
    );
  });
}

function ofTypes({ created }: Stack, ...types: readonly string[]): Stack['resources'] {
  return created.filter(([, { Type }]) => types.includes(asText(Type) ?? ''));
}

/** Tells the plan what a stack of another file defines. That file's own import reports its errors. */
function announce(stack: Stack, plan: Plan): void {
  try {
    defineFunctions(stack, plan);
    for (const [id, { Type }] of ofTypes(stack, QUEUE, TOPIC))
      plan.expect(asText(Type) === QUEUE ? 'queue' : 'topic', stack.intrinsics.nameOf(id));
    for (const [id] of ofTypes(stack, EVENT_BUS)) plan.expect('bus', stack.intrinsics.nameOf(id));
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
  }
}

function defineFunctions(stack: Stack, plan: Plan): void {
  const { intrinsics, source } = stack;
  for (const [id, resource] of ofTypes(stack, SAM_FUNCTION, LAMBDA_FUNCTION)) {
    const definition = readFunction(id, resource, source.template, intrinsics);
    for (const name of intrinsics.functionNames(id)) plan.functions.define(name, definition);
  }
}

/** Returns the type of each resource that has nothing to do with messaging. */
function skipOthers(stack: Stack, plan: Plan): string[] {
  const idsByType = new Map<string, string[]>();
  for (const [id, { Type }] of stack.created) {
    const type = asText(Type);
    const nested = stack.nested.get(id);
    if (type === undefined) plan.skip(id, 'it has no Type. Loops and macros are not expanded');
    else if (nested instanceof Unresolved) plan.skip(id, nested.message);
    else if (nested !== undefined || (TYPES.includes(type) && type !== SAM_FUNCTION)) continue;
    else if (idsByType.has(type)) idsByType.get(type)?.push(id);
    else idsByType.set(type, [id]);
  }
  return [...idsByType].flatMap(([type, ids]) => {
    const reason = reasonFor(type);
    if (reason === undefined) return ids.map(() => type);
    plan.skip(`${ids.join(', ')} (${type})`, reason);
    return [];
  });
}

function reasonFor(type: string): string | undefined {
  if (/^AWS::(SNS|Events)::\w+Policy$/.test(type)) return 'Polymq evaluates only the policies of queues';
  if (type.endsWith('::Function')) return 'Polymq does not run functions, but its triggers can call them';
  if (!/^AWS::(S[QN]S|Events|Scheduler|Pipes):|::EventInvokeConfig$/i.test(type)) return undefined;
  return `not a queue, a topic or a subscription${didYouMean(closestName(type, TYPES))}`;
}

/** Adds resources to a plan. A property that cannot be computed is skipped with a note, and so is a resource that needs it. */
class Resources {
  readonly #intrinsics: Intrinsics;
  readonly #plan: Plan;
  readonly #read: StackReader;

  constructor(read: StackReader) {
    this.#read = read;
    this.#intrinsics = read.intrinsics;
    this.#plan = read.plan;
  }

  add(id: string, type: string, resource: Table): void {
    this.#read.attempt(id, () => {
      const strays = Object.fromEntries(Object.entries(resource).filter(([key]) => !RESOURCE_KEYS.test(key)));
      this.#read.skipAll(id, strays, MISPLACED, {
        mayHaveFilter: type === SUBSCRIPTION || type === EVENT_SOURCE,
      });
      // This throws for a condition that cannot be computed.
      if (this.#intrinsics.isSwitchedOff(resource)) return;
      const properties = tableOf(this.#intrinsics.branch(resource['Properties']));
      if (type === QUEUE) this.#queue(id, properties);
      else if (type === TOPIC) this.#topic(id, properties);
      else if (type === SUBSCRIPTION) this.#subscription(id, properties);
      else if (type === EVENT_SOURCE) this.#trigger(id, properties);
      else if (EVENT_TYPES.includes(type)) addEventResource(this.#read, id, type, properties);
      else if (QUEUE_POLICY_TYPES.includes(type)) addQueuePolicy(this.#read, id, properties);
      else this.#events(id, properties);
    });
  }

  #queue(id: string, properties: Table): void {
    const attributes = this.#read.values(id, properties, 'QueueName', 'FifoQueue', 'Tags');
    this.#plan.queue({
      place: id,
      name: this.#read.name(id),
      attributes,
      tags: this.#read.tags(id, properties['Tags']),
    });
  }

  #topic(id: string, properties: Table): void {
    const apart = ['TopicName', 'FifoTopic', 'Tags', 'Subscription', 'DataProtectionPolicy'];
    const attributes = this.#read.values(id, properties, ...apart);
    if (this.#intrinsics.mayBeSet(properties['DataProtectionPolicy']))
      this.#plan.skipDataProtectionPolicy(`${id}.DataProtectionPolicy`);
    this.#plan.topic({
      place: id,
      name: this.#read.name(id),
      attributes,
      tags: this.#read.tags(id, properties['Tags']),
    });
    const inlines = this.#read.attempt(`${id}.Subscription`, () =>
      this.#intrinsics.branch(properties['Subscription']),
    );
    for (const [index, inline] of listOf(inlines).entries()) {
      const place = `${id}.Subscription[${index}]`;
      this.#read.attempt(place, () => {
        const subscription = this.#intrinsics.branch(inline);
        if (subscription !== undefined)
          this.#subscription(place, { ...tableOf(subscription), TopicArn: { Ref: id } });
      });
    }
  }

  #subscription(place: string, properties: Table): void {
    const text = (key: string): string =>
      this.#intrinsics.text(properties[key] ?? unresolved(`it has no ${key}`));
    const protocol = text('Protocol').toLowerCase();
    const isCarried = /^(sqs|lambda|https?)$/.test(protocol);
    const endpoint = isCarried ? text('Endpoint') : '';
    this.#plan.subscription({
      place,
      topic: nameInArn(text('TopicArn')),
      protocol,
      endpoint:
        protocol === 'sqs' ? queueIn(endpoint) : protocol === 'lambda' ? functionIn(endpoint) : endpoint,
      attributes: this.#read.valuesWithFilter(
        place,
        properties,
        'Protocol',
        'Endpoint',
        'TopicArn',
        'Region',
      ),
    });
  }

  #trigger(place: string, properties: Table): void {
    const source = this.#intrinsics.text(
      properties['EventSourceArn'] ?? unresolved('its source is not an SQS queue'),
    );
    if (/^arn:[^:]*:(?!sqs:)/.test(source)) unresolved('its source is not an SQS queue');
    const {
      BatchSize,
      MaximumBatchingWindowInSeconds,
      ScalingConfig,
      FunctionResponseTypes,
      FilterCriteria,
      Enabled,
      ...others
    } = this.#read.valuesWithFilter(place, properties, 'EventSourceArn', 'FunctionName');
    const { MaximumConcurrency, ...otherScaling } = tableOf(ScalingConfig);
    const number = (value: unknown): unknown => asNumber(value) ?? asText(value);
    this.#read.skipAll(place, switchedOn(others), NO_OPTION);
    this.#read.skipAll(`${place}.ScalingConfig`, switchedOn(otherScaling), NO_OPTION);
    this.#plan.trigger(
      place,
      queueIn(source),
      functionIn(this.#intrinsics.text(properties['FunctionName'])),
      {
        batchSize: number(BatchSize),
        maximumBatchingWindowInSeconds: number(MaximumBatchingWindowInSeconds),
        maximumConcurrency: number(MaximumConcurrency),
        functionResponseTypes: listOf(FunctionResponseTypes).map(asText),
        filterCriteria: filterCriteriaOf(FilterCriteria),
        enabled: asBoolean(Enabled) ?? asText(Enabled),
      },
    );
  }

  /** The events of a SAM function. */
  #events(id: string, { Events }: Table): void {
    for (const [name, event] of Object.entries(tableOf(this.#intrinsics.branch(Events))))
      this.#read.attempt(`${id}.Events.${name}`, () => {
        const chosen = this.#intrinsics.branch(event);
        if (chosen !== undefined) this.#event(id, name, tableOf(chosen));
      });
  }

  #event(id: string, name: string, { Type, Properties, ...strays }: Table): void {
    const place = `${id}.Events.${name}`;
    const FunctionName = { Ref: id };
    const type = asText(Type) ?? '';
    if (SAM_EVENT_TYPES.includes(type)) {
      this.#read.skipAll(place, strays, MISPLACED);
      addSamEvent(this.#read, id, name, { Type, Properties });
      return;
    }
    if (!/^S[QN]S$/i.test(type)) unresolved('only SQS, SNS, EventBridge and schedule events are imported');
    if (type !== type.toUpperCase()) unresolved(`its Type must be written ${type.toUpperCase()}`);
    this.#read.skipAll(place, strays, MISPLACED);
    const { Queue, Topic, SqsSubscription: written, ...rest } = tableOf(this.#intrinsics.branch(Properties));
    if (type === 'SQS') {
      this.#trigger(place, { ...rest, EventSourceArn: Queue, FunctionName });
      return;
    }
    const subscription = { ...rest, TopicArn: Topic };
    const SqsSubscription = this.#intrinsics.branch(written);
    if (!isTable(SqsSubscription) && asBoolean(SqsSubscription) !== true) {
      this.#subscription(place, { ...subscription, Protocol: 'lambda', Endpoint: FunctionName });
      return;
    }
    const suffix = this.#intrinsics.text(Topic).endsWith(FIFO_SUFFIX) ? FIFO_SUFFIX : '';
    const generated = `${id}${name}Queue${suffix}`;
    const { QueueArn = generated, ...options } = tableOf(SqsSubscription);
    if (!isTable(SqsSubscription)) this.#plan.queue({ place, name: generated });
    this.#subscription(place, { ...subscription, Protocol: 'sqs', Endpoint: QueueArn });
    const statement = senderStatement('sns', nameInArn(this.#intrinsics.text(Topic)));
    this.#plan.extendPolicy(place, queueIn(this.#intrinsics.text(QueueArn)), [statement]);
    // These two only tell SAM where to put that statement.
    const used = Object.entries(options).filter(
      ([key]) => key !== 'QueueUrl' && key !== 'QueuePolicyLogicalId',
    );
    this.#trigger(place, { ...Object.fromEntries(used), EventSourceArn: QueueArn, FunctionName });
  }
}

/** The properties that ask for something: not those that are `AWS::NoValue`, false or empty. */
function switchedOn(properties: Table): Table {
  return filled(
    Object.fromEntries(Object.entries(properties).filter(([, value]) => asBoolean(value) !== false)),
  );
}

/** The name in a queue's ARN or URL. */
function queueIn(reference: string): string {
  return reference.split(/[:/]/).at(-1) ?? '';
}

/** Adds a resource of one of `QUEUE_POLICY_TYPES`, without the statements that cannot be computed. Throws Unresolved. */
function addQueuePolicy(read: StackReader, id: string, { Queue, Queues, PolicyDocument }: Table): void {
  const { intrinsics, plan } = read;
  const written = intrinsics.branch(PolicyDocument);
  const text = asText(written);
  const { Statement } = tableOf(text === undefined ? written : tryJson(text));
  const statements = [intrinsics.branch(Statement ?? unresolved('its PolicyDocument has no Statement'))]
    .flat()
    .map((one, i) => read.attempt(`${id}.PolicyDocument.Statement[${i}]`, () => intrinsics.value(one)))
    .filter(isTable);
  if (statements.length === 0) return;
  for (const queue of Queue === undefined ? listOf(intrinsics.branch(Queues)) : [Queue]) {
    const url = asText(read.attempt(id, () => intrinsics.value(queue)));
    if (url !== undefined) plan.extendPolicy(id, url.replace(/.*[:/]/, ''), statements);
  }
}

/** The parameters without a value that parts of a template need. Computing a value stops at the first of them. */
function missingParameters({ intrinsics, source }: Stack, parts: readonly unknown[]): string[] {
  const names = new Set<string>();
  /** A set, so that each condition, and each value that YAML's aliases repeat, is visited once. */
  const waiting = new Set(parts);
  const attempt = <T>(compute: () => T): T | undefined => {
    try {
      return compute();
    } catch (error) {
      if (!(error instanceof Unresolved)) throw error;
      if (error.parameter !== undefined) names.add(error.parameter);
      return undefined;
    }
  };
  const partsOf = (written: unknown): readonly unknown[] => {
    const [name, argument] = callOf(written) ?? [];
    const [first, yes, no] = listOf(argument);
    const { Condition = name === 'If' || name === 'Condition' ? first : undefined } = tableOf(written);
    const condition = tableOf(source.template['Conditions'])[asText(Condition) ?? ''];
    const isTrue = condition === undefined ? undefined : attempt(() => intrinsics.condition(Condition));
    if (name === 'If') return isTrue === undefined ? [condition, yes, no] : [isTrue ? yes : no];
    // A resource that is not created needs nothing.
    if (isTrue === false) return [];
    if (name === 'Ref' || name === 'ImportValue') attempt(() => intrinsics.value(written));
    const variables = name === 'Sub' ? (asText(first)?.match(/(?<=\$\{)\w+(?=\})/g) ?? []) : [];
    return [
      condition,
      ...variables.filter((one) => !Object.hasOwn(tableOf(yes), one)).map((Ref) => ({ Ref })),
      ...(Array.isArray(written) ? listOf(written) : Object.values(tableOf(written))),
    ];
  };
  for (const written of waiting) for (const part of partsOf(written)) waiting.add(part);
  return [...names];
}
