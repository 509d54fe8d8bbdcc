import { basename } from 'node:path';
import { asBoolean, asNumber, asText } from '../../kit/files/scalars.js';
import { closestName, didYouMean } from '../../kit/files/suggest.js';
import type { ImportOptions } from '../../kit/importer.js';
import { isTable, type Table } from '../../kit/schemas/read.js';
import { filterCriteriaOf, isFilterKey, lostFilterKey, unfiltered } from './filters.js';
import { LAMBDA_FUNCTION, readFunction, SAM_FUNCTION } from './functions.js';
import {
  defaultRegion,
  Intrinsics,
  listOf,
  QUEUE,
  tableOf,
  TOPIC,
  Unresolved,
  unresolved,
  type Stack,
} from './intrinsics.js';
import { nameInArn, type Plan } from './plan.js';

const SUBSCRIPTION = 'AWS::SNS::Subscription';
const EVENT_SOURCE = 'AWS::Lambda::EventSourceMapping';
/** In the order in which they are imported. */
const TYPES: readonly string[] = [QUEUE, TOPIC, SUBSCRIPTION, EVENT_SOURCE, SAM_FUNCTION];
const RESOURCE_KEYS =
  /^(Type|Properties|Condition|DependsOn|Metadata|Description|Connectors|IgnoreGlobals|(Deletion|Creation|Update|UpdateReplace)Policy)$/;

const MISPLACED = 'it is not under Properties';
const NO_OPTION = 'triggers have no such option';

export function isTemplate(data: unknown): data is Table {
  const { AWSTemplateFormatVersion, Resources } = tableOf(data);
  const isResource = (resource: unknown): boolean =>
    asText(tableOf(resource)['Type'])?.includes('::') === true;
  return AWSTemplateFormatVersion !== undefined || Object.values(tableOf(Resources)).some(isResource);
}

