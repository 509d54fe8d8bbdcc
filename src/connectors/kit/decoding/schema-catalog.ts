import type { Authority } from '../../../core/access/authority.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { PortableMessage } from '../portable/message.ts';

export interface Subject {
  readonly name: string;
  /** The topic whose keys or values it describes, by its name. The topic exists. */
  readonly channel?: ChannelName | undefined;
  readonly part?: 'key' | 'value' | undefined;
  /** Of its latest version. Absent where that would take a request to another server. */
  readonly type?: string | undefined;
  readonly version?: number | undefined;
  readonly id?: number | undefined;
}

export interface SchemaVersion extends Subject {
  readonly type: string;
  readonly version: number;
  readonly id: number;
  /** All versions of the subject, in rising order. */
  readonly versions: readonly number[];
  readonly schema: string;
  readonly references: readonly {
    readonly name: string;
    readonly subject: string;
    readonly version: number;
  }[];
}

export interface SchemaChoice {
  readonly subject: string;
  /** Default: the latest. */
  readonly version?: number | undefined;
  /** The name of the type, in a schema that has several. Default: the first. */
  readonly message?: string | undefined;
}

/** What a publish of the admin API sends. */
export interface EncodedParts {
  readonly body: Uint8Array;
  /** Values of the target's `sendProperties`, among which is the key. */
  readonly properties: Readonly<Record<string, string>> | undefined;
}

export interface Decoding {
  /** The queue or log that holds the message. */
  readonly source: ChannelName;
  /** See `DecodedStep.standard`. */
  readonly isStandard: boolean;
}

export interface DecodedMessage {
  readonly message: PortableMessage;
  /** A sentence that says why a key which seems to name a schema is unchanged. */
  readonly keyProblem?: string | undefined;
}

/**
 * A registry of named, versioned schemas. One connector has it, whether or not that connector runs. The methods reject with
 * BrokerError, whose kind is `unavailable` if the registry cannot answer now.
 */
export interface SchemaCatalog {
  /** The address of the registry, if it is another server. */
  readonly externalUrl: string | undefined;
  /** The names of the subjects that the client may read, sorted. */
  subjectNames(client: Client): Promise<readonly string[]>;
  /** `name` comes from `subjectNames`. */
  describe(client: Client, name: string): Promise<Subject>;
  version(client: Client, subject: string, version: number | undefined): Promise<SchemaVersion>;
  /** Encodes a JSON body or key as the registry's serializers would. */
  encode(
    client: Client,
    parts: EncodedParts,
    schemas: { readonly body: SchemaChoice | undefined; readonly key: SchemaChoice | undefined },
  ): Promise<EncodedParts>;
  /** The message with its body and key as JSON, or the same one if it names no schema. Fails with `invalid-argument` if it never can be. */
  toJson(client: Authority, message: PortableMessage, decoding: Decoding): Promise<DecodedMessage>;
}
