import type * as v from 'valibot';
import { BrokerError } from '../../../core/errors.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { readShape, type Table } from '../../../input/schemas/read.ts';
import { filled, type ImportedFile } from '../../kit/importer.ts';
import { checkPath, checkSettings } from '../entities/checks.ts';
import {
  queueDefinition,
  STATUSES,
  subscriptionDefinition,
  topicDefinition,
} from '../entities/definitions.ts';
import { DEFAULT_SETTINGS, subscriptionPath, withSlashes, type EntityKind } from '../entities/entity.ts';
import { checkedRule } from './rules.ts';

const SCHEMAS: Readonly<Record<EntityKind, v.GenericSchema>> = {
  queue: queueDefinition,
  topic: topicDefinition,
  subscription: subscriptionDefinition,
};
const FORWARDING = ['forwardTo', 'forwardDeadLetteredMessagesTo'] as const;
/** By name in lower case, because the formats spell them differently. */
const SETTING_NAMES = new Map(Object.keys(DEFAULT_SETTINGS).map((name) => [name.toLowerCase(), name]));

interface Entry {
  readonly place: string;
  readonly kind: EntityKind;
  readonly namespace: string;
  readonly key: { readonly name: string; readonly topic?: string };
  readonly settings: Record<string, unknown>;
  readonly rules: Map<string, Table>;
}

/** The reason why `check` refuses, or undefined. */
function refusalOf(check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof BrokerError) return error.message;
    throw error;
  }
}

/** Collects entities and rules, in this order. A setting that would stop the broker's start is left out with a note. */
export class Plan {
  readonly #notes = new Set<string>();
  /** By path in lower case. */
  readonly #entries = new Map<string, Entry>();
  /** The namespaces and paths of the entities that were left out because another namespace has their path. */
  readonly #shadowed = new Set<string>();
  /** The namespace of the entities and rules that are added next. */
  namespace = '';
  missingParameters: readonly string[] = [];

  /** A note about the whole file. */
  sumUp(text: string): void {
    this.#notes.add(text);
  }

  note(place: string, text: string): void {
    this.#notes.add(`${place}: ${text}`);
  }

  skip(place: string, reason: string): void {
    this.note(place, `skipped: ${reason}`);
  }

