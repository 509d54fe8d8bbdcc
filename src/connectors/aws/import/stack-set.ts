import { resolve } from 'node:path';
import { ContentError } from '../../../input/files/problem.ts';
import { FileError } from '../../../input/files/read-file.ts';
import { asText } from '../../../input/files/scalars.ts';
import type { ForeignFile, ImportOptions } from '../../kit/importer.ts';
import { nameProperty, tableOf } from './intrinsics.ts';
import { isServerless, readServerless } from './serverless.ts';
import { Stack, type PeerStacks } from './stack.ts';
import { readTemplate } from './template-file.ts';

/** Stacks of one import, nested ones included. */
const STACKS_MAX = 1_000;

const sets = new WeakMap<readonly ForeignFile[], StackSet>();

/** The stacks of the files that are imported together. */
export function stacksOf(files: readonly ForeignFile[], options: ImportOptions): StackSet {
  let set = sets.get(files);
  if (set === undefined) {
    // Serverless resolves `${cf:…}` before its template exists, so the outputs come from an earlier reading without them.
    const needsOutputs = files.some(({ text }) => text.includes('${cf'));
    set = new StackSet(files, options, needsOutputs ? new StackSet(files, options) : undefined);
    sets.set(files, set);
  }
  return set;
}

export class StackSet implements PeerStacks {
  readonly options: ImportOptions;
  readonly nesting = { depth: 0 };
  /** A file that cannot be read has its error, which is thrown when that file's turn comes. */
  readonly #roots = new Map<string, Stack | Error>();
  readonly #all: Stack[] = [];
  readonly #unnamed = new Map<string, number>();
  #exports: Map<string, () => string> | undefined;
  #count = 0;

  constructor(files: readonly ForeignFile[], options: ImportOptions, earlier?: StackSet) {
    this.options = options;
    const outputOf = (stack: string, name: string): string | undefined =>
      earlier?.all.find(({ source }) => source.name === stack || source.label === stack)?.output(name);
    for (const file of files)
      this.#attempt(resolve(file.path), () => {
        const source = isServerless(file.data)
          ? readServerless(file.path, file.data, { ...options, outputOf })
          : readTemplate(file, options);
        if (source !== undefined) this.#roots.set(resolve(file.path), new Stack(source, this));
      });
    const trees: (readonly Stack[])[] = [];
    for (const [path, root] of this.#roots)
      if (root instanceof Stack) this.#attempt(path, () => trees.push(root.tree));
    // The larger tree comes first, so that a template is met as a nested one before it is met as a file.
    const nested = new Set<string>();
    for (const [root, ...inner] of trees.sort((a, b) => b.length - a.length)) {
      if (root === undefined || nested.has(resolve(root.source.path))) continue;
      this.#all.push(root, ...inner);
      for (const { source } of inner) nested.add(source.path);
    }
    this.#exports = undefined;
    for (const [id, { Type, Properties }] of this.#all.flatMap((stack) => stack.resources)) {
      const property = nameProperty(asText(Type));
      if (property !== undefined && tableOf(Properties)[property] === undefined)
        this.#unnamed.set(id, (this.#unnamed.get(id) ?? 0) + 1);
    }
  }

  /** Every stack of the import. A template that another one nests is not also a stack of its own. */
  get all(): readonly Stack[] {
    return this.#all;
  }

  /** Undefined: the file is no template. Throws ContentError or FileError if it is an invalid one. */
  rootOf({ path }: ForeignFile): Stack | undefined {
    const root = this.#roots.get(resolve(path));
    if (root instanceof Error) throw root;
    return root;
  }

  exported(name: string): string | undefined {
    if (this.#exports === undefined) {
      // It is set first, because the name of an export may itself use one.
      this.#exports = new Map();
      const isOpening = this.#all.length === 0;
      const stacks = isOpening ? [...this.#roots.values()].filter((one) => one instanceof Stack) : this.#all;
      for (const stack of stacks)
        for (const [exported, output] of stack.exports())
          this.#exports.set(exported, () => stack.output(output));
    }
    return this.#exports.get(name)?.();
  }

  isSharedId(id: string): boolean {
    return (this.#unnamed.get(id) ?? 0) > 1;
  }

  countStack(): void {
    if (++this.#count > STACKS_MAX)
      throw new ContentError(
        `the import has more than ${STACKS_MAX} stacks, nested ones included. Import fewer at a time`,
      );
  }

  #attempt(path: string, read: () => unknown): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof ContentError || error instanceof FileError)) throw error;
      this.#roots.set(path, error);
    }
  }
}
