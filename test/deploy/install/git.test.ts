import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { testInstallation } from './installed.ts';
import { freshClone, root } from './project.ts';

/** The flags of the manual's command. */
const GIT_FLAGS = /^npm install (.*?) git\+/m
  .exec(readFileSync(join(root, 'docs/install.md'), 'utf8'))![1]!
  .split(' ');

const folder = temporaryFolder();
const clone = join(folder.path, 'clone');

beforeAll(() => freshClone(clone));
afterAll(() => folder.remove());

describe('the package installed from a git URL', () => {
  testInstallation(join(folder.path, 'my app #git'), () => [
    ...GIT_FLAGS,
    `git+${pathToFileURL(clone).href}`,
  ]);
});
