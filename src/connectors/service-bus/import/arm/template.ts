import { ExpansionBudget } from '../../../../input/files/expansion.ts';
import { tryJson } from '../../../../input/files/json.ts';
import { ContentError } from '../../../../input/files/problem.ts';
import { isTable, type Table } from '../../../../input/schemas/read.ts';
import { missingParametersNote, otherResourcesNote } from '../../../kit/import-notes.ts';
import { NotKnown, notKnown, orUnknown } from '../../../kit/not-known.ts';
import type { EntityKind } from '../../entities/entity.ts';
import type { Plan } from '../plan.ts';
import { refuseMisplacedRule, declaredRule } from '../rules.ts';
import { Scope, type Bindings } from './scope.ts';
import { allKnown, field, flagOf, gapFor, known, tableOf, convertToString, withoutGaps } from './values.ts';

const NAMESPACES = 'microsoft.servicebus/namespaces';
const DEPLOYMENTS = 'microsoft.resources/deployments';
/** In the order in which they are imported. */
const KINDS: ReadonlyMap<string, EntityKind | 'rule'> = new Map([
  [`${NAMESPACES}/queues`, 'queue'],
  [`${NAMESPACES}/topics`, 'topic'],
  [`${NAMESPACES}/topics/subscriptions`, 'subscription'],
  [`${NAMESPACES}/topics/subscriptions/rules`, 'rule'],
]);
/** What an exported template says about an entity's state, and what has no effect. */
const READ_ONLY =
  /^(path|name|createdAt|updatedAt|accessedAt|countDetails|\w+Count|sizeInBytes|entityAvailabilityStatus|isClientAffine|clientAffineProperties)$/i;
const RESOURCE_STEPS = 20;
const MENTION = /\b(parameters|variables)\(\s*'([^']+)'/gi;

export interface GivenParameters {
  /** The `parameters` of parameters files. A later file wins. */
  readonly files: readonly Table[];
  /** From the command line. They win over the files. */
  readonly texts: ReadonlyMap<string, string>;
}

/** A resource as it is written, in one turn of the loops around it. */
interface Site {
  readonly scope: Scope;
  readonly bindings: Bindings;
  readonly parentType: string;
  readonly parentName: string;
}

interface Found {
  readonly kind: EntityKind | 'rule';
  readonly place: string;
  readonly namespace: string;
  /** Without the namespace. */
  readonly names: readonly string[];
  readonly properties: unknown;
}

/** Reads the Service Bus resources of an ARM template. Throws ContentError, also if a rule of an imported subscription is unknown. */
export function importTemplate(template: Table, given: GivenParameters, plan: Plan): void {
  const scope = new Scope(
    template,
    (name, declaration) => parameterOf(name, declaration, given),
    new ExpansionBudget('expressions'),
  );
  const reader = new TemplateReader(plan);
  reader.resources(template, { scope, bindings: new Map(), parentType: '', parentName: '' });
  plan.missingParameters = missingParameters(template, given);
  try {
    reader.finish();
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    const all = missingParametersNote([error.message], plan.missingParameters);
    throw all === undefined ? error : new ContentError(`${error.message}. ${all}`);
  }
}

/** The parameters without a value that the Service Bus resources mention, themselves or through variables. */
function missingParameters(template: Table, given: GivenParameters): string[] {
  const mentioned = new Set<string>();
  const parts = new Set(
    Object.values(field(template, 'resources') ?? []).filter((one) =>
      /Microsoft\.ServiceBus\//i.test(JSON.stringify(one)),
    ),
  );
  for (const part of parts)
    for (const [, section = '', name = ''] of JSON.stringify(part ?? null).matchAll(MENTION)) {
      const definition = field(field(template, section), name);
      parts.add(definition);
      if (section.toLowerCase() === 'parameters') mentioned.add(name.toLowerCase());
    }
  const declared = field(template, 'parameters');
  return Object.entries(isTable(declared) ? declared : {})
    .filter(([name]) => mentioned.has(name.toLowerCase()))
    .filter(([, one]) => field(one, 'defaultValue') === undefined && field(one, 'nullable') !== true)
    .flatMap(([name, one]) => (parameterOf(name, one, given) === undefined ? name : []));
}

