import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { readForeignFile } from '../../kit/foreign-file.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { asText } from '../../../input/files/scalars.ts';
import type { ImportOptions } from '../../kit/importer.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { cdkAssetOf } from './cdk-output.ts';
import {
  DEFAULT_REGION,
  Intrinsics,
  NESTED_STACK,
  tableOf,
  Unresolved,
  unresolved,
  type Deployment,
} from './intrinsics.ts';
import { readTemplate, type StackSource } from './template-file.ts';

/** What the stacks of one import know about each other. */
export interface PeerStacks {
  readonly options: ImportOptions;
  readonly nesting: { depth: number };
  exported(name: string): string | undefined;
  /** Whether several stacks leave it to AWS to name a resource with this logical id. */
  isSharedId(id: string): boolean;
  /** Throws ContentError if the import has too many stacks. */
  countStack(): void;
}

/** One deployment of a template. A template that is nested twice gives two stacks. */
export class Stack implements Deployment {
  readonly source: StackSource;
  readonly intrinsics: Intrinsics;
  /** The logical ids that lead to this stack, each followed by a slash. */
  readonly place: string;
  readonly #peers: PeerStacks;
  readonly #parent: { readonly stack: Stack; readonly id: string } | undefined;
  #created: Stack['resources'] | undefined;
  #nested: Map<string, Stack | Unresolved> | undefined;

  constructor(source: StackSource, peers: PeerStacks, parent?: { stack: Stack; id: string }) {
    peers.countStack();
    this.source = source;
    this.#peers = peers;
    this.#parent = parent;
    this.place = parent === undefined ? '' : `${parent.stack.place}${parent.id}/`;
    const { name, region = DEFAULT_REGION, invokesByName } = source;
    const { options, nesting } = peers;
    const facts = { name, region, invokesByName, parameters: options.parameters, nesting };
    this.intrinsics = new Intrinsics(source.template, { ...facts, isNested: parent !== undefined }, this);
  }

  get resources(): readonly (readonly [id: string, resource: Table])[] {
    return Object.entries(tableOf(this.source.template['Resources'])).map(([id, one]) => [id, tableOf(one)]);
  }

  /** The resources without those whose condition is false. Use it only when all stacks are open, because a condition may need an export. */
  get created(): Stack['resources'] {
    return (this.#created ??= this.resources.filter(([, resource]) => {
      try {
        return !this.intrinsics.isSwitchedOff(resource);
      } catch (error) {
        if (error instanceof Unresolved) return true;
        throw error;
      }
    }));
  }

  /** The nested stacks by their logical id, or why one cannot be followed. */
  get nested(): ReadonlyMap<string, Stack | Unresolved> {
    if (this.#nested !== undefined) return this.#nested;
    // It is set first, because a condition may ask for an export, and that walks all stacks.
    this.#nested = new Map();
    for (const [id, resource] of this.resources) {
      if (!NESTED_STACK.test(asText(resource['Type']) ?? '')) continue;
      try {
        if (!this.intrinsics.isSwitchedOff(resource)) this.#nested.set(id, this.#open(id, resource));
      } catch (error) {
        if (!(error instanceof Unresolved)) throw error;
        this.#nested.set(id, error);
      }
    }
    return this.#nested;
  }

  /** This stack and all stacks inside it. */
  get tree(): readonly Stack[] {
    return [this, ...[...this.nested.values()].flatMap((one) => (one instanceof Stack ? one.tree : []))];
  }

  /** The value of one of the template's outputs. Throws Unresolved. */
  output(name: string): string {
    const { Value } = tableOf(tableOf(this.source.template['Outputs'])[name]);
    return this.intrinsics.text(Value ?? unresolved(`the stack ${this.source.label} has no output ${name}`));
  }

  /** The names of the outputs, by the names under which they are exported. */
  exports(): readonly (readonly [exported: string, output: string])[] {
    return Object.entries(tableOf(this.source.template['Outputs'])).flatMap(([name, output]) => {
      const { Export } = tableOf(output);
      try {
        if (Export === undefined || this.intrinsics.isSwitchedOff(tableOf(output))) return [];
        return [[this.intrinsics.text(tableOf(Export)['Name']), name] as const];
      } catch (error) {
        if (error instanceof Unresolved) return [];
        throw error;
      }
    });
  }

  passed(parameter: string): string | undefined {
    if (this.#parent === undefined) return undefined;
    const { stack, id } = this.#parent;
    const { Properties } = tableOf(tableOf(stack.source.template['Resources'])[id]);
    const written = tableOf(stack.intrinsics.branch(tableOf(Properties)['Parameters']))[parameter];
    const value = stack.intrinsics.value(written);
    return Array.isArray(value) ? value.map(asText).join(',') : asText(value);
  }

  exported(name: string): string | undefined {
    return this.#peers.exported(name);
  }

  nestedOutput(id: string, name: string): string {
    const stack = this.nested.get(id);
    if (stack instanceof Stack) return stack.output(name);
    return unresolved(`it needs an output of the nested stack ${id}, which is not imported`);
  }

  generatedName(id: string): string {
    return this.#peers.isSharedId(id) ? `${this.source.label}-${id}` : id;
  }

  #open(id: string, { Properties, Metadata }: Table): Stack {
    const { TemplateURL, Location } = tableOf(Properties);
    const folder = dirname(this.source.path);
    const written = TemplateURL ?? Location;
    const local = asText(tableOf(Metadata)['aws:asset:path']) ?? cdkAssetOf(folder, written);
    const location = local ?? asText(this.intrinsics.value(written));
    if (location === undefined || location.includes('://'))
      unresolved("its template is not a local file. Import the nested stack's template too");
    const path = resolve(folder, location);
    if (!existsSync(path)) unresolved(`its template ${path} does not exist`);
    if (this.#isInside(path)) unresolved('its template includes itself');
    let source: StackSource | undefined;
    try {
      const file = readForeignFile(path);
      source = readTemplate(file, this.#peers.options);
      if (source === undefined && file.syntaxError !== undefined) throw file.syntaxError;
    } catch (error) {
      throw error instanceof ContentError ? new ContentError(error.inFile(path)) : error;
    }
    if (source === undefined) unresolved(`${path} is not a template`);
    const { name, region, invokesByName } = this.source;
    const label = (this.place + id).replaceAll('/', '-');
    const notes = source.notes.filter(([place]) => place !== 'AWS::StackName');
    const nested = { ...source, name: `${name}-${id}`, label, region, invokesByName, notes };
    return new Stack(nested, this.#peers, { stack: this, id });
  }

  #isInside(path: string): boolean {
    if (resolve(this.source.path) === path) return true;
    return this.#parent !== undefined && this.#parent.stack.#isInside(path);
  }
}