  /** `properties` have the names of Azure's APIs, in any case. */
  entity(place: string, kind: EntityKind, given: Entry['key'], properties: Table): void {
    const key: Entry['key'] =
      given.topic === undefined
        ? { name: withSlashes(given.name) }
        : { ...given, topic: withSlashes(given.topic) };
    const { name, topic } = key;
    const path = topic === undefined ? name : subscriptionPath(topic, name);
    const reason = this.#conflictOf(path) ?? refusalOf(() => checkPath(kind, path));
    if (reason !== undefined) {
      this.skip(place, reason);
      return;
    }
    if (topic !== undefined && this.#require(place, 'topic', topic)?.kind !== 'topic') {
      this.skip(place, `'${topic}' is not a topic`);
      return;
    }
    const settings: Record<string, unknown> = {};
    for (const [written, raw] of Object.entries(properties)) {
      if (raw === undefined || raw === null || raw === '') continue;
      const field = SETTING_NAMES.get(written.toLowerCase()) ?? written;
      const value = typed(field, raw);
      const read = readShape(SCHEMAS[kind], { ...key, [field]: value });
      const isSetting =
        SETTING_NAMES.has(written.toLowerCase()) &&
        !('problems' in readShape(SCHEMAS[kind], { ...key, [field]: undefined }));
      const problem = !isSetting
        ? `a ${kind} has no such setting`
        : 'problems' in read
          ? `it ${read.problems[0].text}`
          : refusalOf(() =>
              checkSettings({ kind, path, settings: { ...DEFAULT_SETTINGS, ...settings, [field]: value } }),
            );
      if (problem === undefined) settings[field] = value;
      else if (value !== false) this.skip(`${place}.${written}`, problem);
    }
    this.#entries.set(path.toLowerCase(), {
      place,
      kind,
      namespace: this.namespace,
      key,
      settings,
      rules: new Map(),
    });
  }

  /** `rule` has the fields of a declared rule. Throws ContentError if it is invalid. */
  rule(place: string, topic: string, subscription: string, rule: Table): void {
    const name = checkedRule(place, subscription, rule).toLowerCase();
    const key = subscriptionPath(withSlashes(topic), subscription).toLowerCase();
    if (this.#shadowed.has(`${this.namespace} ${key}`)) {
      this.skip(place, 'its subscription is not imported');
      return;
    }
    if (!this.#entries.has(key)) {
      this.entity(place, 'subscription', { name: subscription, topic }, {});
      if (this.#entries.has(key))
        this.note(
          place,
          `the subscription '${subscription}' is not defined here, so it gets the default settings`,
        );
    }
    const rules = this.#entries.get(key)?.rules;
    if (rules?.has(name) === true)
      throw new ContentError(`${place}: the subscription already has a rule of this name`);
    rules?.set(name, rule);
  }

  /** Leaves out the subscriptions that `isAffected` selects, because a rule of theirs is missing. */
  dropSubscriptions(reason: string, isAffected: (path: string, ruleCount: number) => boolean): void {
    for (const [path, { place, kind, rules }] of this.#entries) {
      if (kind !== 'subscription' || !isAffected(path, rules.size)) continue;
      this.#entries.delete(path);
      this.skip(place, `${reason}, and without that rule it would get the wrong messages`);
    }
  }

  finish(): ImportedFile {
    for (const entry of this.#entries.values()) this.#checkForwarding(entry);
    const listOf = (wanted: EntityKind): Table[] =>
      [...this.#entries.values()]
        .filter(({ kind }) => kind === wanted)
        .map(({ key, settings, rules }) => filled({ ...key, ...settings, rules: [...rules.values()] }));
    if (this.#entries.size === 0) this.#notes.add('no queue or topic was found');
    const settings = filled({
      'connectors.serviceBus.enable': true,
      'connectors.serviceBus.queues': listOf('queue'),
      'connectors.serviceBus.topics': listOf('topic'),
      'connectors.serviceBus.subscriptions': listOf('subscription'),
    });
    return { settings, notes: [...this.#notes], missingParameters: this.missingParameters };
  }

  #conflictOf(path: string): string | undefined {
    const first = this.#entries.get(path.toLowerCase())?.namespace;
    if (first === undefined) return undefined;
    if (first.toLowerCase() === this.namespace.toLowerCase()) return `'${path}' is already defined`;
    this.#shadowed.add(`${this.namespace} ${path.toLowerCase()}`);
    return `the namespaces '${first}' and '${this.namespace}' both have '${path}'. Polymq has one namespace, so it imports only that of '${first}'`;
  }

  #checkForwarding(entry: Entry): void {
    for (const field of FORWARDING) {
      const name = entry.settings[field];
      if (typeof name !== 'string') continue;
      const target = this.#require(`${entry.place}.${field}`, 'queue', name);
      if (target !== undefined && target !== entry && target.kind !== 'subscription') continue;
      entry.settings[field] = undefined;
      this.skip(`${entry.place}.${field}`, 'it must name another queue or topic');
    }
  }

  /** Adds an entity that is named but not defined. Undefined: the name is invalid. */
  #require(place: string, kind: EntityKind, name: string): Entry | undefined {
    const key = name.toLowerCase();
    if (!this.#entries.has(key) && refusalOf(() => checkPath(kind, name)) === undefined) {
      this.entity(place, kind, { name }, {});
      this.note(place, `'${name}' is not defined here, so it becomes a ${kind} with the default settings`);
    }
    return this.#entries.get(key);
  }
}

/** Numbers and switches may be written as text, and a forwarding target as a URL. */
function typed(field: string, value: unknown): unknown {
  const fallback: unknown = DEFAULT_SETTINGS[field as keyof typeof DEFAULT_SETTINGS];
  if (typeof fallback === 'boolean') return asBoolean(value) ?? value;
  if (typeof fallback === 'number' || field.startsWith('max')) return asNumber(value) ?? value;
  const text = asText(value);
  if (text === undefined) return value;
  if (field === 'status')
    return STATUSES.find((status) => status.toLowerCase() === text.toLowerCase()) ?? text;
  if (field.startsWith('forward')) return withSlashes(text.replace(/^\w+:\/\/[^/]*\//, ''));
  // .NET counts a year as 365 days and a month as 30.
  return text.replace(
    /^P(?=\d+[YM])(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)D)?/,
    (_, years?: string, months?: string, days?: string) =>
      `P${Number(years ?? 0) * 365 + Number(months ?? 0) * 30 + Number(days ?? 0)}D`,
  );
}
