import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitepress';
import { slugOf } from '../../scripts/site/links.ts';
import { INDEX, parseSidebar } from '../../scripts/site/sidebar.ts';
import { sitePages } from '../../scripts/site/stage.ts';
import { checkDiagrams, diagrams, literalBraces, repositoryLinks, sitePathOf } from './markdown.js';

const root = join(import.meta.dirname, '../..');
const read = (file) => readFileSync(join(root, file), 'utf8');
const OPEN_PARTS = ['Start', 'Tasks'];
/** The decisions and the history would crowd the guide out of the search results. */
const NOT_SEARCHED = /^(docs\/adr\/(?!index|README)|CHANGELOG)/;
const sidebar = parseSidebar(read(INDEX));

function toSidebarItem({ text, page, items }) {
  if (page !== undefined) return { text, link: `/${sitePathOf(page).replace(/(index)?\.md$/, '')}` };
  return { text, collapsed: !OPEN_PARTS.includes(text), items: items.map(toSidebarItem) };
}

export default defineConfig({
  title: 'Polymq',
  description: 'One durable message broker for SQS, Pub/Sub, Service Bus, AMQP, Kafka and MQTT',
  srcDir: 'pages',
  outDir: 'dist',
  rewrites: sitePathOf,
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // Text such as <name> or {key} must stay text, as it does on GitHub.
    html: false,
    linkify: false,
    attrs: { disable: true },
    anchor: { slugify: slugOf },
    languageAlias: { conf: 'ini', hocon: 'hcl' },
    config(markdown) {
      markdown.disable('emoji');
      markdown
        .use(diagrams)
        .use(literalBraces)
        .use(repositoryLinks, new Set(sitePages(root)));
    },
  },
  buildEnd: checkDiagrams,
  // Mermaid's largest parts are loaded only by a page with a diagram.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  themeConfig: {
    nav: [
      {
        text: `Manual of ${JSON.parse(read('package.json')).version}`,
        link: '/docs/',
        activeMatch: '^/docs/$',
      },
    ],
    sidebar: sidebar.map(toSidebarItem),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            fuzzy: 0.1,
            // The browser runs this function from its source text, so it can use nothing outside itself.
            boostDocument: (id) =>
              /tasks\//.test(id) ? 2 : /reference\/|internals\/|adr\//.test(id) ? 0.7 : 1,
          },
        },
        _render: (source, env, markdown) =>
          NOT_SEARCHED.test(env.relativePath) ? '' : markdown.render(source, env),
      },
    },
  },
});
