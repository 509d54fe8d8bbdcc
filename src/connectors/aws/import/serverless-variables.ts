import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { checkNesting, ExpansionBudget } from '../../../input/files/expansion.ts';
import { ContentError } from '../../../input/files/problem.ts';
import { readTextFile } from '../../../input/files/read-file.ts';
import { asText } from '../../../input/files/scalars.ts';
import { parseYaml } from '../../../input/files/yaml.ts';
import { parameterFlag } from '../../kit/import-notes.ts';
import type { ImportOptions } from '../../kit/importer.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import {
  DEFAULT_ACCOUNT,
  DEFAULT_REGION,
  environmentRegion,
  tableOf,
  UNRESOLVED,
  Unresolved,
  unresolved,
} from './intrinsics.ts';
import { liftQueueId } from './serverless-plugins.ts';

/** Levels of variables that refer to variables. */
const DEPTH_MAX = 100;
/** The cost of looking up one source, apart from its value. */
const SOURCE_STEPS = 30;
/** The start of a variable. `${AWS::Region}` and `${Queue.Arn}` belong to CloudFormation. */
const VARIABLE_START = /\$\{\s*(?=\w+:(?!:)|\w+\(|\$\{)/;
/** One source of a variable, or its default: quoted text, or everything up to the next comma. */
const ALTERNATIVE = /\s*(?:'([^']*)'|"([^"]*)"|([^,]+))/g;

export interface ServerlessOptions extends ImportOptions {
  /** An output of another stack of the import. Undefined: there is no such stack. Throws Unresolved. */
  outputOf(stack: string, name: string): string | undefined;
}

/** Resolves the `${source:address, default}` variables of a serverless.yml. It reads YAML and JSON files, and runs no code. */
export class Variables {
  readonly #path: string;
  readonly #root: Table;
  readonly #options: ServerlessOptions;
  readonly #files = new Map<string, unknown>();
  /** The addresses of `self` that are being resolved. */
  readonly #open = new Set<string>();
  readonly #budget = new ExpansionBudget('variables');
  #depth = 0;
  #nesting = 0;

  constructor(path: string, root: Table, options: ServerlessOptions) {
    this.#path = path;
    this.#root = root;
    this.#options = options;
  }

  get stage(): string {
    return this.#options.stage ?? this.#option('stage') ?? this.#providerText('stage') ?? 'dev';
  }

  /** Undefined: neither the file nor the user names one. */
  get namedRegion(): string | undefined {
    const own = this.#option('region') ?? this.#providerText('region');
    return own ?? this.#option('AWS::Region') ?? environmentRegion(this.#options);
  }

  get region(): string {
    return this.namedRegion ?? DEFAULT_REGION;
  }

  /** A copy with its variables resolved. One without a value becomes an UNRESOLVED marker, which matters only if it is used. */
  resolved(written: unknown): unknown {
    try {
      checkNesting(++this.#nesting);
      this.#budget.spend(1);
      if (Array.isArray(written)) return written.map((item) => this.resolved(item));
      if (!isTable(written)) return this.#scalar(written);
      const entries = Object.entries(written);
      for (const [key] of entries) this.#budget.spendChars(key.length);
      return Object.fromEntries(entries.map(([key, item]) => [key, this.resolved(item)]));
    } catch (error) {
      if (!(error instanceof Unresolved)) throw error;
      return { [UNRESOLVED]: error.message };
    } finally {
      this.#nesting--;
    }
  }

  /** Text that is nothing but a variable takes the variable's type. With `isShallow`, the variables inside a map or a list stay. */
  #scalar(written: unknown, isShallow = false): unknown {
    this.#budget.spendChars(asText(written)?.length ?? 0);
    // The serverless-pseudo-parameters plug-in writes #{AWS::Region}.
    const text = asText(written)
      ?.replaceAll('#{AWS::Region}', '${aws:region}')
      .replaceAll('#{AWS::AccountId}', '${aws:accountId}');
    const found = text === undefined ? null : VARIABLE_START.exec(text);
    if (text === undefined || found === null) return written;
    try {
      if (++this.#depth > DEPTH_MAX) unresolved('its variables refer to each other in a cycle');
      const end = closingBrace(text, found.index);
      const body = text.slice(found.index + found[0].length, end);
      const value = this.#variableBefore(text.slice(end + 1), () => this.#variable(body, isShallow));
      if (found.index === 0 && end === text.length - 1) return value;
      const inserted = requireText(value);
      this.#budget.spendChars(inserted.length);
      return text.slice(0, found.index) + inserted + requireText(this.#scalar(text.slice(end + 1)));
    } finally {
      this.#depth--;
    }
  }

  /** If a variable has no value, the reason also names those in the `rest` of its text, so that all are asked for at once. */
  #variableBefore(rest: string, valueOf: () => unknown): unknown {
    try {
      return valueOf();
    } catch (error) {
      if (!(error instanceof Unresolved) || error.parameter === undefined) throw error;
      const later = asText(tableOf(this.resolved(rest))[UNRESOLVED]);
      this.#budget.spendChars(error.message.length + (later?.length ?? 0));
      throw later === undefined || error.message.includes(later)
        ? error
        : new Unresolved(`${error.message}. ${later}`, error.parameter);
    }
  }

  /** The value of the first alternative that has one. */
  #variable(body: string, isShallow: boolean): unknown {
    let failure: Unresolved | undefined;
    // Nested variables are hidden while the alternatives are split, because they have commas of their own.
    for (const match of masked(body).matchAll(ALTERNATIVE)) {
      const written = body.slice(match.index, match.index + match[0].length).trim();
      if (written === '') continue;
      this.#budget.spend(SOURCE_STEPS);
      try {
        if (match[3] === undefined) return this.#scalar(written.slice(1, -1));
        const inner = this.#scalar(written, isShallow);
        const value = written.startsWith('${') ? inner : this.#source(requireText(inner), isShallow);
        if (value !== undefined && value !== null) return value;
      } catch (error) {
        if (!(error instanceof Unresolved)) throw error;
        failure ??= error;
      }
    }
    if (failure !== undefined) throw failure;
    const [, option] = /^(?:opt|param):([\w.-]+)/.exec(body) ?? [];
    const hint = option === undefined ? '' : `. Give it with ${parameterFlag(option)}`;
    return unresolved(`\${${body}} has no value${hint}`, option);
  }

  #source(reference: string, isShallow: boolean): unknown {
    const [, source, file, address = ''] = /^(\w+)(?:\((.*?)\))?(?::(.*))?$/s.exec(reference) ?? [];
    if (/^(true|false|-?\d+(\.\d+)?)$/.test(reference)) return JSON.parse(reference);
    const name = address.trim();
    if (source === 'self') return this.#self(name, isShallow);
    if (source === 'file')
      return this.#at(this.#file(file?.trim().replace(/^['"]|['"]$/g, '') ?? ''), name, isShallow);
    if (source === 'env') return this.#options.environment[name];
    if (source === 'opt')
      return name === 'stage' ? (this.#options.stage ?? this.#option(name)) : this.#option(name);
    if (source === 'param') return this.#option(name) ?? this.#stageParameter(name);
    if (reference === 'sls:stage') return this.stage;
    if (reference === 'aws:region') return this.region;
    if (reference === 'aws:accountId') return this.#option('AWS::AccountId') ?? DEFAULT_ACCOUNT;
    const [owner = '', key = ''] = name.split('.');
    if (source === 'construct' && /^(queue|dlq)(Arn|Url)$/.test(key)) {
      const id = liftQueueId(owner) + (key.startsWith('dlq') ? 'Dlq' : '');
      return key.endsWith('Arn') ? { 'Fn::GetAtt': [id, 'Arn'] } : { Ref: id };
    }
    return (
      this.#option(reference) ??
      (source === 'cf' ? this.#options.outputOf(owner, key) : undefined) ??
      unresolved(
        `\${${reference}} is not available. Give it with --parameter '${reference}=VALUE'`,
        reference,
      )
    );
  }

  #option(name: string): string | undefined {
    return this.#options.parameters.get(name);
  }

  #stageParameter(name: string): unknown {
    const addresses = [this.stage, 'default'].flatMap((stage) => [
      `params.${stage}`,
      `stages.${stage}.params`,
    ]);
    return addresses.map((address) => this.#self(`${address}.${name}`)).find((value) => value !== undefined);
  }

  #providerText(key: string): string | undefined {
    const address = `provider.${key}`;
    if (this.#open.has(address)) return undefined;
    this.#open.add(address);
    try {
      return asText(this.#at(this.#root, address));
    } catch (error) {
      if (error instanceof Unresolved) return undefined;
      throw error;
    } finally {
      this.#open.delete(address);
    }
  }

  #self(address: string, isShallow = false): unknown {
    if (address === 'provider.stage') return this.#providerText('stage') ?? this.stage;
    if (address === 'provider.region') return this.#providerText('region') ?? this.region;
    if (address === 'service' || address === 'service.name')
      return this.#at(this.#root, 'service.name') ?? this.#at(this.#root, 'service');
    if (this.#open.has(address)) unresolved(`\${self:${address}} refers to itself`);
    this.#open.add(address);
    try {
      return this.#at(this.#root, address, isShallow);
    } finally {
      this.#open.delete(address);
    }
  }

  #at(root: unknown, address: string, isShallow = false): unknown {
    let at = root;
    for (const key of address.split('.').filter((step) => step !== '')) {
      // Only the entry is resolved, because its siblings may refer to it, as in `custom: ${file(custom.yml)}`.
      const holder = this.#scalar(at, true);
      const entries: object = Array.isArray(holder) ? holder : tableOf(holder);
      at = Object.prototype.propertyIsEnumerable.call(entries, key) ? (entries as Table)[key] : undefined;
    }
    return asText(at) === undefined && !isShallow ? this.resolved(at) : this.#scalar(at, isShallow);
  }

  #file(name: string): unknown {
    const path = resolve(dirname(this.#path), name);
    if (!/\.(ya?ml|json)$/.test(path)) unresolved(`${name} is not read, because it is neither YAML nor JSON`);
    if (!existsSync(path)) unresolved(`${path} does not exist`);
    try {
      this.#files.getOrInsertComputed(
        path,
        () => parseYaml(readTextFile('${file}', path), { keepTags: true }).value,
      );
    } catch (error) {
      throw error instanceof ContentError ? new ContentError(error.inFile(path)) : error;
    }
    return this.#files.get(path);
  }
}

function requireText(value: unknown): string {
  return (
    asText(value) ??
    unresolved(asText(tableOf(value)[UNRESOLVED]) ?? 'a variable inside text is a map or a list')
  );
}

function closingBrace(text: string, start: number): number {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    if (text[at] === '{') depth++;
    if (text[at] === '}' && --depth === 0) return at;
  }
  return unresolved('a variable has no closing brace');
}

/** The text with its nested variables overwritten, at the same length. */
function masked(text: string): string {
  let result = '';
  for (let start = text.indexOf('${'); start >= 0; start = text.indexOf('${', result.length))
    result += text.slice(result.length, start) + '_'.repeat(closingBrace(text, start) + 1 - start);
  return result + text.slice(result.length);
}
