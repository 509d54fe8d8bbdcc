// Derives the site's sidebar from the manual's index: `##` is a part, `###` a group, and a list item a page.
import { targetOf } from './links.ts';

export const INDEX = 'docs/README.md';

export interface SidebarItem {
  readonly text: string;
  /** The page, as a path from the repository's root. */
  readonly page?: string;
  readonly items: SidebarItem[];
}

export function parseSidebar(index: string): SidebarItem[] {
  const parts: SidebarItem[] = [];
  let list: SidebarItem[] | undefined;
  for (const line of index.split('\n')) {
    const [, level, heading] = /^(#{2,3}) (.+)/.exec(line) ?? [];
    if (heading !== undefined) {
      list = [];
      (level === '##' ? parts : parts.at(-1)!.items).push({ text: heading, items: list });
    }
    const [, text, link] = /^- \[(.+?)\]\((.+?)\)/.exec(line) ?? [];
    if (text !== undefined) list?.push({ text, page: targetOf(INDEX, link!), items: [] });
  }
  return parts;
}

export function pagesOf(items: readonly SidebarItem[]): string[] {
  return items.flatMap((item) => (item.page === undefined ? pagesOf(item.items) : [item.page]));
}
