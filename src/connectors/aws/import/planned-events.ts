import type * as v from 'valibot';
import { BrokerError } from '../../../core/errors.ts';
import { readShape, type Table } from '../../../input/schemas/read.ts';
import { archiveDefinition, destinationDefinition, ruleDefinition } from '../config/events-schema.ts';
import { targetInput } from '../events/declared/targets.ts';
import { checkEndpoint } from '../events/destinations/auth-parameters.ts';
import { DEFAULT_BUS } from '../event-model/events/names.ts';
import { checkPattern } from '../events/patterns/pattern.ts';
import { checkTarget, readTargets, TARGETS_PER_RULE_MAX } from '../events/rule-targets.ts';
import { readTags } from '../events/tags.ts';
import { membersOf } from '../scheduler/declared/definitions.ts';
import { declaredSchedule } from '../config/scheduler-schema.ts';
import { DEFAULT_GROUP } from '../event-model/scheduler/names.ts';
import { readSettings } from '../event-model/scheduler/schedule-input.ts';
import { sendingsOf } from '../event-model/scheduler/targets.ts';
import { isRuleSchedule } from '../event-model/timing/expression.ts';
import { AwsError } from '../wire/error.ts';
import { accepted } from './attributes.ts';
import {
  authFields,
  CHECK_CONFIG,
  eventsName,
  filled,
  jsonOf,
  numberOf,
  TARGET_MEMBERS,
  targetFields,
  readNonEmptyText,
  textsOf,
} from './event-targets.ts';
import { DEFAULT_ACCOUNT, listOf, tableOf, Unresolved, unresolved } from './intrinsics.ts';
import { senderStatement } from '../shared/access/policy-statements.ts';

/** AWS's limits. */
const NAME_CHARS_MAX = { bus: 256, archive: 48, other: 64 } as const;
const DESCRIPTION_CHARS_MAX = 512;

/** The rest of the plan. */
interface Host {
  note(place: string, text: string): void;
  skip(place: string, reason: string): void;
  extendPolicy(place: string, queue: string, statements: readonly Table[]): void;
  isExpected(kind: 'bus', name: string): boolean;
  /** Makes sure that a target will exist. False: it cannot, and a note says why. */
  require(place: string, kind: 'queue' | 'topic' | 'function', name: string): boolean;
}

interface Bus {
  readonly fields: Table;
  readonly rules: Map<string, { readonly fields: Table; readonly targets: Table[] }>;
  readonly archives: Table[];
}

/**
 * The EventBridge and Scheduler resources of a plan. Each method takes the computed properties of a CloudFormation resource, with `Tags`
 * as a map, and leaves out with a note whatever would stop the broker's start. Add a resource after those that it names.
 */
export class PlannedEvents {
  readonly #host: Host;
  readonly #buses = new Map<string, Bus>();
  readonly #connections = new Map<string, Table | undefined>();
  readonly #destinations = new Map<string, Table>();
  readonly #groups = new Map<string, Table>();
  readonly #schedules = new Map<string, Table>();

  constructor(host: Host) {
    this.#host = host;
  }

