import type { DecodingProblem } from '../../../kit/decoding/body-decoder.ts';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { SchemaSource } from '../schema-source.ts';
import type { Codec } from './codec.ts';
import type { SchemaId } from './frame.ts';

/** The codecs that were used least recently are dropped first. `chars` counts the texts of their schemas. */
export const CACHE_LIMITS = { codecs: 1_000, chars: 8 * 2 ** 20 } as const;

/** Why there is no codec: the registry lacks the schema, has one that cannot be used, or does not answer. `reason` completes "a schema, which …". */
export interface NoCodec {
  readonly failure: NonNullable<DecodingProblem['schemaFailure']>;
  readonly reason: string;
}

export function unavailable(error: unknown): NoCodec {
  return { failure: 'unavailable', reason: `cannot be loaded now. ${problemOf(error).replace(/\.$/, '')}` };
}

/** The codecs of a registry's schemas. An id always means the same schema, so a cached one is never loaded again. */
export class Codecs {
  readonly #openSource: () => Promise<SchemaSource>;
  readonly #cached = new Map<SchemaId, { readonly result: Codec | NoCodec; readonly size: number }>();
  readonly #loading = new Map<SchemaId, Promise<Codec | NoCodec>>();
  #size = 0;

  constructor(openSource: () => Promise<SchemaSource>) {
    this.#openSource = openSource;
  }

  /** Never rejects. */
  get(id: SchemaId): Codec | NoCodec | Promise<Codec | NoCodec> {
    const cached = this.#cached.get(id);
    if (cached !== undefined) {
      this.#cached.delete(id);
      this.#cached.set(id, cached);
      return cached.result;
    }
    return this.#loading.getOrInsertComputed(id, () =>
      this.#load(id).finally(() => this.#loading.delete(id)),
    );
  }

  async #load(id: SchemaId): Promise<Codec | NoCodec> {
    try {
      const source = await this.#openSource();
      const schema = await (typeof id === 'number' ? source.schemaById(id) : source.schemaByGuid(id));
      if (schema === undefined) return { failure: 'missing', reason: 'the registry does not have' };
      const { compileCodec } = await import('./compile-codec.ts');
      const { codec, size } = await compileCodec(schema, source);
      return this.#keep(id, codec, size);
    } catch (error) {
      if (!(error instanceof SchemaError)) return unavailable(error);
      const reason = `is invalid: ${error.message.slice(0, 500)}`;
      return this.#keep(id, { failure: 'invalid', reason }, reason.length);
    }
  }

  #keep(id: SchemaId, result: Codec | NoCodec, size: number): Codec | NoCodec {
    this.#cached.set(id, { result, size });
    this.#size += size;
    for (const [oldest, entry] of this.#cached) {
      if (this.#cached.size <= CACHE_LIMITS.codecs && this.#size <= CACHE_LIMITS.chars) break;
      this.#cached.delete(oldest);
      this.#size -= entry.size;
    }
    return result;
  }
}
