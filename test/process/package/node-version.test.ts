import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const sourceUrl = (name: string): URL => new URL(`../../../src/app/${name}`, import.meta.url);
const AS_OLDER_NODE = `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'26.9.0'})`;

it.each([
  ['the command', [fileURLToPath(sourceUrl('main.ts')), '--version']],
  [
    'startPolymq',
    ['--input-type=module', '--eval', `await (await import('${sourceUrl('index.ts').href}')).startPolymq()`],
  ],
])('%s refuses a Node.js that is too old', (_, args) => {
  const { status, stderr } = spawnSync(process.execPath, [AS_OLDER_NODE, ...args], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([
    1,
    expect.stringContaining('Node.js 26.14 or later, and this is 26.9.0'),
  ]);
});
