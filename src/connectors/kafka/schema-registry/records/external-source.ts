import { unescape } from 'node:querystring';
import * as v from 'valibot';
import type { Clock } from '../../../../base/clock.ts';
import { isJsonTooDeep } from '../../../../base/json-depth.ts';
import { tryParseJson } from '../../../../base/json.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { OutgoingHttp } from '../../../../transport/outgoing/http-client.ts';
import { SCHEMA_TYPES } from '../config.ts';
import type { Schema, SchemaSource, SubjectVersion } from '../schema-source.ts';
import { absoluteSubject, contextNamed, contextOf, withoutContext } from '../subject-names.ts';
import type { SchemaId } from './frame.ts';
import { shownAddress, type ExternalSettings } from './config.ts';

export const EXTERNAL_LIMITS = {
  connections: 4,
  /** Requests that run or wait for a connection. */
  requests: 100,
  responseBytes: 8 * 2 ** 20,
  /** How long a failure, or the answer that an id does not exist, is used without asking again. */
  pauseMs: 1_000,
  /** Unknown ids in that time. Any sender can make them up, and must not flood the registry through the broker. */
  unknownIds: 50,
  /** The schemas whose subjects are remembered for the access rules. */
  subjectLists: 1_000,
} as const;

const schemaFields = {
  schema: v.string(),
  subject: v.nullish(v.string(), ''),
  schemaType: v.nullish(v.picklist(SCHEMA_TYPES), 'AVRO'),
  references: v.nullish(
    v.array(v.object({ name: v.string(), subject: v.string(), version: v.number() })),
    [],
  ),
};
const schemaShape = v.object(schemaFields);
const versionShape = v.object({ ...schemaFields, subject: v.string(), version: v.number(), id: v.number() });
const idsShape = v.array(v.object({ id: v.number(), context: v.nullish(v.string()) }));
/** Tells a missing subject, version or schema from a wrong address. */
const notFoundShape = v.object({ error_code: v.picklist([40401, 40402, 40403, 40404, 40406]) });

/**
 * Some registries give these for an id that does not exist, if they have access rules or lack GUIDs. A wrong address, revoked rights
 * or a proxy whose registry is down cause them too.
 */
const REFUSALS: readonly number[] = [400, 403, 404, 422];

/** Reads another server with Confluent's API. It rejects with `unavailable`. */
export class ExternalSource implements SchemaSource {
  readonly #settings: ExternalSettings;
  /** The context that the URL ends with. Its subjects are shown without their prefix. */
  readonly #context: string;
  readonly #clock: Clock;
  readonly #http: OutgoingHttp;
  /** The paths of unknown ids, each with the time until which that answer is used. The oldest comes first. */
  readonly #unknown = new Map<string, number>();
  readonly #subjectLists = new Map<SchemaId, { readonly subjects: readonly string[]; readonly at: number }>();
  #failure: { readonly error: BrokerError; readonly until: number } | undefined;
  #running = 0;
  /** The path of the schema that was read last. */
  #readablePath: string | undefined;