  /** The lists, by their settings' keys. */
  lists(): Readonly<Record<string, readonly unknown[]>> {
    return {
      'connectors.aws.buses': [...this.#buses.values()].map(({ fields, rules, archives }) =>
        filled({
          ...fields,
          rules: [...rules.values()].map((rule) => filled({ ...rule.fields, targets: rule.targets })),
          archives,
        }),
      ),
      'connectors.aws.apiDestinations': [...this.#destinations.values()],
      'connectors.aws.scheduleGroups': [...this.#groups.values()],
      'connectors.aws.schedules': [...this.#schedules.values()],
    };
  }

  bus(place: string, { Name, Description, Tags, ...others }: Table): void {
    this.#add(place, others, () => {
      const name = newName(Name, this.#buses, NAME_CHARS_MAX.bus);
      const fields = { name, description: descriptionOf(Description), tags: this.#tags(place, Tags) };
      this.#buses.set(name, { fields, rules: new Map(), archives: [] });
    });
  }

  rule(place: string, properties: Table): void {
    const {
      Name,
      EventBusName,
      EventPattern,
      ScheduleExpression,
      State,
      Description,
      Tags,
      Targets,
      ...others
    } = properties;
    this.#add(place, others, () => {
      const busName = eventsName(EventBusName) ?? DEFAULT_BUS;
      const [pattern, schedule] = [jsonOf(EventPattern), readNonEmptyText(ScheduleExpression)];
      if ((pattern ?? schedule) === undefined) unresolved('it has neither a pattern nor a schedule');
      if (pattern !== undefined) checkPattern(pattern);
      if (schedule !== undefined && busName !== DEFAULT_BUS)
        unresolved('only the default bus has scheduled rules');
      if (schedule !== undefined && !isRuleSchedule(schedule))
        unresolved(`${schedule} is not a valid schedule of a rule`);
      const { rules } = this.#requireBus(place, busName);
      const name = newName(Name, rules);
      const about = {
        enabled: enabledOf(State),
        description: descriptionOf(Description),
        tags: this.#tags(place, Tags),
      };
      rules.set(name, { fields: { name, pattern, schedule, ...about }, targets: [] });
      for (const [i, target] of listOf(Targets).entries())
        this.target(`${place}.Targets[${i}]`, { EventBusName, Rule: name, ...tableOf(target) });
    });
  }

  /** One target of the rule `Rule` on the bus `EventBusName`. */
  target(place: string, { EventBusName, Rule, hasRole, ...target }: Table): void {
    this.#add(place, unknownMembers(target), () => {
      const [bus, name] = [eventsName(EventBusName) ?? DEFAULT_BUS, readNonEmptyText(Rule) ?? ''];
      const { targets } =
        this.#buses.get(bus)?.rules.get(name) ?? unresolved(`its rule '${name}' is not imported`);
      if (targets.length >= TARGETS_PER_RULE_MAX)
        unresolved(`a rule has at most ${TARGETS_PER_RULE_MAX} targets`);
      const fields = targetFields(target);
      if (fields['bus'] === bus)
        unresolved(
          `it would be the rule's own bus '${bus}', because an import has one account and one region`,
        );
      const checked = shaped(ruleDefinition, { bus, name, targets: [...targets, fields] }).targets ?? [];
      const all = readTargets({ Targets: checked.map((one, i) => targetInput(CHECK_CONFIG, bus, one, i)) });
      if (new Set(all.map(({ Id }) => Id)).size < all.length)
        unresolved('another target of the rule has the same id');
      for (const one of all) checkTarget(CHECK_CONFIG, one);
      if (!this.#requireTarget(place, fields, target)) return;
      targets.push(fields);
      // A declared target has no role, so the queue's policy grants what the role would.
      if (hasRole === true && typeof fields['queue'] === 'string') {
        const rule = bus === DEFAULT_BUS ? `rule/${name}` : `rule/${bus}/${name}`;
        this.#host.extendPolicy(place, fields['queue'], [senderStatement('events', rule)]);
      }
    });
  }