function parameterOf(name: string, declaration: unknown, { files, texts }: GivenParameters): unknown {
  const text = field(Object.fromEntries(texts), name);
  if (typeof text === 'string') {
    const type = field(declaration, 'type');
    if (typeof type === 'string' && /string$/i.test(type)) return text;
    return tryJson(text) ?? text;
  }
  const entry = files.map((file) => field(file, name)).findLast(isTable);
  return field(entry, 'reference') === undefined
    ? field(entry, 'value')
    : new NotKnown(`the parameter ${name} is in a key vault`);
}

/** Whether the resource is known not to be created, because of its `condition` or an empty `copy` loop. */
function isSwitchedOff(resource: Table, { scope, bindings }: Site): boolean {
  const copy = field(resource, 'copy');
  const isOff = orUnknown(() =>
    (copy === undefined ? [bindings] : scope.turns(copy, bindings, '')).every(
      (turn) => !flagOf(scope.value(field(resource, 'condition'), turn) ?? true),
    ),
  );
  return isOff === true;
}

class TemplateReader {
  readonly #plan: Plan;
  readonly #found: Found[] = [];
  readonly #others: string[] = [];

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  /** The resources of a template or of a resource: a list, or an object with symbolic names. */
  resources(owner: unknown, site: Site): void {
    const all = field(owner, 'resources') ?? [];
    if (typeof all !== 'object') throw new ContentError('resources must be a list or an object');
    for (const resource of Object.values(all).filter(isTable)) {
      const written = field(resource, 'type');
      const own = typeof written === 'string' ? written : '';
      const type = own.includes('.') ? own.toLowerCase() : `${site.parentType}/${own.toLowerCase()}`;
      if (field(resource, 'existing') === true) continue;
      if (type !== DEPLOYMENTS && type !== NAMESPACES && !KINDS.has(type)) {
        if (isSwitchedOff(resource, site)) continue;
        if (type.startsWith(`${NAMESPACES}/topics/subscriptions/`))
          throw new ContentError(`${own}: the rule cannot be understood: its type must end with rules`);
        this.#others.push(own);
        continue;
      }
      const result = orUnknown(() => this.#resource(resource, type, site));
      if (!(result instanceof NotKnown)) continue;
      const place = `${own} ${String(field(resource, 'name')).slice(0, 200)}`;
      if (
        type.endsWith('/rules') ||
        (/"type":"([^"]*\/)?rules"/i.test(JSON.stringify(resource)) && type === DEPLOYMENTS)
      )
        this.#found.push({ kind: 'rule', place, namespace: '', names: [], properties: result });
      else this.#plan.skip(place, result.message);
    }
  }

  finish(): void {
    const subscriptions = new Set<string>();
    for (const kind of KINDS.values())
      for (const found of this.#found.filter((one) => one.kind === kind)) {
        const { place, namespace, names, properties } = found;
        this.#plan.namespace = namespace;
        const [first = '', second = '', third = ''] = names;
        const unknown = orUnknown(() => names.slice(0, 2).map(known));
        if (kind === 'rule')
          this.#rule(
            found,
            unknown instanceof NotKnown || names.length === 0 ? subscriptions.size > 0 : true,
            third,
          );
        else if (unknown instanceof NotKnown) this.#plan.skip(place, unknown.message);
        else if (kind !== 'subscription')
          this.#plan.entity(place, kind, { name: first }, this.#settings(place, properties));
        else {
          subscriptions.add(place);
          this.#plan.entity(place, kind, { name: second, topic: first }, this.#settings(place, properties));
        }
      }
    const isMessaging = (type: string): boolean => /ServiceBus|EventGrid|EventHub|^[^.]*$/i.test(type);
    for (const type of this.#others.filter(isMessaging))
      this.#plan.skip(type, 'not a queue, a topic, a subscription or a rule');
    const unrelated = this.#others.filter((type) => !isMessaging(type));
    if (unrelated.length > 0) this.#plan.sumUp(otherResourcesNote(unrelated));
  }

