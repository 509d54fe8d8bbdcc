import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const LIBRARY_FOLDER = /^.*node_modules[\\/](@[^\\/]+[\\/])?[^\\/]+[\\/]/;
const HEADER = /^(\/\/.*\n)+/;

/** These packages have only a link to their licence. */
const LINKED_LICENCES = {
  'abstract-logging': 'By James Sumners, under the MIT License: http://jsumners.mit-license.org/\n',
};

/** The licences of the bundled libraries require that their notices come with every copy. */
export function licenceNotices(files) {
  const folders = new Set(files.flatMap((file) => LIBRARY_FOLDER.exec(file)?.[0] ?? []));
  return [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const file = readdirSync(folder).find((one) => /^licen[cs]e/i.test(one));
    // Without a licence file, the notices are at the head of the source files.
    const texts = file
      ? [readFileSync(join(folder, file), 'utf8')]
      : files
          .filter((one) => one.startsWith(folder))
          .map((one) => HEADER.exec(readFileSync(one, 'utf8'))?.[0] ?? '');
    const notices = new Set(texts.filter((text) => /copyright/i.test(text)));
    if (name in LINKED_LICENCES) notices.add(LINKED_LICENCES[name]);
    if (notices.size === 0) throw new Error(`Cannot bundle ${name}: found no licence notice in ${folder}`);
    return [`==== ${name} ${version} (${license}) ====\n`, ...notices].join('\n');
  });
}