  archive(
    place: string,
    { ArchiveName, SourceArn, EventPattern, RetentionDays, Description, ...others }: Table,
  ): void {
    this.#add(place, others, () => {
      const taken = [...this.#buses.values()].flatMap(({ archives }) => archives.map(({ name }) => name));
      const name = newName(ArchiveName, new Set(taken), NAME_CHARS_MAX.archive);
      const [bus, pattern] = [
        eventsName(SourceArn) ?? unresolved('it has no SourceArn'),
        jsonOf(EventPattern),
      ];
      if (pattern !== undefined) checkPattern(pattern);
      const fields = {
        ...filled({
          name,
          pattern,
          retentionDays: numberOf(RetentionDays),
          description: descriptionOf(Description),
        }),
      };
      shaped(archiveDefinition, { bus, ...fields });
      this.#requireBus(place, bus).archives.push(fields);
    });
  }

  /** A connection is no entry of its own: each API destination that uses it gets its credentials. */
  connection(place: string, { Name, AuthParameters }: Table): void {
    const { InvocationHttpParameters, ConnectivityParameters, OAuthParameters } = tableOf(AuthParameters);
    const { HeaderParameters, QueryStringParameters } = tableOf(
      tableOf(OAuthParameters)['OAuthHttpParameters'],
    );
    const lost = {
      InvocationHttpParameters,
      ConnectivityParameters,
      HeaderParameters,
      QueryStringParameters,
    };
    this.#add(place, lost, () =>
      this.#connections.set(newName(Name, this.#connections), authFields(AuthParameters)),
    );
  }

  apiDestination(place: string, properties: Table): void {
    const {
      Name,
      ConnectionArn,
      InvocationEndpoint,
      HttpMethod,
      InvocationRateLimitPerSecond,
      Description,
      ...others
    } = properties;
    this.#add(place, others, () => {
      const name = newName(Name, this.#destinations);
      const url = checkEndpoint('InvocationEndpoint', readNonEmptyText(InvocationEndpoint) ?? '');
      const method = readNonEmptyText(HttpMethod) ?? 'POST';
      if (!/^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)$/.test(method))
        unresolved(`${method} is not an HTTP method`);
      const auth =
        this.#connections.get(eventsName(ConnectionArn) ?? '') ??
        unresolved("its connection's credentials are not known");
      const ratePerSecond = numberOf(InvocationRateLimitPerSecond);
      const fields = {
        ...filled({ name, url, method, ratePerSecond, description: descriptionOf(Description), auth }),
      };
      shaped(destinationDefinition, fields);
      this.#destinations.set(name, fields);
      this.#host.note(
        place,
        `the broker will send matching events to ${new URL(url).host}, if CONNECTORS_AWS_WEBHOOK_ALLOW allows that host`,
      );
    });
  }

  scheduleGroup(place: string, { Name, Tags, ...others }: Table): void {
    this.#add(place, others, () => {
      const name = newName(Name, this.#groups);
      this.#groups.set(name, { ...filled({ name, tags: this.#tags(place, Tags) }) });
    });
  }

  schedule(place: string, properties: Table): void {
    const { Name, GroupName, ScheduleExpression, ScheduleExpressionTimezone, StartDate, EndDate, ...rest } =
      properties;
    const { State, Description, FlexibleTimeWindow, Target, ActionAfterCompletion, ...others } = rest;
    const lost = {
      ...others,
      ...unknownMembers(tableOf(Target)),
      ...(readNonEmptyText(ActionAfterCompletion) === 'DELETE' && { ActionAfterCompletion }),
    };
    this.#add(place, lost, () => {
      const [name, group] = [
        newName(Name, new Set()),
        newName(readNonEmptyText(GroupName) ?? DEFAULT_GROUP, new Set()),
      ];
      if (this.#schedules.has(`${group}/${name}`)) unresolved(`'${name}' is already defined`);
      const { Mode, MaximumWindowInMinutes } = tableOf(FlexibleTimeWindow);
      const target = targetFields(tableOf(Target));
      const fields = filled({
        name,
        group: group === DEFAULT_GROUP ? undefined : group,
        expression: readNonEmptyText(ScheduleExpression),
        timezone: readNonEmptyText(ScheduleExpressionTimezone),
        start: readNonEmptyText(StartDate),
        end: readNonEmptyText(EndDate),
        flexibleWindowMinutes:
          readNonEmptyText(Mode) === 'FLEXIBLE' ? numberOf(MaximumWindowInMinutes) : undefined,
        enabled: enabledOf(State),
        description: descriptionOf(Description),
        target,
      });
      sendingsOf(
        readSettings(membersOf(shaped(declaredSchedule, fields), CHECK_CONFIG)).Target,
        CHECK_CONFIG,
      );
      if (this.#requireTarget(place, target, tableOf(Target)))
        this.#schedules.set(`${group}/${name}`, { ...fields });
    });
  }

  /** Runs `add`, which throws if the resource is invalid. `others` are the properties that the configuration has no fields for. */
  #add(place: string, others: Table, add: () => unknown): void {
    try {
      add();
    } catch (error) {
      if (!(error instanceof Unresolved || error instanceof AwsError || error instanceof BrokerError))
        throw error;
      this.#host.skip(place, error.message);
      return;
    }
    for (const [key, value] of Object.entries(others))
      if (value !== undefined && value !== null && key !== 'RoleArn')
        this.#host.skip(`${place}.${key}`, 'the configuration has no such option');
  }

  #tags(place: string, tags: unknown): Table {
    const check = (all: ReadonlyMap<string, string>): unknown =>
      readTags({ Tags: [...all].map(([Key, Value]) => ({ Key, Value })) });
    return accepted(textsOf(tags), check, (key, reason) => this.#host.skip(`${place} tags.${key}`, reason));
  }

  #requireBus(place: string, name: string): Bus {
    const known = this.#buses.get(name);
    if (known !== undefined) return known;
    const bus: Bus = {
      fields: { name: newName(name, this.#buses, NAME_CHARS_MAX.bus) },
      rules: new Map(),
      archives: [],
    };
    this.#buses.set(name, bus);
    if (name !== DEFAULT_BUS && !this.#host.isExpected('bus', name))
      this.#host.note(place, `the bus '${name}' is not defined in this file, so it is created`);
    return bus;
  }

  #requireTarget(place: string, fields: Table, { Arn }: Table): boolean {
    const { bus, arn, deadLetterQueue } = fields;
    const account = readNonEmptyText(Arn)?.split(':')[4] ?? DEFAULT_ACCOUNT;
    if (typeof bus === 'string' && account !== DEFAULT_ACCOUNT)
      this.#host.note(place, `the bus '${bus}' of the account ${account} becomes the local bus of that name`);
    if (typeof bus === 'string') this.#requireBus(place, bus);
    if (typeof arn === 'string' && !/:aws-sdk:(sqs|sns|eventbridge|lambda):/.test(arn))
      this.#host.note(
        place,
        'Polymq cannot deliver to this kind of target: `dev` drops what is sent there, and `serve` refuses it',
      );
    const exists = (kind: 'queue' | 'topic' | 'function', name: unknown): boolean =>
      typeof name !== 'string' || this.#host.require(place, kind, name);
    return (
      (['queue', 'topic', 'function'] as const).every((kind) => exists(kind, fields[kind])) &&
      exists('queue', deadLetterQueue)
    );
  }
}

