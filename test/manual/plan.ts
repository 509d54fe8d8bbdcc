// Decides how each block of a page is run.
import { isSelected, type Block } from './blocks.ts';

/** What a block needs beyond its language's default. Scripts are Bash, and can use the functions of prelude.sh. */
export interface Step {
  /** The number of blocks that the selector must find. Default: 1. */
  readonly count?: number;
  /** Why the block cannot run here. */
  readonly notRun?: string;
  /** The test file that runs the block instead, because it needs several machines or another server. */
  readonly testedBy?: string;
  /** Programs or files without which the block is skipped. */
  readonly needs?: readonly string[];
  /** Creates what the page assumes. */
  readonly before?: string;
  /** Checks the effect, or cleans up. */
  readonly after?: string;
  /** Replaces placeholders, and commands that cannot run here. */
  readonly replace?: Readonly<Record<string, string>>;
  /** Makes a whole program of a fragment, which takes the place of `BLOCK`. */
  readonly within?: string;
  /** Where the block is saved. */
  readonly file?: string;
  /** Runs or loads the saved block, which is `$FILE`. */
  readonly run?: string;
  /** The block's commands are meant to fail. */
  readonly fails?: true;
  readonly prints?: string;
  /** A warning that loading the configuration is meant to give. */
  readonly warns?: string;
}

export interface Recipe {
  /** Runs before the first block. Default: `polymq dev`, if the page has a block that could use it. */
  readonly setUp?: string;
  /** Programs or files without which the page is skipped. */
  readonly needs?: readonly string[];
  /** Steps by selector. */
  readonly blocks?: Readonly<Record<string, Step>>;
}

export interface PlannedBlock extends Step {
  readonly block: Block;
  /**
   * - `commands`: each must succeed.
   * - `session`: a command after `$`, and its output.
   * - `output`: what the previous block has printed.
   * - `diff`: a change to `file`.
   * - `file`: saved as `file`, and then given to `run`.
   */
  readonly kind: 'commands' | 'session' | 'output' | 'diff' | 'file';
}

const DEFAULT_FILES: Readonly<Record<string, { readonly file: string; readonly run: string }>> = {
  js: { file: 'block.mjs', run: 'node "$FILE"' },
  ts: { file: 'block.mts', run: 'node "$FILE"' },
  yaml: { file: 'block.yaml', run: 'load_config "$FILE"' },
};

/** Returns the plan, or why there is none. */
function planBlock(block: Block, step: Step, page: readonly Block[]): PlannedBlock | string {
  const { language, code } = block;
  const file = step.file ?? block.file;
  const planned = { ...step, block };
  if (step.notRun !== undefined || step.testedBy !== undefined) return { ...planned, kind: 'file' };
  if (language === 'diff')
    return file === undefined ? 'names no file to change' : { ...planned, kind: 'diff', file };
  if (step.run !== undefined)
    return { ...planned, kind: 'file', file: file ?? DEFAULT_FILES[language]?.file ?? `block.${language}` };
  if (file !== undefined) {
    const stem = file.split('/')[0]!;
    const isUsed = page.some((other) => other !== block && other.code.includes(stem));
    if (isUsed) return { ...planned, kind: 'file', file };
  }
  if (language === 'sh') return { ...planned, kind: 'commands' };
  if (code.startsWith('$ ')) return { ...planned, kind: 'session' };
  if (language === 'text' && page[page.indexOf(block) - 1]?.language === 'sh')
    return { ...planned, kind: 'output' };
  const defaults = DEFAULT_FILES[language];
  if (defaults === undefined) return `has the language "${language}", which needs a step with \`run\``;
  return { ...planned, kind: 'file', file: file ?? defaults.file, run: defaults.run };
}

/** `problems` names each block that nothing runs, and each step that does not fit the page. */
export function planPage(
  blocks: readonly Block[],
  recipe: Recipe = {},
): { planned: PlannedBlock[]; problems: string[] } {
  const steps = Object.entries(recipe.blocks ?? {});
  const problems: string[] = [];
  for (const [selector, { count = 1, replace = {} }] of steps) {
    const selected = blocks.filter((block) => isSelected(block, selector));
    if (selected.length !== count)
      problems.push(`"${selector}" selects ${selected.length} blocks instead of ${count}`);
    for (const text of Object.keys(replace))
      if (!selected.some(({ code }) => code.includes(text)))
        problems.push(`"${selector}" has no "${text}" to replace`);
  }
  const planned = blocks.flatMap((block) => {
    const own = steps.filter(([selector]) => isSelected(block, selector));
    const plan = own.length > 1 ? 'has several steps' : planBlock(block, own[0]?.[1] ?? {}, blocks);
    if (typeof plan !== 'string') return [plan];
    problems.push(`The block in line ${block.line} ${plan}`);
    return [];
  });
  return { planned, problems };
}

export function isRunHere({ notRun, testedBy }: Step): boolean {
  return notRun === undefined && testedBy === undefined;
}
