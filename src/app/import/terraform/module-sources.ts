import { existsSync } from 'node:fs';
import { isAbsolute, join, posix } from 'node:path';
import { tryJson } from '../../../input/files/json.ts';
import { readTextFile } from '../../../input/files/read-file.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { notKnown } from '../../../connectors/kit/not-known.ts';
import type { Evaluator } from './evaluator.ts';
import { CONFIGURATION_FILE, filesOf } from './file-names.ts';
import { definitionsOf, readBody, type Definitions } from './module-files.ts';
import type { ModuleSource } from './module.ts';
import type { Providers } from './providers.ts';
import type { Block } from './syntax/outline.ts';

/** Modules that call each other. */
const MODULE_DEPTH_MAX = 16;
const REGISTRY = /^registry\.(terraform\.io|opentofu\.org)\//;

/** Finds the files of called modules: in a local folder, where `terraform init` has put them, or in a connector's stand-in. */
export class ModuleSources {
  readonly #evaluator: Evaluator;
  readonly #providers: Providers;
  readonly #read = new Map<string, Definitions>();
  #downloaded: readonly Table[] | undefined;

  constructor(evaluator: Evaluator, providers: Providers) {
    this.#evaluator = evaluator;
    this.#providers = providers;
  }

  /** Throws NotKnown if the module cannot be followed, or FileError if its files are invalid. */
  sourceOf(call: Block, caller: ModuleSource): ModuleSource {
    const key = [caller.key, ...call.labels].filter(Boolean).join('.');
    if (key.split('.').length > MODULE_DEPTH_MAX)
      notKnown(`modules are nested more than ${MODULE_DEPTH_MAX} levels deep`);
    const written = call.attributes.get('source');
    const source = written && this.#evaluator.attribute(written, () => notKnown('it has a reference'));
    if (typeof source !== 'string')
      notKnown('the module is not followed, because its source is not plain text');
    if (/^\.\.?([/\\]|$)/.test(source) || isAbsolute(source)) {
      const path = isAbsolute(source) ? source : posix.join(caller.path, source.replaceAll('\\', '/'));
      return {
        key,
        path,
        ...(this.#folder(path) ?? notKnown(`the module's folder ${path} has no .tf files`)),
      };
    }
    const path = this.#downloads().find(({ Key }) => Key === key)?.['Dir'];
    const downloaded = typeof path === 'string' ? this.#folder(path) : undefined;
    if (downloaded !== undefined) return { key, path: String(path), ...downloaded };
    const name = source.replace(REGISTRY, '');
    const text = this.#providers.standIn(name);
    // A source can hold a password or a key.
    const shown = name.replace(/\/\/[^/@]*@/, '//').replace(/\?.*/, '');
    if (text === undefined)
      notKnown(
        `the remote module ${shown} is not followed. Run \`terraform init\` or \`terraform get\` first, which downloads it`,
      );
    const definitions = this.#read.getOrInsertComputed(name, () =>
      definitionsOf([this.#evaluator.syntax.body(name, text)]),
    );
    const standInVariables = new Set(text.match(/(?<=\bvar\.|variable ")\w+/g));
    return { key, path: '.', ...placedAt(definitions, call), standInVariables };
  }

  #folder(path: string): Definitions | undefined {
    const folder = isAbsolute(path) ? path : join(this.#evaluator.folder, path);
    if (!this.#read.has(folder)) {
      const files = filesOf(folder, CONFIGURATION_FILE);
      if (files.length > 0)
        this.#read.set(folder, definitionsOf(files.map((file) => readBody(file, this.#evaluator.syntax))));
    }
    return this.#read.get(folder);
  }

  #downloads(): readonly Table[] {
    if (this.#downloaded !== undefined) return this.#downloaded;
    const file = join(this.#evaluator.folder, '.terraform', 'modules', 'modules.json');
    const manifest = existsSync(file) ? tryJson(readTextFile('import', file)) : undefined;
    const modules: unknown = isTable(manifest) && manifest['Modules'];
    return (this.#downloaded = Array.isArray(modules) ? modules.filter(isTable) : []);
  }
}

/** A stand-in has no file that the user could open, so its notes name the line of the call. */
function placedAt({ blocks, locals }: Definitions, { file, line }: Block): Definitions {
  const placed = <T>(map: ReadonlyMap<string, T>): Map<string, T> =>
    new Map([...map].map(([name, one]) => [name, { ...one, file, line }]));
  const move = (block: Block): Block => ({
    ...block,
    file,
    line,
    attributes: placed(block.attributes),
    blocks: block.blocks.map(move),
  });
  return {
    blocks: new Map([...blocks].map(([address, block]) => [address, move(block)])),
    locals: placed(locals),
  };
}