function newName(
  given: unknown,
  taken: { has(name: string): boolean },
  charsMax: number = NAME_CHARS_MAX.other,
): string {
  const name = readNonEmptyText(given) ?? '';
  if (!/^[\w.-]*[\w-]$/.test(name) || name.length > charsMax)
    unresolved(`'${name}' is not a name of 1 to ${charsMax} letters, digits, dots, hyphens or underscores`);
  return taken.has(name) ? unresolved(`'${name}' is already defined`) : name;
}

function descriptionOf(given: unknown): string | undefined {
  return readNonEmptyText(given)?.slice(0, DESCRIPTION_CHARS_MAX);
}

/** Undefined for the default, which is enabled. */
function enabledOf(state: unknown): false | undefined {
  const text = readNonEmptyText(state) ?? 'ENABLED';
  if (text === 'DISABLED') return false;
  return text.startsWith('ENABLED') ? undefined : unresolved('its State must be ENABLED or DISABLED');
}

function unknownMembers(target: Table): Table {
  return Object.fromEntries(Object.entries(target).filter(([key]) => !TARGET_MEMBERS.test(key)));
}

function shaped<S extends v.GenericSchema>(shape: S, value: unknown): v.InferOutput<S> {
  const read = readShape(shape, value);
  return 'value' in read
    ? read.value
    : unresolved(`${read.problems[0].path.join('.')} ${read.problems[0].text}`.trim());
}