  #resource(resource: Table, type: string, site: Site): void {
    const { scope } = site;
    const copy = field(resource, 'copy');
    for (const bindings of copy === undefined ? [site.bindings] : scope.turns(copy, site.bindings, '')) {
      scope.budget.spend(RESOURCE_STEPS);
      const value = (name: string): unknown => scope.value(field(resource, name), bindings);
      // A namespace has no effect here, and its children do not inherit its condition.
      const isCreated = type === NAMESPACES || flagOf(value('condition') ?? true);
      if (type === DEPLOYMENTS) {
        if (isCreated) this.#deployment(field(resource, 'properties'), { ...site, bindings });
        continue;
      }
      if (!isCreated && field(resource, 'resources') === undefined) continue;
      const written = value('name');
      const own =
        written instanceof NotKnown
          ? gapFor(written)
          : typeof written === 'string'
            ? written
            : convertToString(written);
      const count = type.split('/').length - 1;
      const name =
        site.parentName === '' || own.split('/').length >= count ? own : `${site.parentName}/${own}`;
      const kind = KINDS.get(type);
      if (kind !== undefined && isCreated) {
        if (name.split('/').length !== count)
          notKnown(
            orUnknown(() => known(name)) instanceof NotKnown
              ? known(name)
              : `its name must have ${count} parts`,
          );
        // A slash in an entity's name is written as a tilde.
        const names = name
          .split('/')
          .slice(1)
          .map((part, at) => (at === 0 ? part.replaceAll('~', '/') : part));
        const properties = value('properties') ?? {};
        scope.budget.spendOn(properties);
        const place = `${kind} ${names.map((part) => (orUnknown(() => known(part)) instanceof NotKnown ? '?' : part)).join('/')}`;
        this.#found.push({
          kind,
          place,
          namespace: withoutGaps(name.split('/')[0] ?? ''),
          names,
          properties,
        });
      }
      this.resources(resource, { scope, bindings, parentType: type, parentName: name });
    }
  }

  #deployment(properties: unknown, { scope, bindings }: Site): void {
    const template = field(properties, 'template');
    if (!isTable(template)) notKnown('a linked template is not followed. Import it too');
    const option = field(field(properties, 'expressionEvaluationOptions'), 'scope');
    const isInner =
      typeof option === 'string'
        ? /^inner$/i.test(option)
        : field(scope.template, 'languageVersion') !== undefined;
    const given = (name: string): unknown => {
      const all = field(properties, 'parameters');
      const entry = isTable(all)
        ? scope.value(field(all, name), bindings)
        : field(known(scope.value(all, bindings)), name);
      if (entry === undefined) return undefined;
      // Bicep passes a list that a loop builds as `copy` beside `value`.
      return field(tableOf(entry), 'reference') === undefined
        ? field(entry, 'value')
        : notKnown(`the parameter ${name} is in a key vault`);
    };
    const inner = isInner
      ? { scope: new Scope(template, given, scope), bindings: new Map() }
      : { scope, bindings };
    this.resources(template, { ...inner, parentType: '', parentName: '' });
  }

  /** `matters` is false if the rule cannot belong to an imported subscription. */
  #rule({ place, names, properties }: Found, matters: boolean, name: string): void {
    const result = orUnknown(() => allKnown([names, properties]));
    if (!(result instanceof NotKnown))
      this.#plan.rule(place, names[0] ?? '', names[1] ?? '', declaredRule(place, name, properties));
    else if (matters) throw new ContentError(`${place}: the rule cannot be understood: ${result.message}`);
    else this.#plan.skip(place, result.message);
  }

  #settings(place: string, properties: unknown): Table {
    const all = orUnknown(() => tableOf(properties));
    if (all instanceof NotKnown) this.#plan.skip(`${place}.properties`, all.message);
    return Object.fromEntries(
      Object.entries(all instanceof NotKnown ? {} : all).filter(([key, value]) => {
        if (READ_ONLY.test(key) && !/^max/i.test(key)) return false;
        refuseMisplacedRule(place, key);
        const result = orUnknown(() => allKnown(value));
        if (result instanceof NotKnown) this.#plan.skip(`${place}.${key}`, result.message);
        return !(result instanceof NotKnown);
      }),
    );
  }
}
