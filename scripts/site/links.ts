// Finds the links of a Markdown page that lead to no file or no heading. The site's build and the repository's tests use it.
import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const FENCED_BLOCK = /^ *(`{3,})[^]*?^ *\1 *$/gm;
const INLINE_CODE = /`[^`\n]*`/g;
const LINK = /\[([^\]]*)\]\(([^)\s]+)\)/g;

/** The anchor that GitHub gives a heading with this text. */
export function slugOf(heading: string): string {
  return heading
    .trim()
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

function anchorsOf(markdown: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of markdown.replaceAll(FENCED_BLOCK, '').matchAll(/^#+ (.+)/gm)) {
    const slug = slugOf(heading.replaceAll(LINK, '$1'));
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  return anchors;
}

export function isExternal(link: string): boolean {
  return /^[a-z]+:/.test(link);
}

/** The file that a page's link names, as a path from the repository's root. */
export function targetOf(page: string, link: string): string {
  const [path = ''] = link.split('#');
  return path === '' ? page : posix.join(posix.dirname(page), decodeURIComponent(path));
}

export function linksOf(markdown: string): string[] {
  const prose = markdown.replaceAll(FENCED_BLOCK, '').replaceAll(INLINE_CODE, '');
  return [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
}

/** Those of `links` that lead nowhere from `page`, which is a path from `root`. */
export function brokenLinks(root: string, page: string, links: readonly string[]): string[] {
  return links.filter((link) => {
    if (isExternal(link)) return false;
    const target = join(root, targetOf(page, link));
    if (!existsSync(target)) return true;
    const [, anchor] = link.split('#');
    if (anchor === undefined || !target.endsWith('.md')) return false;
    return !anchorsOf(readFileSync(target, 'utf8')).has(anchor);
  });
}
