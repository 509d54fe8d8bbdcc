import type { ImportedFile, ImportOptions } from './importer.ts';

/** A resource, a provider's configuration, or a block inside one. An argument that is null counts as absent. */
export interface TerraformBlock {
  /** The file, the line and the address, for notes. */
  readonly place: string;
  /** The argument as JSON. Throws NotKnown if any part of it is unknown. */
  value(name: string): unknown;
  /** Like `value`, for text. */
  text(name: string): string | undefined;
  /** Like `text`, but also throws NotKnown if the argument is absent or empty. */
  required(name: string): string;
  /** Like `value`, but an unknown argument is listed as skipped and counts as absent. */
  optional(name: string): unknown;
  /** Like `optional`, for JSON. If `jsonencode` got a map with unknown members, only those are skipped, and the rest is returned as a map. */
  optionalMembers(name: string): unknown;
  /** The items of a map of texts, such as tags. An unknown item is listed as skipped. */
  texts(name: string): Readonly<Record<string, string>>;
  /** The nested blocks, with `dynamic` ones expanded. Throws NotKnown. */
  blocks(name: string): readonly TerraformBlock[];
  /** Returns what `read` returns. If it throws NotKnown, the argument `name` is listed as skipped. */
  attempt<T>(name: string, read: () => T): T | undefined;
  /** Lists an argument as skipped, if it is present. */
  skip(name: string, reason: string): void;
  /**
   * Lists the arguments that have not been read, here and in the blocks that were read, except those that match `withoutEffect`.
   * Throws NotKnown if one of them is a filter, so call it before adding the resource.
   */
  skipRest(withoutEffect?: RegExp): void;
}

/** One instance of a resource or a data source. */
export interface TerraformResource extends TerraformBlock {
  readonly type: string;
  /** The names and keys in its address, joined by hyphens. It stands in for a name that Terraform would generate. */
  readonly label: string;
  readonly provider: TerraformBlock;
}

export interface TerraformProject {
  /** Visits the instances of a type. If `visit` throws NotKnown, the instance is listed as skipped. False if any instance was skipped. */
  each(type: string, visit: (resource: TerraformResource) => void): boolean;
}

/** Computes an attribute that the provider would fill in. Undefined: the configured argument counts. Throws NotKnown. */
export type ComputedAttribute = (resource: TerraformResource, options: ImportOptions) => unknown;

/** What a connector knows about the Terraform providers of the product that it replaces. */
export interface TerraformMapping {
  /** The resource types that it imports. `convert` is called only if the configuration has one of them. */
  readonly types: readonly string[];
  /** Matches the other types that send or route messages. Each gets a note of its own, while unrelated types are summed up. */
  readonly related: RegExp;
  /** By type and attribute. The type of a data source begins with `data.`. */
  readonly computed: Readonly<Record<string, Readonly<Record<string, ComputedAttribute>>>>;
  /**
   * Stand-ins for registry modules that have not been downloaded, by source. Each is HCL, in which every variable is null by default.
   * Arguments that it does not use are listed as skipped.
   */
  readonly modules?: Readonly<Record<string, string>>;
  convert(project: TerraformProject, options: ImportOptions): ImportedFile;
}
