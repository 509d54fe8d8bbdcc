import { stringifyExactJson } from '../../../base/exact-json.ts';
import { ExpansionBudget } from '../../../input/files/expansion.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { parameterFlag } from '../../kit/import-notes.ts';
import type { ImportOptions } from '../../kit/importer.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { functionIn } from './planned-functions.ts';

export const QUEUE = 'AWS::SQS::Queue';
export const TOPIC = 'AWS::SNS::Topic';
export const EVENT_BUS = 'AWS::Events::EventBus';
const ARCHIVE = 'AWS::Events::Archive';
export const NESTED_STACK = /^AWS::(CloudFormation::Stack|Serverless::Application)$/;
export const DEFAULT_REGION = 'us-east-1';
export const DEFAULT_ACCOUNT = '000000000000';
/** Stands in for a function's version, or for an alias whose name is not known. Polymq calls a function by its name alone. */
export const ANY_VERSION = '1';
/** Stands in for a value that an earlier step could not compute: `{ [UNRESOLVED]: reason }`. */
export const UNRESOLVED = '!Unresolved';

/** Levels of nested functions and references. */
const DEPTH_MAX = 100;
/** The cost of one function call, apart from its arguments and its result. */
const CALL_STEPS = 10;
const GENERATED_NAME_CHARS_MAX = 75;
const EVENT_NAME_CHARS_MAX = 48;

/** The types of EventBridge and Scheduler, each with the service and the resource type in its ARN. */
const EVENT_ARNS: ReadonlyMap<string, readonly [service: string, type: string]> = new Map([
  [EVENT_BUS, ['events', 'event-bus']],
  ['AWS::Events::Rule', ['events', 'rule']],
  [ARCHIVE, ['events', 'archive']],
  ['AWS::Events::Connection', ['events', 'connection']],
  ['AWS::Events::ApiDestination', ['events', 'api-destination']],
  ['AWS::Scheduler::ScheduleGroup', ['scheduler', 'schedule-group']],
  ['AWS::Scheduler::Schedule', ['scheduler', 'schedule/default']],
]);

const NAME_PROPERTIES: ReadonlyMap<string, string> = new Map([
  ...[...EVENT_ARNS.keys()].map((type) => [type, 'Name'] as const),
  [ARCHIVE, 'ArchiveName'],
  [QUEUE, 'QueueName'],
  [TOPIC, 'TopicName'],
]);

/** A generated name that fits every resource of EventBridge and Scheduler. It keeps its end, where the CDK puts a hash. */
export function shortEventName(name: string): string {
  return name.length <= EVENT_NAME_CHARS_MAX
    ? name
    : name.slice(0, EVENT_NAME_CHARS_MAX - 12) + name.slice(-12);
}

/** A value cannot be computed without AWS. The message says why. */
export class Unresolved extends Error {
  /** The name with which `--parameter` could give the value. */
  readonly parameter: string | undefined;

  constructor(reason: string, parameter?: string) {
    super(reason);
    this.parameter = parameter;
  }
}

export function tableOf(value: unknown): Table {
  return isTable(value) ? value : {};
}

/** The function that a value calls, without its `Fn::` or `!`, and the argument. Undefined: it is a literal. */
export function callOf(value: unknown): readonly [name: string, argument: unknown] | undefined {
  const [entry, second] = Object.entries(tableOf(value));
  const name = /^(?:Fn::|!|(?=Ref$))(.+)/.exec(entry?.[0] ?? '')?.[1];
  return name === undefined || second !== undefined ? undefined : [name, entry?.[1]];
}

/** Whether a value is the call of an intrinsic function. */
export function isCall(value: unknown): boolean {
  return callOf(value) !== undefined;
}

export function environmentRegion({ environment, isPrivate }: ImportOptions): string | undefined {
  if (isPrivate === true) return undefined;
  return [environment['AWS_REGION'], environment['AWS_DEFAULT_REGION']].find(Boolean);
}

/** The property that names a resource of this type. Undefined for the types that are not imported under a name. */
export function nameProperty(type: string | undefined): string | undefined {
  return NAME_PROPERTIES.get(type ?? '');
}