/** Imports a CloudFormation, SAM or CDK-synthesized template. */
export function importTemplate(path: string, template: Table, options: ImportOptions, plan: Plan): void {
  const { parameters } = options;
  // The CDK names a template after its stack.
  const name = parameters.get('AWS::StackName') ?? /^([\w-]+)\.template\.json$/i.exec(basename(path))?.[1];
  if (name === undefined && /(Queue|Topic)Name":[^:]*:[^:]*AWS::StackName/.test(JSON.stringify(template)))
    plan.note('AWS::StackName', 'the stack is called local. Rename it with --parameter AWS::StackName=NAME');
  const stack = { name: name ?? 'local', region: defaultRegion(options), parameters, invokesByName: false };
  importResources(template, stack, plan);
}

export function importResources(template: Table, stack: Stack, plan: Plan): void {
  const byType = new Map<string, [string, Table][]>();
  for (const [id, resource] of Object.entries(tableOf(template['Resources']))) {
    const type = asText(tableOf(resource)['Type']);
    if (type === undefined) plan.skip(id, 'it has no Type. Loops and macros are not expanded');
    else if (byType.has(type)) byType.get(type)?.push([id, tableOf(resource)]);
    else byType.set(type, [[id, tableOf(resource)]]);
  }
  const intrinsics = new Intrinsics(template, stack);
  for (const [id, resource] of [SAM_FUNCTION, LAMBDA_FUNCTION].flatMap((type) => byType.get(type) ?? [])) {
    const definition = readFunction(id, resource, template, intrinsics);
    for (const name of intrinsics.functionNames(id)) plan.functions.define(name, definition);
  }
  const importer = new Resources(intrinsics, plan);
  for (const type of TYPES)
    for (const [id, resource] of byType.get(type) ?? []) importer.add(id, type, resource);
  for (const [type, resources] of byType) {
    if (TYPES.includes(type) && type !== SAM_FUNCTION) continue;
    plan.skip(`${resources.map(([id]) => id).join(', ')} (${type})`, reasonFor(type));
  }
}

function reasonFor(type: string): string {
  if (/^AWS::(SQS|SNS)::\w+Policy$/.test(type)) return 'Polymq does not evaluate IAM policies';
  if (/::(Stack|Application)$/.test(type)) return "import the nested stack's template too";
  if (type.endsWith('::Function')) return 'Polymq does not run functions, but its triggers can call them';
  const meant = /^AWS::S[QN]S:/i.test(type) ? closestName(type, TYPES) : undefined;
  return `not a queue, a topic or a subscription${didYouMean(meant)}`;
}

/** Adds resources to a plan. A property that cannot be computed is skipped with a note, and so is a resource that needs it. */
class Resources {
  readonly #intrinsics: Intrinsics;
  readonly #plan: Plan;

  constructor(intrinsics: Intrinsics, plan: Plan) {
    this.#intrinsics = intrinsics;
    this.#plan = plan;
  }

  add(id: string, type: string, resource: Table): void {
    this.#attempt(id, () => {
      const strays = Object.fromEntries(Object.entries(resource).filter(([key]) => !RESOURCE_KEYS.test(key)));
      this.#skipAll(id, strays, MISPLACED, { mayHaveFilter: type === SUBSCRIPTION || type === EVENT_SOURCE });
      const { Condition, Properties } = resource;
      if (Condition !== undefined && Condition !== null && !this.#intrinsics.condition(Condition))
        unresolved(`its condition ${asText(Condition)} is false`);
      const properties = tableOf(this.#intrinsics.branch(Properties));
      if (type === QUEUE) this.#queue(id, properties);
      else if (type === TOPIC) this.#topic(id, properties);
      else if (type === SUBSCRIPTION) this.#subscription(id, properties);
      else if (type === EVENT_SOURCE) this.#trigger(id, properties);
      else this.#events(id, properties);
    });
  }

  #attempt<T>(place: string, compute: () => T): T | undefined {
    try {
      return compute();
    } catch (error) {
      if (!(error instanceof Unresolved)) throw error;
      this.#plan.skip(place, error.message);
      return undefined;
    }
  }

  /** The properties that can be computed, except those named. */
  #values(place: string, properties: Table, ...except: readonly string[]): Table {
    return Object.fromEntries(
      Object.entries(properties)
        .filter(([key]) => !except.includes(key))
        .map(([key, value]) => [key, this.#attempt(`${place}.${key}`, () => this.#intrinsics.value(value))]),
    );
  }

  /** Like `#values`, but throws Unresolved if a filter cannot be computed. */
  #valuesWithFilter(place: string, properties: Table, ...except: readonly string[]): Table {
    for (const key of Object.keys(properties).filter(isFilterKey))
      if (this.#attempt(`${place}.${key}`, () => [this.#intrinsics.value(properties[key])]) === undefined)
        unresolved(unfiltered(key));
    return this.#values(place, properties, ...except);
  }

  /** Notes that these properties are skipped. Throws Unresolved if one of them is a filter. */
  #skipAll(place: string, properties: Table, reason: string, { mayHaveFilter = true } = {}): void {
    for (const key of Object.keys(properties)) this.#plan.skip(`${place}.${key}`, reason);
    const lost = mayHaveFilter ? lostFilterKey(properties) : undefined;
    if (lost !== undefined) unresolved(unfiltered(lost));
  }

  #name(id: string): string {
    return this.#intrinsics.nameOf(id, (property, reason) =>
      this.#plan.skip(
        `${id}.${property}`,
        property.endsWith('Name') ? `${reason}. The name is now ${id}` : reason,
      ),
    );
  }

  #tags(id: string, written: unknown): Table {
    const place = `${id}.Tags`;
    const tags = this.#attempt(place, () => this.#intrinsics.branch(written));
    if (isTable(tags)) return this.#values(place, tags);
    const pairOf = (tag: unknown): [string, unknown][] => {
      const pair = this.#intrinsics.value(tag);
      return pair === undefined
        ? []
        : [[this.#intrinsics.text(tableOf(pair)['Key']), tableOf(pair)['Value']]];
    };
    return Object.fromEntries(
      listOf(tags).flatMap((tag, i) => this.#attempt(`${place}[${i}]`, () => pairOf(tag)) ?? []),
    );
  }

  #queue(id: string, properties: Table): void {
    const attributes = this.#values(id, properties, 'QueueName', 'FifoQueue', 'Tags');
    this.#plan.queue({
      place: id,
      name: this.#name(id),
      attributes,
      tags: this.#tags(id, properties['Tags']),
    });
  }

  #topic(id: string, properties: Table): void {
    const attributes = this.#values(id, properties, 'TopicName', 'FifoTopic', 'Tags', 'Subscription');
    this.#plan.topic({
      place: id,
      name: this.#name(id),
      attributes,
      tags: this.#tags(id, properties['Tags']),
    });
    for (const [index, inline] of listOf(this.#intrinsics.branch(properties['Subscription'])).entries()) {
      const place = `${id}.Subscription[${index}]`;
      this.#attempt(place, () => {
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
      attributes: this.#valuesWithFilter(place, properties, 'Protocol', 'Endpoint', 'TopicArn', 'Region'),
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
    } = this.#valuesWithFilter(place, properties, 'EventSourceArn', 'FunctionName');
    const { MaximumConcurrency, ...otherScaling } = tableOf(ScalingConfig);
    const number = (value: unknown): unknown => asNumber(value) ?? asText(value);
    this.#skipAll(place, others, NO_OPTION);
    this.#skipAll(`${place}.ScalingConfig`, otherScaling, NO_OPTION);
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

  /** The SQS and SNS events of a SAM function. */
  #events(id: string, { Events }: Table): void {
    for (const [name, event] of Object.entries(tableOf(this.#intrinsics.branch(Events))))
      this.#attempt(`${id}.Events.${name}`, () =>
        this.#event(id, name, tableOf(this.#intrinsics.branch(event))),
      );
  }

  #event(id: string, name: string, { Type, Properties, ...strays }: Table): void {
    const place = `${id}.Events.${name}`;
    const FunctionName = { Ref: id };
    const type = asText(Type) ?? '';
    if (!/^S[QN]S$/i.test(type)) unresolved('only SQS and SNS events are imported');
    if (type !== type.toUpperCase()) unresolved(`its Type must be written ${type.toUpperCase()}`);
    this.#skipAll(place, strays, MISPLACED);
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
    const { QueueArn = `${id}${name}Queue`, ...options } = tableOf(SqsSubscription);
    if (!isTable(SqsSubscription)) this.#plan.queue({ place, name: `${id}${name}Queue` });
    this.#subscription(place, { ...subscription, Protocol: 'sqs', Endpoint: QueueArn });
    // These two only serve the queue's IAM policy.
    const used = Object.entries(options).filter(
      ([key]) => key !== 'QueueUrl' && key !== 'QueuePolicyLogicalId',
    );
    this.#trigger(place, { ...Object.fromEntries(used), EventSourceArn: QueueArn, FunctionName });
  }
}

/** The name in a queue's ARN or URL. */
function queueIn(reference: string): string {
  return reference.split(/[:/]/).at(-1) ?? '';
}

/** The name in a function's ARN, without an alias or a version. */
function functionIn(reference: string): string {
  return reference.replace(/^.*:function:/, '').replace(/:.*/, '');
}
