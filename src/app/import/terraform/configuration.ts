import { resolve } from 'node:path';
import type { ExpansionBudget } from '../../../input/files/expansion.ts';
import { FileError } from '../../../input/files/read-file.ts';
import { NotKnown, orElse, orUnknown } from '../../../connectors/kit/not-known.ts';
import { noteMissingVariables, type Instance } from './block.ts';
import { Evaluator, placeOf } from './evaluator.ts';
import { CONFIGURATION_FILE, filesOf } from './file-names.ts';
import { definitionsOf, readBody, type Definitions } from './module-files.ts';
import { ModuleSources } from './module-sources.ts';
import { Module } from './module.ts';
import { noteOthers, type Providers, type Resources } from './providers.ts';
import { literal, type Expression } from './syntax/expression.ts';
import type { Attribute, Block } from './syntax/outline.ts';
import type { ParseSource } from './syntax/parser-thread.ts';
import { takesText } from './types.ts';

const CALL_META = /^(source|version|count|for_each|providers|depends_on)$/;

/** A root module to import. */
export interface Root {
  readonly folder: string;
  /** The files whose resources are imported. The folder's other files only define what these refer to. */
  readonly files: readonly string[];
  /** The `.tfvars` files that the user has given. */
  readonly variableFiles: readonly string[];
}

/** Whether the block's `count` or `for_each` is known to give no instance. */
function isSwitchedOff(module: Module, address: string, block: Block): boolean {
  return orElse(() => module.instances(address, block))?.length === 0;
}

/** The resources of a root module and of the modules that it calls. */
export class Configuration implements Resources {
  readonly budget: ExpansionBudget;
  readonly missing = new Set<string>();
  readonly note: (line: string) => void;
  readonly #evaluator: Evaluator;
  readonly #providers: Providers;
  readonly #variables = new Map<string, Attribute>();
  readonly #byType = new Map<string, [Module, string, Block][]>();

  /** Throws FileError or ContentError. */
  constructor(root: Root, parse: ParseSource, providers: Providers, note: (line: string) => void) {
    const evaluator = new Evaluator(parse, root.folder, note);
    this.#evaluator = evaluator;
    this.#providers = providers;
    this.budget = evaluator.budget;
    this.note = note;
    const own = definitionsOf(root.files.map((file) => readBody(file, evaluator.syntax)));
    const all = this.#withNeighbours(own, root);
    this.#readVariables(root, all);
    const sources = new ModuleSources(evaluator, providers);
    const module = new Module(
      { ...all, path: '.', key: '' },
      {
        budget: this.budget,
        missing: this.missing,
        note,
        evaluator,
        providers,
        rootVariable: (name, type) => this.#variable(name, type),
        sourceOf: (call, caller) => sources.sourceOf(call, caller),
      },
    );
    this.#collect(module, own.blocks);
    const others = [...this.#byType].filter(([type]) => !providers.imports(type));
    noteOthers(
      others.flatMap(([type, blocks]) =>
        blocks
          .filter((one) => !providers.isRelated(type) || !isSwitchedOff(...one))
          .map(([{ prefix }, address, block]) => [type, `${placeOf(block)}: `, prefix + address] as const),
      ),
      providers,
      this,
    );
  }

  has(type: string): boolean {
    return this.#byType.has(type);
  }

  instancesOf(type: string): readonly (Instance | undefined)[] {
    return (this.#byType.get(type) ?? []).flatMap(
      ([module, address, block]) =>
        this.#orSkip(module, address, block, () => module.instances(address, block)) ?? [undefined],
    );
  }

  #orSkip<T>(module: Module, address: string, block: Block, expand: () => T[]): T[] | undefined {
    const result = orUnknown(expand);
    if (!(result instanceof NotKnown)) return result;
    this.note(`${placeOf(block)}: ${module.prefix}${address}: skipped: ${result.message}`);
    for (const name of result.parameters) this.missing.add(name);
    if (result.parameters.length > 0) noteMissingVariables(module.unrepeated(block), this);
    return undefined;
  }