interface StackFacts {
  readonly name: string;
  readonly region: string;
  /** The values that the user gave. In a nested stack they do not replace a default. */
  readonly parameters: ReadonlyMap<string, string>;
  readonly isNested: boolean;
  readonly invokesByName: boolean;
  /** All stacks of an import share it, because a cycle can run through several. */
  readonly nesting: { depth: number };
}

/** What a template gets from the stacks around it. The methods throw Unresolved. */
export interface Deployment {
  /** The value that the parent stack gives a parameter. */
  passed(parameter: string): string | undefined;
  exported(name: string): string | undefined;
  nestedOutput(id: string, name: string): string;
  /** The name of a resource that has none. */
  generatedName(id: string): string;
}

/** Computes the intrinsic functions of a CloudFormation template. Its methods throw Unresolved. */
export class Intrinsics {
  readonly #template: Table;
  readonly #stack: StackFacts;
  readonly #deployment: Deployment;
  readonly #pseudo: ReadonlyMap<string, string>;
  readonly #conditions = new Map<string, boolean>();
  readonly #budget = new ExpansionBudget('functions');

  constructor(template: Table, stack: StackFacts, deployment: Deployment) {
    this.#deployment = deployment;
    this.#template = template;
    this.#stack = stack;
    const account = stack.parameters.get('AWS::AccountId') ?? DEFAULT_ACCOUNT;
    this.#pseudo = new Map([
      ['AWS::AccountId', account],
      ['AWS::Partition', 'aws'],
      ['AWS::Region', stack.region],
      ['AWS::StackName', stack.name],
      ['AWS::StackId', `arn:aws:cloudformation:${stack.region}:${account}:stack/${stack.name}/local`],
      ['AWS::URLSuffix', 'amazonaws.com'],
    ]);
  }

  /** The value with all functions applied. `AWS::NoValue` gives undefined, and removes a key or an item. */
  value(written: unknown): unknown {
    try {
      if (++this.#stack.nesting.depth > DEPTH_MAX)
        throw new ContentError(
          `names or conditions refer to each other in a cycle, or values are nested more than ${DEPTH_MAX} levels deep`,
        );
      const call = callOf(written);
      if (call !== undefined) {
        this.#budget.spend(CALL_STEPS);
        const result = this.#call(...call);
        this.#budget.spendOn(result);
        return result;
      }
      this.#budget.spendOn(asText(written));
      if (Array.isArray(written))
        return written.map((item) => this.value(item)).filter((item) => item !== undefined);
      if (asText(written)?.includes('{{resolve:') === true)
        throw new Unresolved('dynamic references need AWS');
      if (!isTable(written)) return written;
      const entries = Object.entries(written).map(([key, item]) => [key, this.value(item)] as const);
      return Object.fromEntries(entries.filter(([, item]) => item !== undefined));
    } finally {
      this.#stack.nesting.depth--;
    }
  }

  text(written: unknown): string {
    const text = asText(this.value(written));
    if (text === undefined) throw new Unresolved('a value is missing, or is not text');
    return text;
  }

  /** Follows `If` at the top of a value, and computes nothing inside the chosen branch. */
  branch(written: unknown): unknown {
    const [name, argument] = callOf(written) ?? [];
    if (name === undefined) return written;
    if (name !== 'If') return this.value(written);
    const [condition, yes, no] = listOf(argument);
    return this.branch(this.condition(condition) ? yes : no);
  }

  /** False if a property is absent or `AWS::NoValue`, and true also if that cannot be computed. */
  mayBeSet(written: unknown): boolean {
    try {
      return (this.branch(written) ?? undefined) !== undefined;
    } catch (error) {
      if (error instanceof Unresolved) return true;
      throw error;
    }
  }

  condition(written: unknown): boolean {
    const name = this.text(written);
    return this.#conditions.getOrInsertComputed(name, () => this.#truth(this.#entry('Conditions', name)));
  }

  /** Whether a resource or an output has a `Condition` that is false. */
  isSwitchedOff({ Condition }: Table): boolean {
    return Condition !== undefined && Condition !== null && !this.condition(Condition);
  }

  /** The name of a resource. Without one that can be computed, it is the logical id, and `why` hears the reason. */
  nameOf(id: string, why?: (property: string, reason: string) => void): string {
    const { Type, Properties } = tableOf(this.#entry('Resources', id));
    const kind = asText(Type) === QUEUE ? 'Queue' : 'Topic';
    const attempt = (property: string): unknown => {
      try {
        return this.value(tableOf(Properties)[property]);
      } catch (error) {
        if (!(error instanceof Unresolved)) throw error;
        why?.(property, error.message);
        return undefined;
      }
    };
    const given = asText(attempt(nameProperty(asText(Type)) ?? '')) ?? '';
    if (EVENT_ARNS.has(asText(Type) ?? ''))
      return given === '' ? shortEventName(this.#deployment.generatedName(id)) : given;
    const name = given === '' ? this.#deployment.generatedName(id).slice(0, GENERATED_NAME_CHARS_MAX) : given;
    return asBoolean(attempt(`Fifo${kind}`)) === true && !name.endsWith(FIFO_SUFFIX)
      ? name + FIFO_SUFFIX
      : name;
  }

  /** The names by which the template can refer to a function: its logical id, and its FunctionName if that can be computed. */
  functionNames(id: string): readonly string[] {
    const { Properties } = tableOf(this.#entry('Resources', id));
    try {
      return [id, this.text(tableOf(Properties)['FunctionName'] ?? id)];
    } catch (error) {
      if (error instanceof Unresolved) return [id];
      throw error;
    }
  }

  #entry(section: string, name: string): unknown {
    const entries = tableOf(this.#template[section]);
    if (Object.hasOwn(entries, name)) return entries[name];
    throw new Unresolved(`${name} is not among the template's ${section}`);
  }

  #truth(written: unknown): boolean {
    const named = tableOf(written)['Condition'];
    return asBoolean(this.value(named === undefined ? written : { '!Condition': named })) === true;
  }

  #call(name: string, argument: unknown): unknown {
    const [first, second, third, fourth] = listOf(argument);
    switch (name) {
      case 'Ref':
        return this.#ref(this.text(argument));
      case 'GetAtt':
        return this.#attribute(
          listOf(argument)
            .map((part) => this.text(part))
            .join('.'),
        );
      case 'Sub':
        return this.#substitute(this.text(first), tableOf(second));
      case 'Join':
        return this.#join(this.text(first), listOf(this.value(second)));
      case 'Split':
        return this.text(second).split(this.text(first));
      case 'Select':
        return (
          listOf(this.value(second))[asNumber(this.value(first)) ?? -1] ??
          unresolved('Select finds no such item')
        );
      case 'FindInMap': {
        const top = tableOf(tableOf(this.#entry('Mappings', this.text(first)))[this.text(second)]);
        const found = top[this.text(third)] ?? tableOf(fourth)['DefaultValue'];
        return this.value(
          found ??
            unresolved(`the mapping ${this.text(first)} has no ${this.text(second)}.${this.text(third)}`),
        );
      }
      case 'If':
        return this.value(this.condition(first) ? second : third);
      case 'Condition':
        return this.condition(argument);
      case 'Equals':
        return this.text(first) === this.text(second);
      case 'Not':
        return !this.#truth(first);
      case 'And':
        return listOf(argument).every((part) => this.#truth(part));
      case 'Or':
        return listOf(argument).some((part) => this.#truth(part));
      case 'ToJsonString':
        return stringifyExactJson(this.value(argument));
      case 'ImportValue': {
        const exported = this.text(argument);
        const found = this.#stack.parameters.get(exported) ?? this.#deployment.exported(exported);
        return (
          found ?? this.#given(exported, 'is an export of another stack, whose template can be imported too')
        );
      }
      default:
        return unresolved(`!${name}` === UNRESOLVED ? String(argument) : `Fn::${name} is not supported`);
    }
  }

  #join(separator: string, parts: readonly unknown[]): string {
    this.#budget.spendChars(separator.length * parts.length);
    return parts.map((part) => this.text(part)).join(separator);
  }

  #given(name: string, problem: string): string {
    return (
      this.#stack.parameters.get(name) ??
      unresolved(`${name} ${problem}. Give it with ${parameterFlag(name)}`, name)
    );
  }

  #ref(name: string): unknown {
    if (name === 'AWS::NoValue') return undefined;
    const parameters = tableOf(this.#template['Parameters']);
    if (!Object.hasOwn(parameters, name)) return this.#pseudo.get(name) ?? this.#attribute(name);
    const { Type = 'String', Default } = tableOf(parameters[name]);
    const type = this.text(Type);
    const isStored = type.startsWith('AWS::SSM::Parameter::Value');
    const isGiven = !this.#stack.isNested && this.#stack.parameters.has(name);
    const value =
      (isStored ? undefined : this.#deployment.passed(name)) ??
      (isStored || Default === undefined || Default === null || isGiven
        ? this.#given(name, isStored ? 'is stored in SSM' : 'has no default')
        : this.text(Default));
    return type.includes('List') ? value.split(',').map((item) => item.trim()) : value;
  }

  /** `reference` is `Id.Attribute`, or `Id` for what `Ref` returns. */
  #attribute(reference: string): string {
    const [id = '', attribute = 'Ref', output = ''] = this.#withoutSamAlias(reference).split('.');
    const resource = tableOf(this.#entry('Resources', id));
    const properties = tableOf(resource['Properties']);
    const type = this.text(resource['Type']);
    const { region, invokesByName } = this.#stack;
    const account = String(this.#pseudo.get('AWS::AccountId'));
    if (type === QUEUE || type === TOPIC) {
      const name = this.nameOf(id);
      if (attribute.endsWith('Name')) return name;
      if (type === TOPIC) return `arn:aws:sns:${region}:${account}:${name}`;
      if (attribute === 'Arn') return `arn:aws:sqs:${region}:${account}:${name}`;
      return `https://sqs.${region}.amazonaws.com/${account}/${name}`;
    }
    const [service, arnType] = EVENT_ARNS.get(type) ?? [];
    if (service !== undefined)
      return attribute.startsWith('Arn')
        ? `arn:aws:${service}:${region}:${account}:${arnType}/${this.nameOf(id)}`
        : this.nameOf(id);
    if (NESTED_STACK.test(type) && attribute === 'Outputs') return this.#deployment.nestedOutput(id, output);
    const arnOf = (name: string): string => `arn:aws:lambda:${region}:${account}:function:${name}`;
    if (/^AWS::Lambda::(Alias|Version)$/.test(type))
      return attribute === 'Version'
        ? ANY_VERSION
        : arnOf(
            `${functionIn(this.text(properties['FunctionName']))}:${this.#qualifier(properties['Name'])}`,
          );
    if (!/^AWS::(Lambda|Serverless)::Function$/.test(type))
      return unresolved(`it refers to ${id} (${type}), which only AWS can create`);
    const name = invokesByName ? this.text(properties['FunctionName'] ?? id) : id;
    if (attribute === 'Alias') return arnOf(`${name}:${this.#qualifier(properties['AutoPublishAlias'])}`);
    if (attribute === 'Version') return output === 'Version' ? ANY_VERSION : arnOf(`${name}:${ANY_VERSION}`);
    return attribute === 'Ref' ? name : arnOf(name);
  }

  /** SAM gives the `AutoPublishAlias` `live` of the function `Worker` the logical id `WorkerAliaslive`. That becomes `Worker.Alias`. */
  #withoutSamAlias(reference: string): string {
    const resources = tableOf(this.#template['Resources']);
    const [id = ''] = reference.split('.');
    const owner = /^(\w+)Alias\w/.exec(id)?.[1];
    if (owner === undefined || Object.hasOwn(resources, id)) return reference;
    return asText(tableOf(resources[owner])['Type']) === 'AWS::Serverless::Function'
      ? `${owner}.Alias`
      : reference;
  }

  #qualifier(aliasName: unknown): string {
    try {
      return this.text(aliasName);
    } catch (error) {
      if (error instanceof Unresolved) return ANY_VERSION;
      throw error;
    }
  }

  #substitute(text: string, variables: Table): string {
    return text.replace(/\$\{([^{}]*)\}/g, (_, written: string) => {
      const name = written.trim();
      this.#budget.spend(CALL_STEPS);
      if (name.startsWith('!')) return `\${${name.slice(1)}}`;
      if (Object.hasOwn(variables, name)) return this.text(variables[name]);
      return this.text(name.includes('.') ? this.#attribute(name) : this.#ref(name));
    });
  }
}

export function listOf(value: unknown): readonly unknown[] {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) ? value : [value];
}

export function unresolved(reason: string, parameter?: string): never {
  throw new Unresolved(reason, parameter);
}
