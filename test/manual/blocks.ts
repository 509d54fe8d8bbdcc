// Reads the fenced blocks of the manual.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');

export interface Block {
  readonly page: string;
  /** The line of the opening fence. */
  readonly line: number;
  /** The headings above it, with their `#`, the outermost first. */
  readonly headings: readonly string[];
  readonly language: string;
  readonly code: string;
  /** The file that it is, if the sentence before it ends with the name, or its first line is a comment with only the name. */
  readonly file: string | undefined;
}

/** A diagram is no example, so it is left out here. The site's build checks its syntax. */
const DIAGRAM = 'mermaid';
const FENCE = /^( *)(`{3,}|~{3,})\s*(\S*)/;
const NAME_IN_SENTENCE = /`([\w./-]+\.\w+)`:$/;
const NAME_IN_COMMENT = /^(?:#|\/\/) ([\w-]+\.\w+)\n/;

export function manualPages(): string[] {
  const docs = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .map((name) => `docs/${name.replaceAll('\\', '/')}`)
    .filter((page) => page.endsWith('.md') && !page.startsWith('docs/adr/'));
  return ['README.md', 'deploy/README.md', ...docs.sort()];
}

export function parseBlocks(page: string, text: string): Block[] {
  const lines = text.split(/\r?\n/);
  const blocks: Block[] = [];
  let headings: string[] = [];
  for (let at = 0; at < lines.length; at++) {
    const level = /^#+(?= )/.exec(lines[at]!)?.[0].length;
    if (level !== undefined) headings = [...headings.filter((one) => one.indexOf(' ') < level), lines[at]!];
    const [, indent = '', fence, language = ''] = FENCE.exec(lines[at]!) ?? [];
    if (fence === undefined) continue;
    const end = lines.findIndex((line, index) => index > at && line.trim() === fence);
    if (end < 0) throw new Error(`${page}:${at + 1}: The block has no closing fence`);
    const code = lines
      .slice(at + 1, end)
      .map((line) => `${line.slice(indent.length)}\n`)
      .join('');
    const file = NAME_IN_SENTENCE.exec(lines[at - 2] ?? '')?.[1] ?? NAME_IN_COMMENT.exec(code)?.[1];
    if (language !== DIAGRAM) blocks.push({ page, line: at + 1, headings, language, code, file });
    at = end;
  }
  return blocks;
}

export function readBlocks(page: string): Block[] {
  return parseBlocks(page, readFileSync(join(ROOT, page), 'utf8'));
}

/** A selector is a heading with its `#`, or a part of a block's code. */
export function isSelected(block: Block, selector: string): boolean {
  return /^#+ /.test(selector) ? block.headings.includes(selector) : block.code.includes(selector);
}

/** The code of the selected blocks. */
export function codeOf(page: string, selector: string): string[] {
  const blocks = readBlocks(page).filter((block) => isSelected(block, selector));
  if (blocks.length === 0) throw new Error(`${page} has no block for "${selector}"`);
  return blocks.map(({ code }) => code);
}
