// Plug-ins for markdown-it that make GitHub's Markdown work on the site.
import { posix } from 'node:path';
import mermaid from 'mermaid';
import { isExternal, targetOf } from '../../scripts/site/links.ts';

/** The source of each diagram, with its page. */
const pagesOfDiagrams = new Map();

/** A folder's README is its index page. */
export function sitePathOf(page) {
  return page.replace(/README\.md$/, 'index.md');
}

export function diagrams(markdown) {
  const { fence } = markdown.renderer.rules;
  markdown.renderer.rules.fence = (tokens, index, options, env, self) => {
    const { info, content } = tokens[index];
    if (info.trim() !== 'mermaid') return fence(tokens, index, options, env, self);
    pagesOfDiagrams.set(content, env.relativePath);
    return `<MermaidDiagram source="${encodeURIComponent(content)}" />`;
  };
}

/** The browser draws the diagrams, so without this check a mistake would show only there. */
export async function checkDiagrams() {
  for (const [source, page] of pagesOfDiagrams)
    await mermaid.parse(source).catch((error) => {
      throw new Error(`A diagram in ${page} is invalid: ${error.message}`);
    });
}

/** Keeps Vue from reading `{{` as the start of an expression. */
export function literalBraces(markdown) {
  for (const name of ['text', 'code_inline']) {
    const render = markdown.renderer.rules[name];
    markdown.renderer.rules[name] = (...args) => {
      const html = render(...args);
      return html.includes('{{') ? `<span v-pre>${html}</span>` : html;
    };
  }
}

/** A link to a file that is not on the site, such as a source file, becomes text that names the file. */
export function repositoryLinks(markdown, pages) {
  markdown.core.ruler.push('repository-links', ({ tokens, env }) => {
    const inline = tokens.flatMap((token) => token.children ?? []);
    for (const [index, token] of inline.entries()) {
      const link = token.type === 'link_open' ? token.attrGet('href') : null;
      if (link === null || isExternal(link) || link.startsWith('#')) continue;
      const target = targetOf(env.relativePath, link);
      const page = [target, posix.join(target, 'README.md')].find((one) => pages.has(one));
      if (page !== undefined) {
        token.attrSet('href', `/${sitePathOf(page)}${/#.*/.exec(link)?.[0] ?? ''}`);
        continue;
      }
      const close = inline.slice(index).find((one) => one.type === 'link_close');
      const attrs = [
        ['class', 'repository-file'],
        ['data-path', target],
      ];
      Object.assign(token, { type: 'file_open', tag: 'span', attrs });
      Object.assign(close, { type: 'file_close', tag: 'span' });
    }
  });
}