  #collect(module: Module, blocks: Definitions['blocks']): void {
    for (const [address, block] of blocks) {
      const [type = ''] = block.labels;
      if (block.type === 'resource' && this.#byType.get(type)?.push([module, address, block]) === undefined)
        this.#byType.set(type, [[module, address, block]]);
      if (block.type !== 'module') continue;
      const children = this.#orSkip(module, address, block, () => module.children(address, block)) ?? [];
      for (const child of children) this.#collect(child, child.source.blocks);
      const used = children[0]?.source.standInVariables;
      const unused = [...block.attributes.keys()].filter(
        (name) => used?.has(name) === false && !CALL_META.test(name),
      );
      const createsNothing = (child: Module): boolean =>
        [...child.source.blocks].every(
          ([inner, one]) => one.type !== 'resource' || isSwitchedOff(child, inner, one),
        );
      if (unused.length > 0 && !children.every(createsNothing))
        this.note(
          `${placeOf(block)}: ${module.prefix}${address} (${unused.join(', ')}): skipped: Polymq's stand-in for this module does not read these arguments`,
        );
    }
  }

  #withNeighbours(own: Definitions, { folder, files }: Root): Definitions {
    const given = new Set(files.map((file) => resolve(file)));
    const neighbours = filesOf(folder, CONFIGURATION_FILE).filter((file) => !given.has(resolve(file)));
    const all = neighbours.flatMap((file) => {
      try {
        const definitions = definitionsOf([readBody(file, this.#evaluator.syntax)]);
        this.#noteLeftOut(file, definitions);
        return [definitions];
      } catch (error) {
        if (!(error instanceof FileError)) throw error;
        this.note(`${error.message}. What this file defines is not used`);
        return [];
      }
    });
    return {
      blocks: new Map([...all, own].flatMap(({ blocks }) => [...blocks])),
      locals: new Map([...all, own].flatMap(({ locals }) => [...locals])),
    };
  }

  /** A resource in a file that was not given may belong to one that is imported, as a rule belongs to its subscription. */
  #noteLeftOut(file: string, { blocks }: Definitions): void {
    const addresses = [...blocks]
      .filter(([, { type, labels }]) => type === 'resource' && this.#providers.imports(labels[0] ?? ''))
      .map(([address]) => address);
    if (addresses.length > 0)
      this.note(
        `${file}: ${addresses.join(', ')}: skipped: this file was not given, so the imported resources may lack their filters, policies or bindings. Give its folder instead`,
      );
  }

  /** A later file wins, as in Terraform. */
  #readVariables({ folder, variableFiles }: Root, { blocks }: Definitions): void {
    const automatic = [/^terraform\.tfvars(\.json)?$/, /\.auto\.tfvars(\.json)?$/].flatMap((name) =>
      filesOf(folder, name),
    );
    for (const file of [...automatic, ...variableFiles]) {
      const {
        attributes,
        blocks: [stray],
      } = readBody(file, this.#evaluator.syntax);
      if (stray !== undefined)
        throw new FileError(`${placeOf(stray)}: a .tfvars file has no blocks. Write NAME = VALUE`);
      for (const [name, attribute] of attributes) {
        this.#variables.set(name, attribute);
        if (!blocks.has(`var.${name}`))
          this.note(`${placeOf(attribute)}: the configuration has no variable ${name}`);
      }
    }
  }

  #variable(name: string, type: Expression | undefined): Attribute | undefined {
    const { parameters, environment } = this.#providers.options;
    const fromText = (file: string, text: string | undefined): Attribute | undefined => {
      if (text === undefined) return undefined;
      const at = { file, line: 1 };
      return {
        ...at,
        expression: () => (takesText(type) ? literal(text) : this.#evaluator.syntax.expression(text, at)),
      };
    };
    return (
      fromText(`--parameter ${name}`, parameters.get(name)) ??
      this.#variables.get(name) ??
      fromText(`TF_VAR_${name}`, environment[`TF_VAR_${name}`])
    );
  }
}
