// Copies the site's pages and pictures into one folder, from which the generator builds it.
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brokenLinks, linksOf } from './links.ts';
import { INDEX, pagesOf, parseSidebar } from './sidebar.ts';

/** The README, everything under docs/, and the other pages that the index lists. */
export function sitePages(root: string): string[] {
  const docs = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .map((name) => `docs/${name.replaceAll('\\', '/')}`)
    .filter((name) => name.endsWith('.md'));
  const listed = pagesOf(parseSidebar(readFileSync(join(root, INDEX), 'utf8')));
  return [...new Set(['README.md', ...docs, ...listed])];
}

/** Returns the broken links, each with its page. */
export function stage(root: string, folder: string): string[] {
  rmSync(folder, { recursive: true, force: true });
  cpSync(join(root, 'docs'), join(folder, 'docs'), { recursive: true });
  return sitePages(root).flatMap((page) => {
    const markdown = readFileSync(join(root, page), 'utf8');
    mkdirSync(dirname(join(folder, page)), { recursive: true });
    // The site turns HTML off, so it would print the comments that mark generated parts.
    writeFileSync(join(folder, page), markdown.replaceAll(/^<!--.*-->$/gm, ''));
    return brokenLinks(root, page, linksOf(markdown)).map((link) => `${page}: ${link}`);
  });
}
