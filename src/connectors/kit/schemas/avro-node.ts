import { isObject } from '../../../base/json.ts';

/** An Avro type with the lookup tables that validation needs. Parts that a kind of type does not have are empty. */
export class AvroNode {
  /** e.g. `record`, `array`, `union`, `long`. */
  readonly typeName: string;
  readonly name: string | undefined;
  readonly aliases: readonly string[];
  readonly size: number;
  readonly symbols: ReadonlySet<string>;
  readonly hasDefaultSymbol: boolean;
  readonly fields = new Map<string, AvroField>();
  /** The types of the fields that take at least one byte in the binary encoding. */
  readonly encodedFields: AvroNode[] = [];
  /** Number of fields without a default. */
  requiredCount = 0;
  /** The branches of a union, or the one type of an array's items or a map's values. */
  readonly types: AvroNode[] = [];
  readonly branches = new Map<string, AvroNode>();
  /** Whether values take no bytes in the binary encoding. */
  isEmpty = false;
  /** As the definition has it, which may be one that nobody knows, or that does not fit the type. */
  logicalType: { readonly name: string; readonly precision: unknown; readonly scale: unknown } | undefined;

  constructor(type: LinkedType) {
    this.typeName = type.typeName === 'error' ? 'record' : type.typeName.replace(':wrapped', '');
    this.name = type.name;
    this.aliases = type.aliases ?? [];
    this.size = type.size ?? 0;
    this.symbols = new Set(type.symbols);
    this.hasDefaultSymbol = type.default !== undefined;
  }
}

export interface AvroField {
  readonly type: AvroNode;
  readonly aliases: readonly string[];
  /** As written in the definition. Undefined if the field has no default. */
  readonly defaultJson: unknown;
}

/** A type whose names are resolved. avsc's classes have these properties, which its typings spread over subclasses. */
export interface LinkedType {
  readonly typeName: string;
  readonly name?: string;
  readonly branchName?: string;
  readonly aliases?: readonly string[];
  readonly size?: number;
  readonly symbols?: readonly string[];
  readonly default?: string;
  readonly fields?: readonly {
    readonly name: string;
    readonly aliases: unknown;
    readonly type: LinkedType;
  }[];
  readonly types?: readonly LinkedType[];
  readonly itemsType?: LinkedType;
  readonly valuesType?: LinkedType;
}

/** The nodes of all types in a definition, the top-level type first. `json` is the definition, which has the defaults. */
export function avroNodes(root: LinkedType, json: unknown): readonly [AvroNode, ...AvroNode[]] {
  const nodes = new Map<LinkedType, AvroNode>();
  // A named type is defined where it first appears, so that is also where its JSON is.
  const visit = (type: LinkedType, source: unknown): AvroNode => {
    const known = nodes.get(type);
    if (known !== undefined) return known;
    const node = new AvroNode(type);
    nodes.set(type, node);
    if (isObject(source) && typeof source['logicalType'] === 'string')
      node.logicalType = {
        name: source['logicalType'],
        precision: source['precision'],
        scale: source['scale'],
      };
    for (const [index, { name, aliases, type: inner }] of (type.fields ?? []).entries()) {
      const written = partOf(partOf(source, 'fields'), index);
      const field = {
        type: visit(inner, partOf(written, 'type')),
        aliases: Array.isArray(aliases) ? aliases.filter((alias) => typeof alias === 'string') : [],
        defaultJson: partOf(written, 'default'),
      };
      node.fields.set(name, field);
      if (!field.type.isEmpty) node.encodedFields.push(field.type);
      if (field.defaultJson === undefined) node.requiredCount++;
    }
    for (const [index, branch] of (type.types ?? []).entries()) {
      const child = visit(branch, partOf(source, index));
      node.types.push(child);
      node.branches.set(branch.branchName ?? '', child);
    }
    if (type.itemsType !== undefined) node.types.push(visit(type.itemsType, partOf(source, 'items')));
    if (type.valuesType !== undefined) node.types.push(visit(type.valuesType, partOf(source, 'values')));
    node.isEmpty =
      ['null', 'fixed', 'record'].includes(node.typeName) && node.size + node.encodedFields.length === 0;
    return node;
  };
  return [visit(root, json), ...[...nodes.values()].slice(1)];
}

function partOf(json: unknown, key: string | number): unknown {
  if (typeof key === 'number') return Array.isArray(json) ? json[key] : undefined;
  return isObject(json) ? json[key] : undefined;
}
