// Everything here is cheap to load. The codecs and the client of an external registry are imported at their first use.
import { SystemClock } from '../../../../base/clock.ts';
import { isIdentified, type Authority } from '../../../../core/access/authority.ts';
import { BROKER_ITSELF } from '../../../../core/access/own-authority.ts';
import type { Client } from '../../../../core/access/gatekeeper.ts';
import type { Broker } from '../../../../core/broker-api.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { inSlices } from '../../../../base/slices.ts';
import type { BodyDecoder, UsedSchema } from '../../../kit/decoding/body-decoder.ts';
import type {
  DecodedMessage,
  Decoding,
  EncodedParts,
  SchemaCatalog,
  SchemaChoice,
  SchemaVersion,
  Subject,
} from '../../../kit/decoding/schema-catalog.ts';
import type { PortableMessage } from '../../../kit/portable/message.ts';
import { channelOf, TOPIC_KIND } from '../../topics/names.ts';
import { REGISTRY_CHANNEL, seesSchema, channelOfName } from '../access.ts';
import type { SchemaSource, SubjectVersion } from '../schema-source.ts';
import { StoredSchemas } from '../store/stored-schemas.ts';
import { withoutContext } from '../subject-names.ts';
import { Codecs, unavailable, type NoCodec } from './codecs.ts';
import type { ExternalSource } from './external-source.ts';
import { type SchemaId, writePrefix } from './frame.ts';
import { RecordDecoder, type FindCodec } from './record-decoder.ts';
import { decodeRecord } from './routed-record.ts';
import { shownAddress, type ExternalSettings } from './config.ts';
import { ANY_ACCESS } from '../../../../core/access/resource.ts';
import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../../base/bytes.ts';
import { jsonLimitProblem } from '../../../../base/json-limits.ts';
import { tryParseJson } from '../../../../base/json.ts';
import { problemOf } from '../../../kit/schemas/schema-error.ts';
import type { Codec } from './codec.ts';

const FORBIDDEN: NoCodec = { failure: 'invalid', reason: 'is in no subject that this user has a right to' };

/** JSON is encoded in one step. */
const JSON_BYTES_MAX = 2 ** 20;
const JSON_LIMITS = { valuesMax: 20_000, containersMax: 20_000 } as const;

/** Of the versions that have a message's schema. */
const VERSIONS_EXAMINED_MAX = 1_000;
const VERSIONS_NAMED_MAX = 5;

interface ChosenSchema {
  readonly choice: SchemaChoice;
  readonly version: SubjectVersion;
  readonly codec: Codec;
}

/** The resources of a disabled connector are made again for each request, and should not lose the cache. */
const catalogs = new WeakMap<Broker, RegistryCatalog>();

export function catalogOf(broker: Broker, settings: ExternalSettings): RegistryCatalog {
  return catalogs.getOrInsertComputed(broker, () => new RegistryCatalog(broker, settings));
}

/** The built-in registry or an external one, as the admin API, waits and routes use it. */
class RegistryCatalog implements SchemaCatalog {
  readonly externalUrl: string | undefined;
  readonly #broker: Broker;
  readonly #settings: ExternalSettings;
  readonly #codecs = new Codecs(() => this.#open());
  readonly #own: StoredSchemas;
  #external: ExternalSource | undefined;

  constructor(broker: Broker, settings: ExternalSettings) {
    this.#broker = broker;
    this.#settings = settings;
    this.externalUrl = settings.url === '' ? undefined : shownAddress(settings.url);
    this.#own = new StoredSchemas(broker.registry);
  }

