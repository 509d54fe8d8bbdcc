// `npm run test:mqtt -- paho|mosquitto CLONE`: runs Paho's interoperability tests or Mosquitto's packet sequences against Polymq.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { temporaryFolder } from '../test/support/harness/folder.ts';
import { MOSQUITTO } from './mqtt/mosquitto.ts';
import { PAHO } from './mqtt/paho.ts';

const [name, clone] = process.argv.slice(2);
const suite = [PAHO, MOSQUITTO].find((one) => one.name === name);
if (suite === undefined || clone === undefined) {
  console.error(
    'Give `paho` and a git clone of github.com/eclipse/paho.mqtt.testing, or `mosquitto` and one of github.com/eclipse/mosquitto.',
  );
  process.exit(2);
}
const folder = temporaryFolder();
try {
  const archive = join(folder.path, 'tests.tar');
  execFileSync('git', ['-C', clone, 'archive', '--output', archive, `${suite.commit}:${suite.path}`]);
  execFileSync('tar', ['-xf', archive, '-C', folder.path]);
  const results = await suite.run(folder.path);
  const failures = results.flatMap(({ test, failure }) =>
    failure === undefined ? [] : `${test}: ${failure}`,
  );
  let unexpected = failures;
  for (const { tests, cause } of suite.differences) {
    console.log(`${unexpected.filter((line) => tests.test(line)).length} intended: ${cause}`);
    unexpected = unexpected.filter((line) => !tests.test(line));
  }
  for (const line of unexpected) console.log(`Unexpected: ${line}`);
  console.log(`${results.length - failures.length} passed, ${failures.length} failed`);
  process.exitCode = results.length > 0 && unexpected.length === 0 ? 0 : 1;
} finally {
  folder.remove();
}
