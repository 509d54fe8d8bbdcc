import { basename } from 'node:path';
import { FileError, readTextFile } from '../../../input/files/read-file.ts';
import { placeOf } from './evaluator.ts';
import { VARIABLES_FILE } from './file-names.ts';
import { JsonBody } from './syntax/json-body.ts';
import type { Attribute, Block, Body } from './syntax/outline.ts';
import type { Syntax } from './syntax/syntax.ts';

const OVERRIDE_FILE = /(^|_)override\.(tf|tofu)(\.json)?$/;

/** What the files of one module define. */
export interface Definitions {
  /** By address, such as `var.stage`, `aws_sqs_queue.jobs`, `data.aws_region.current`, `module.a`, `output.b` or `provider.aws.east`. */
  readonly blocks: ReadonlyMap<string, Block>;
  readonly locals: ReadonlyMap<string, Attribute>;
}

/** Throws FileError. */
export function readBody(file: string, syntax: Syntax): Body {
  const text = readTextFile('import', file);
  if (!/\.json$/i.test(file)) return syntax.body(file, text);
  const json = new JsonBody(file, text, syntax);
  return VARIABLES_FILE.test(file) ? json.variables() : json.configuration();
}

/** Throws FileError if something is defined twice, other than by an override file. */
export function definitionsOf(bodies: readonly Body[]): Definitions {
  const blocks = new Map<string, Block>();
  const locals = new Map<string, Attribute>();
  const isOverride = ({ file }: Body): boolean => OVERRIDE_FILE.test(basename(file));
  for (const body of [...bodies].sort((a, b) => Number(isOverride(a)) - Number(isOverride(b)))) {
    const requireNew = (
      name: string,
      one: Attribute | Block,
      earlier: Attribute | Block | undefined,
    ): void => {
      if (earlier !== undefined && !isOverride(body))
        throw new FileError(`${placeOf(one)}: ${name} is already defined at ${placeOf(earlier)}`);
    };
    const [stray] = body.attributes;
    if (stray !== undefined)
      throw new FileError(
        `${placeOf(stray[1])}: the argument ${stray[0]} is outside any block. Values of variables belong in a .tfvars file`,
      );
    for (const block of body.blocks) {
      for (const [name, attribute] of block.type === 'locals' ? block.attributes : []) {
        requireNew(`local.${name}`, attribute, locals.get(name));
        locals.set(name, attribute);
      }
      const address = addressOf(block);
      if (address === undefined) continue;
      const earlier = blocks.get(address);
      requireNew(address, block, earlier);
      blocks.set(address, earlier === undefined ? block : overridden(earlier, block));
    }
  }
  return { blocks, locals };
}

/** The top-level blocks that define nothing to import. */
const OTHER_BLOCKS = /^(locals|terraform|moved|removed|import|check|action)$/;

function addressOf(block: Block): string | undefined {
  const { type, labels } = block;
  if (OTHER_BLOCKS.test(type)) return undefined;
  if (!/^(resource|data|ephemeral|variable|output|module|provider)$/.test(type))
    throw new FileError(`${placeOf(block)}: Terraform has no blocks of the type ${type}`);
  const count = /^(resource|data|ephemeral)$/.test(type) ? 2 : 1;
  if (labels.length !== count)
    throw new FileError(
      `${placeOf(block)}: a ${type} block needs ${count === 2 ? 'a type and a name' : 'one name'}`,
    );
  if (type === 'resource') return labels.join('.');
  const alias = type === 'provider' ? block.attributes.get('alias')?.expression() : undefined;
  return [
    type === 'variable' ? 'var' : type,
    ...labels,
    ...(alias?.kind === 'literal' ? [alias.value] : []),
  ].join('.');
}

function overridden(base: Block, override: Block): Block {
  const replaced = new Set(override.blocks.map(({ type }) => type));
  return {
    ...base,
    attributes: new Map([...base.attributes, ...override.attributes]),
    blocks: [...base.blocks.filter(({ type }) => !replaced.has(type)), ...override.blocks],
  };
}
