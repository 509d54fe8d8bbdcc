// `npm run fault|generate|record -- NAME [arguments]`: runs one program of a group. Without a name, it lists the group.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compile, isBuilt, root } from './compile.js';

const GROUPS = {
  fault: {
    kills: 'test/crash/run.ts',
    cluster: 'test/cluster-faults/hosts/run.ts',
    kafka: 'test/crash/kafka/run.ts',
    simulation: 'test/simulation/run.ts',
    'aws-fuzz': 'test/clients/aws/fuzz-run.ts',
  },
  generate: {
    settings: 'scripts/write-configuration-page.ts',
    openapi: 'scripts/write-openapi.ts',
    limits: 'scripts/write-limits-page.ts',
    checks: 'test/clients/test-kit/resources/write-table.ts',
    kafka: 'scripts/generate-kafka.ts',
    aws: 'scripts/generate-aws-models.ts',
    crc: 'scripts/write-crc-module.ts',
    pubsub: 'scripts/generate-pubsub-protos.ts',
    native: 'scripts/write-native-descriptors.ts',
    screenshots: 'scripts/screenshots.ts',
  },
  record: {
    amqp: 'test/clients/amqp/record-answers.ts',
    amqp10: 'test/clients/amqp10/record-answers.ts',
    stomp: 'test/clients/stomp/record-answers.ts',
    shovels: 'test/clients/amqp/shovels/record-answers.ts',
    kafka: 'test/clients/kafka/record-answers.ts',
    release: 'test/upgrade/record.ts',
  },
};

const [group, name] = process.argv.slice(2);
const programs = GROUPS[group];
if (!Object.hasOwn(programs, name)) {
  console.error(`Usage: npm run ${group} -- ${Object.keys(programs).join('|')} [arguments]`);
  process.exit(2);
}
const needsBuild = group === 'fault' || name === 'screenshots';
if (needsBuild && !isBuilt() && !compile()) process.exit(1);

const program = join(root, programs[name]);
process.argv.splice(1, 3, program);
await import(pathToFileURL(program).href);
