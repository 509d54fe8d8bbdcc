import type { Broker } from '../../../core/broker-api.ts';
import type { Change } from '../../../core/registry/types.ts';
import { resourceNotFound } from '../errors.ts';
import { Schema_Type } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileRecord, type CompiledSchema } from './compiled-schema.ts';
import type { SchemaName } from './names.ts';
import {
  DEFINITION_KIND,
  definitionKey,
  SCHEMA_KIND,
  schemaInfo,
  type DefinitionRecord,
  type RevisionRecord,
  type SchemaInfo,
} from './records.ts';

/** The maximum number of cached compiled definitions. The least recently used one is evicted. */
const COMPILED_MAX = 256;

/** The schemas of the registry, and their definitions, compiled when first used. */
export class SchemaStore {
  readonly #broker: Broker;
  /** By definition key, the one used last at the end. A definition never changes under its key. */
  readonly #compiled = new Map<string, CompiledSchema>();
  /** Stops following the registry. */
  readonly close: () => void;

  constructor(broker: Broker) {
    this.#broker = broker;
    this.close = broker.registry.watch(DEFINITION_KIND, (key, entry) => {
      if (entry === undefined) this.#compiled.delete(key);
    });
  }

  get count(): number {
    return this.#broker.registry.count(SCHEMA_KIND);
  }

  get(id: string): SchemaInfo | undefined {
    const entry = this.#broker.registry.get(SCHEMA_KIND, id);
    return entry === undefined ? undefined : schemaInfo(entry);
  }

  /** Throws `not-found`. */
  require(id: string): SchemaInfo {
    const info = this.get(id);
    if (info === undefined) throw resourceNotFound(id);
    return info;
  }

  /** The schemas by id, starting at the id `from`. */
  *list(from: string): Generator<SchemaInfo> {
    for (const entry of this.#broker.registry.scan(SCHEMA_KIND, from)) yield schemaInfo(entry);
  }

  /** The revision a name stands for, the latest when it names none; throws `not-found`. */
  requireRevision({ id, revisionId }: SchemaName): {
    readonly info: SchemaInfo;
    readonly revision: RevisionRecord;
  } {
    const info = this.require(id);
    const revision = revisionId === '' ? info.latest : info.revisions.find((each) => each.id === revisionId);
    if (revision === undefined) throw resourceNotFound(definitionKey(id, revisionId));
    return { info, revision };
  }

  definition(schemaId: string, revisionId: string): DefinitionRecord {
    const key = definitionKey(schemaId, revisionId);
    const entry = this.#broker.registry.get<DefinitionRecord>(DEFINITION_KIND, key);
    if (entry === undefined) throw resourceNotFound(key);
    return entry.value;
  }

  isCompiled(info: SchemaInfo, revisionId: string): boolean {
    return this.#compiled.has(definitionKey(info.id, revisionId));
  }

  compiled(info: SchemaInfo, revisionId: string): CompiledSchema {
    const key = definitionKey(info.id, revisionId);
    const known = this.#compiled.get(key);
    this.#compiled.delete(key);
    const schema =
      known ?? compileRecord(Schema_Type[info.record.type], this.definition(info.id, revisionId), 'store');
    this.#compiled.set(key, schema);
    for (const oldest of this.#compiled.keys()) {
      if (this.#compiled.size <= COMPILED_MAX) break;
      this.#compiled.delete(oldest);
    }
    return schema;
  }

  /** Applies the changes of an operation. */
  async change(changes: readonly Change[]): Promise<void> {
    await this.#broker.change(changes);
  }
}
