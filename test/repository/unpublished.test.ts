// Nothing is published, so a package or image of our name in a public registry would be a stranger's.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../..');

const ARGUMENTS = String.raw`(?: +[^\s\x60&|;#]+)*? +`;
/** A package's name, as opposed to a path or a file such as polymq-0.4.0.tgz. */
const NAME = String.raw`['"]?(?:pytest-)?polymq(?:[-.][a-z]+)?(?![\w./-])`;

/** A command that fetches, and what keeps it local if it stands on the same line or page. */
const RULES: readonly { command: string; line?: RegExp; page?: RegExp }[] = [
  { command: String.raw`\b(?:npx|npm exec|bunx|dlx|uvx|pipx run)(?: +-(?!-no )\S+)* +${NAME}` },
  { command: String.raw`"npx",\s*"args": \[(?:"-y", )?"polymq` },
  { command: String.raw`\b(?:npm|pnpm|yarn|bun|brew|poetry|pipx|uv) (?:install|add|i)${ARGUMENTS}${NAME}` },
  { command: String.raw`\bpip3? install${ARGUMENTS}${NAME}`, line: /--no-index/ },
  { command: String.raw`\bdotnet add${ARGUMENTS}${NAME}`, line: /--source/, page: /packageSourceMapping/ },
  { command: String.raw`\bgo (?:get|install) \S*polymq`, page: /-replace/ },
  { command: String.raw`<artifactId>polymq`, page: /\bmvn .*install/ },
  { command: String.raw`\b(?:docker|podman) pull \S*polymq` },
  { command: String.raw`(?:image: |FROM |docker run .* )(?!\S*example\.com|localhost)\w[\w./-]*/polymq\b` },
  { command: String.raw`image: polymq|polymq:dev|docker run .*polymq`, page: /docker build|#the-dev-image/ },
];

function fetchingCommands(text: string): string[] {
  return RULES.filter(({ page }) => !page?.test(text)).flatMap(({ command, line }) =>
    (text.match(new RegExp(`(?:${command}).*`, 'gi')) ?? []).filter((found) => !line?.test(found)),
  );
}

it('no page suggests a command that would fetch a package or an image of our name', () => {
  const args = ['ls-files', '--cached', '--others', '--exclude-standard', '*.md'];
  const pages = execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim().split('\n');
  expect(pages).toContain('docs/install.md');
  const found = pages
    .filter((page) => existsSync(join(root, page)))
    .flatMap((page) =>
      fetchingCommands(readFileSync(join(root, page), 'utf8')).map((one) => `${page}: ${one}`),
    );
  expect(found).toEqual([]);
});

it.each([
  ['npx polymq dev', 'npx --no polymq dev'],
  ['npx -y polymq@latest', 'polymq dev'],
  ['npm install --save-dev polymq', 'npm install --save-dev ./polymq-0.4.0.tgz'],
  ['pip install pytest polymq==0.4.0', 'pip install pytest polymq-0.4.0-py3-none-any.whl'],
  ['dotnet add package Polymq.Testing', 'dotnet add package Polymq.Testing --source ./release'],
  ['image: polymq/polymq', 'image: registry.example.com/polymq'],
  ['docker run polymq', 'docker build -t polymq . && docker run polymq'],
])('tells `%s` from `%s`', (fetching, local) => {
  expect(fetchingCommands(fetching)).not.toEqual([]);
  expect(fetchingCommands(local)).toEqual([]);
});
