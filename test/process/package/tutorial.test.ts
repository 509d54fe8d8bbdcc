import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { root, run } from '../../install/project.js';
import { buildInto } from '../../support/broker/built-package.js';
import { spawnBroker } from '../../support/broker/process.js';
import { temporaryFolder } from '../../support/harness/folder.js';

/** A block is a file if the sentence before it ends with the file's name. */
const BLOCK = /(?:`([\w.]+)`:\n\n)?```(\w+)\n([^]*?)```/g;
const SERVER = 'npx --no polymq dev ';

const squeeze = (text: string): string => text.replace(/\s+/g, ' ').trim();

it.skipIf(process.platform === 'win32')('the tutorial works as written', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const at = (name: string): string => join(folder.path, name);
  const main = join(await buildInto(folder.path), 'dist/app/main.js');
  mkdirSync(at('node_modules/.bin'));
  symlinkSync(main, at('node_modules/.bin/polymq'));
  symlinkSync(join(root, 'node_modules/@aws-sdk'), at('node_modules/@aws-sdk'));

  let environment = {};
  let printed = '';
  const page = readFileSync(join(root, 'docs/tutorial.md'), 'utf8');
  for (const [, file = '', language, code = ''] of page.matchAll(BLOCK)) {
    if (code.startsWith(SERVER)) {
      const flags = code.slice(SERVER.length).trim().split(' ');
      const broker = await spawnBroker({
        folder: at('data'),
        main,
        args: ['--profile=dev', ...flags.map((flag) => (flag.endsWith('.yaml') ? at(flag) : flag))],
        environment: { CONNECTORS_AMQP_MANAGEMENT_PORT: '0' },
      });
      onTestFinished(() => broker.kill());
      environment = {
        AWS_ENDPOINT_URL: `http://127.0.0.1:${broker.port('aws')}`,
        POLYMQ_API: `http://127.0.0.1:${broker.port('api')}`,
      };
    } else if (language === 'sh') {
      // One step is meant to fail, so the output that the page shows decides.
      printed = await run(folder.path, ['sh', '-ec', code], environment).then(({ out }) => out, String);
    } else if (language === 'text') {
      for (const part of code.split(/[…\n]/)) expect(squeeze(printed)).toContain(squeeze(part));
    } else if (language === 'diff') {
      const [removed = '', added = ''] = code.split('\n').map((line) => line.slice(1));
      writeFileSync(at(file), readFileSync(at(file), 'utf8').replace(removed, added));
    } else {
      writeFileSync(at(file), code);
    }
  }
  expect(printed).toMatch(/pass 1\n.*fail 0/);
});