  constructor(settings: ExternalSettings, clock: Clock) {
    this.#settings = settings;
    this.#context = contextNamed(unescape(/\/contexts\/([^/]+)\/?$/.exec(settings.url)?.[1] ?? ''));
    this.#clock = clock;
    // The operator has chosen the only host, and the client follows no redirect to another one.
    const allow = { allowsName: () => true, allowsAddress: () => true };
    this.#http = new OutgoingHttp({
      clock,
      allow,
      ownPorts: undefined,
      connectionsPerHostMax: EXTERNAL_LIMITS.connections,
    });
  }

  schemaById(id: number): Promise<Schema | undefined> {
    return this.#schemaAt(`schemas/ids/${id}`);
  }

  schemaByGuid(guid: string): Promise<Schema | undefined> {
    return this.#schemaAt(`schemas/guids/${guid}`);
  }

  async version(subject: string, version: number | 'latest'): Promise<SubjectVersion | undefined> {
    const path = `subjects/${encodeURIComponent(subject)}/versions/${version}`;
    const found = await this.#get(version === 'latest' ? path : `${path}?deleted=true`, versionShape);
    return found && { ...schemaOf(found), subject, version: found.version, id: found.id };
  }

  async subjects(): Promise<readonly string[]> {
    return ((await this.#get('subjects', v.array(v.string()))) ?? [])
      .map((name) => this.#shortName(name))
      .sort();
  }

  async versions(subject: string): Promise<readonly number[] | undefined> {
    const found = await this.#get(`subjects/${encodeURIComponent(subject)}/versions`, v.array(v.number()));
    return found?.sort((a, b) => a - b);
  }

  /** Whether a schema is in one of the wanted subjects. It may be added to one at any time, so only "yes" is remembered for long. */
  isInSubject(id: SchemaId, isWanted: (subject: string) => boolean): boolean | Promise<boolean> {
    const known = this.#subjectLists.get(id);
    if (known?.subjects.some(isWanted) === true) return true;
    if (known !== undefined && this.#clock.now() < known.at + EXTERNAL_LIMITS.pauseMs) return false;
    return this.#loadSubjects(id).then((subjects) => subjects.some(isWanted));
  }

  #shortName(subject: string): string {
    return contextOf(subject) === this.#context ? withoutContext(subject) : subject;
  }

  /** Each context has its own ids, so the id of a GUID counts only together with its context. */
  async #subjectsPath(given: SchemaId): Promise<string | undefined> {
    if (typeof given === 'number') return `schemas/ids/${given}/subjects?deleted=true`;
    const ids = (await this.#get(`schemas/guids/${given}/ids`, idsShape)) ?? [];
    const own = ids.find(({ context }) => contextNamed(context ?? this.#context) === this.#context);
    if (own !== undefined) return this.#subjectsPath(own.id);
    const [other] = ids;
    if (other === undefined) return undefined;
    const prefix = absoluteSubject(contextNamed(other.context ?? ''));
    return `schemas/ids/${other.id}/subjects?deleted=true&subject=${encodeURIComponent(prefix)}`;
  }

  async #loadSubjects(given: SchemaId): Promise<readonly string[]> {
    const path = await this.#subjectsPath(given);
    const found = path === undefined ? undefined : await this.#get(path, v.array(v.string()));
    const subjects = (found ?? []).map((name) => this.#shortName(name));
    const [oldest = given] = this.#subjectLists.keys();
    if (this.#subjectLists.size >= EXTERNAL_LIMITS.subjectLists) this.#subjectLists.delete(oldest);
    this.#subjectLists.set(given, { subjects, at: this.#clock.now() });
    return subjects;
  }

  async #schemaAt(path: string): Promise<Schema | undefined> {
    for (const [known, until] of this.#unknown) if (until <= this.#clock.now()) this.#unknown.delete(known);
    if (this.#unknown.has(path)) return undefined;
    if (this.#unknown.size >= EXTERNAL_LIMITS.unknownIds)
      throw this.#error(
        `was asked for ${EXTERNAL_LIMITS.unknownIds} unknown schemas within a second, which is the limit`,
      );
    const found = await this.#get(path, schemaShape);
    if (found === undefined) this.#unknown.set(path, this.#clock.now() + EXTERNAL_LIMITS.pauseMs);
    else this.#readablePath = path;
    return found && schemaOf(found);
  }

  /** Whether the registry lets the broker read something else, so that a refusal concerns only one id. */
  async #isReadable(): Promise<boolean> {
    const { status, body } = await this.#request(this.#readablePath ?? 'subjects');
    return status === 200 && /^\s*[[{]\s*"/.test(body);
  }

  async #get<T>(
    path: string,
    shape: v.GenericSchema<unknown, T>,
    isReadable = false,
  ): Promise<T | undefined> {
    const { status, body } = await this.#request(path);
    const json = isJsonTooDeep(body) ? undefined : tryParseJson(body);
    if (status === 404 && v.is(notFoundShape, json)) return undefined;
    if (status === 401) throw this.#pause('has refused the credentials');
    if (status >= 500 || status === 429) throw this.#pause(`has answered with status ${status}`);
    if (REFUSALS.includes(status) && path.startsWith('schemas/')) {
      if (isReadable) return undefined;
      // It is asked again, because the rights may have returned in between.
      if (await this.#isReadable()) return this.#get(path, shape, true);
    }
    if (status !== 200) throw this.#error(`has answered /${path} with status ${status}`);
    const read = v.safeParse(shape, json, { abortEarly: true });
    if (!read.success) throw this.#error(`has given an answer to /${path} that is not of Confluent's API`);
    return read.output;
  }

  async #request(path: string): Promise<{ readonly status: number; readonly body: string }> {
    if (this.#failure !== undefined && this.#clock.now() < this.#failure.until) throw this.#failure.error;
    if (this.#running >= EXTERNAL_LIMITS.requests)
      throw this.#error(`has ${EXTERNAL_LIMITS.requests} open requests, which is the limit`);
    const { url, user, password, token, timeoutMs } = this.#settings;
    const basic = user === '' ? undefined : `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
    const authorization = token === '' ? basic : `Bearer ${token}`;
    this.#running++;
    try {
      const outcome = await this.#http.post({
        method: 'GET',
        url: new URL(path, url.replace(/\/?$/, '/')),
        headers: {
          Accept: 'application/vnd.schemaregistry.v1+json, application/json',
          ...(authorization !== undefined && { Authorization: authorization }),
        },
        body: '',
        timeoutMs,
        signal: new AbortController().signal,
        responseBytesMax: EXTERNAL_LIMITS.responseBytes,
      });
      if (outcome.kind === 'answered') return { status: outcome.status, body: outcome.response?.body ?? '' };
      throw this.#pause(
        `cannot be read: ${outcome.kind === 'failed' ? outcome.reason : 'the request was cancelled'}`,
      );
    } finally {
      this.#running--;
    }
  }

  /** A failure that concerns every request. */
  #pause(problem: string): BrokerError {
    const error = this.#error(problem);
    this.#failure = { error, until: this.#clock.now() + EXTERNAL_LIMITS.pauseMs };
    return error;
  }

  #error(problem: string): BrokerError {
    return new BrokerError('unavailable', `The registry at ${shownAddress(this.#settings.url)} ${problem}.`);
  }
}

/** A reference without a context is in that of the schema's subject. */
function schemaOf({ schema, schemaType, references, subject }: v.InferOutput<typeof schemaShape>): Schema {
  const context = contextOf(subject);
  return {
    type: schemaType,
    text: schema,
    references:
      context === ''
        ? references
        : references.map((one) => ({ ...one, subject: absoluteSubject(one.subject, context) })),
  };
}