  get bodyDecoder(): BodyDecoder {
    const forClient = (client: Client): BodyDecoder => this.#decoderFor(client).bodyDecoder;
    return Object.assign(this.#decoderFor(BROKER_ITSELF).bodyDecoder, { forClient });
  }

  toJson(
    client: Authority,
    message: PortableMessage,
    { source, isStandard }: Decoding,
  ): Promise<DecodedMessage> {
    return decodeRecord(message, {
      source,
      isStandard,
      decoder: this.#decoderFor(client),
      isInSubject: (id, isWanted) => this.#isInSubject(id, isWanted),
    });
  }

  async subjectNames(client: Client): Promise<readonly string[]> {
    const names: string[] = [];
    await inSlices(await (await this.#open()).subjects(), (name) => {
      if (this.#seesSubject(client, name)) names.push(name);
    });
    return names;
  }

  async describe(client: Client, name: string): Promise<Subject> {
    const latest = this.externalUrl === undefined ? await this.#own.version(name, 'latest') : undefined;
    return {
      name,
      ...this.#topicOf(client, name),
      type: latest?.type,
      version: latest?.version,
      id: latest?.id,
    };
  }

  async version(client: Client, name: string, wanted: number | undefined): Promise<SchemaVersion> {
    const { type, version, id, text, references } = await this.#find(client, {
      subject: name,
      version: wanted,
    });
    const versions = (await (await this.#open()).versions(name)) ?? [];
    return { name, ...this.#topicOf(client, name), type, version, id, versions, schema: text, references };
  }

  async encode(
    client: Client,
    { body, properties }: EncodedParts,
    schemas: Parameters<SchemaCatalog['encode']>[2],
  ): Promise<EncodedParts> {
    const value =
      schemas.body === undefined ? body : encodeValue(body, await this.#choose(client, schemas.body));
    if (schemas.key === undefined) return { body: value, properties };
    const { key, ...others } = properties ?? {};
    if (key === undefined || 'key-base64' in others)
      throw new BrokerError(
        'invalid-argument',
        'A schema for the key needs the property `key`, and no `key-base64`.',
      );
    const encoded = encodeKey(key, await this.#choose(client, schemas.key));
    return { body: value, properties: { ...others, 'key-base64': encoded.toString('base64') } };
  }

  #decoderFor(client: Authority): RecordDecoder {
    const codecOf: FindCodec = (id) => {
      const found = this.#codecs.get(id);
      if (!isIdentified(client) || client.sees('log', REGISTRY_CHANNEL)) return found;
      const guard = (codec: Awaited<typeof found>): typeof found => {
        const isAllowed = 'failure' in codec && codec.failure !== 'invalid' ? true : this.#sees(client, id);
        const choose = (allowed: boolean): typeof codec => (allowed ? codec : FORBIDDEN);
        return isAllowed instanceof Promise ? isAllowed.then(choose, unavailable) : choose(isAllowed);
      };
      return found instanceof Promise ? found.then(guard) : guard(found);
    };
    return new RecordDecoder(codecOf, (id) => this.#versionsOf(client, id), this.externalUrl !== undefined);
  }

  /** An external registry is not asked, because showing a message must not wait for it again. */
  #versionsOf(client: Authority, id: SchemaId): UsedSchema['versions'] {
    if (this.externalUrl !== undefined) return [];
    const ids = typeof id === 'number' ? [id] : this.#own.schemasWithGuid(id).map((schema) => schema.id);
    return ids
      .values()
      .flatMap((one) => this.#own.versionsWithId(one))
      .take(VERSIONS_EXAMINED_MAX)
      .filter(
        ({ subject, deleted }) =>
          deleted !== true && (!isIdentified(client) || this.#seesSubject(client, subject)),
      )
      .take(VERSIONS_NAMED_MAX)
      .map(({ subject, version }) => ({ subject, version }))
      .toArray();
  }

  /** An external registry's other contexts may describe another cluster, so their subjects do not belong to this one's topics. */
  #localName(subject: string): string {
    return this.externalUrl === undefined ? withoutContext(subject) : subject;
  }

  #seesSubject(client: Client, subject: string): boolean {
    return client.sees('log', channelOfName(this.#localName(subject)));
  }

  /** Call it for a schema that has been loaded. */
  #sees(client: Client, id: SchemaId): boolean | Promise<boolean> {
    if (this.#external !== undefined)
      return this.#external.isInSubject(id, (subject) => this.#seesSubject(client, subject));
    const schemas = typeof id === 'number' ? [this.#own.schema(id)] : this.#own.schemasWithGuid(id);
    return schemas.some((schema) => schema !== undefined && seesSchema(client, this.#own, schema));
  }

  /** Call it for a schema that has been asked for. */
  #isInSubject(id: SchemaId, isWanted: (subject: string) => boolean): boolean | Promise<boolean> {
    if (this.#external !== undefined) return this.#external.isInSubject(id, isWanted);
    const schemas = typeof id === 'number' ? [this.#own.schema(id)] : this.#own.schemasWithGuid(id);
    return schemas.some(
      (schema) =>
        schema !== undefined &&
        (isWanted(withoutContext(schema.firstSubject)) ||
          [...this.#own.versionsWithId(schema.id)].some(({ subject }) => isWanted(withoutContext(subject)))),
    );
  }

  async #choose(client: Client, choice: SchemaChoice): Promise<ChosenSchema> {
    const version = await this.#find(client, choice);
    const codec = await this.#codecs.get(version.id);
    if (!('failure' in codec)) return { choice, version, codec };
    throw new BrokerError(
      codec.failure === 'unavailable' ? 'unavailable' : 'precondition',
      `Version ${version.version} of subject '${version.subject}' has a schema which ${codec.reason}.`,
    );
  }

  /** A subject that the client may not see does not exist for it. */
  async #find(client: Client, { subject, version }: SchemaChoice): Promise<SubjectVersion> {
    const source = this.#seesSubject(client, subject) ? await this.#open() : undefined;
    if (source === undefined)
      client.noteRefusal(
        { kind: 'log', access: 'read', channel: channelOfName(this.#localName(subject)) },
        ANY_ACCESS,
      );
    const found = await source?.version(subject, version ?? 'latest');
    if (found !== undefined) return found;
    const versions = version === undefined ? undefined : await source?.versions(subject);
    throw new BrokerError(
      'not-found',
      versions === undefined
        ? `There is no subject '${subject}'. \`polymq schemas\` lists the subjects.`
        : `Subject '${subject}' has no version ${String(version)}. Its latest is ${String(versions.at(-1))}.`,
    );
  }

  #topicOf(client: Client, subject: string): Pick<Subject, 'channel' | 'part'> {
    const [, topic = '', part] = /^(.+)-(key|value)$/s.exec(this.#localName(subject)) ?? [];
    const exists = this.#broker.registry.get(TOPIC_KIND, topic) !== undefined;
    return exists && client.sees('log', channelOf(topic))
      ? { channel: channelOf(topic), part: part as Subject['part'] }
      : {};
  }

  async #open(): Promise<SchemaSource> {
    if (this.externalUrl === undefined) return this.#own;
    const loaded = await import('./external-source.ts');
    return (this.#external ??= new loaded.ExternalSource(this.#settings, new SystemClock()));
  }
}

/** Throws `invalid-argument`. */
function encodeValue(body: Uint8Array, schema: ChosenSchema): Buffer {
  if (body.length > JSON_BYTES_MAX)
    throw refusal('body', schema, `it is larger than ${JSON_BYTES_MAX} bytes`);
  if (!isUtf8(body)) throw refusal('body', schema, 'it is not JSON');
  return encode('body', bufferOf(body).toString(), schema);
}

/** A key is JSON, or a string without its quotes. Throws `invalid-argument`. */
function encodeKey(text: string, schema: ChosenSchema): Buffer {
  if (text.length > JSON_BYTES_MAX) throw refusal('key', schema, `it is larger than ${JSON_BYTES_MAX} bytes`);
  try {
    return encode('key', text, schema);
  } catch (error) {
    try {
      return encode('key', JSON.stringify(text), schema);
    } catch (asString) {
      throw /^\s*[[{]/.test(text) ? error : asString;
    }
  }
}

function encode(part: string, json: string, schema: ChosenSchema): Buffer {
  const { choice, version, codec } = schema;
  if (choice.message !== undefined && version.type !== 'PROTOBUF')
    throw refusal(part, schema, 'only a Protobuf schema has message types');
  const problem =
    jsonLimitProblem(json, JSON_LIMITS) ?? (tryParseJson(json) === undefined ? 'it is not JSON' : undefined);
  if (problem !== undefined) throw refusal(part, schema, problem);
  try {
    return Buffer.concat([writePrefix(version.id), codec.encode(json, choice.message)]);
  } catch (error) {
    throw refusal(part, schema, problemOf(error));
  }
}

function refusal(
  part: string,
  { version: { subject, version } }: ChosenSchema,
  problem: string,
): BrokerError {
  return new BrokerError(
    'invalid-argument',
    `Cannot encode the ${part} with version ${version} of subject '${subject}': ${problem.slice(0, 500).replace(/\.$/, '')}.`,
  );
}
