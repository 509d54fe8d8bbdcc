import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, mavenClassPath, mavenPackage } from '../harness/install.ts';
import { workFolder } from '../harness/paths.ts';
import { freePort, SERVER_CORE } from '../harness/process.ts';
import { recordVersion } from '../harness/versions.ts';
import { launch, type Contender, type Server } from './server.ts';

const VERSION = '1.7.1';
const ARTIFACT = `org.elasticmq:elasticmq-server_2.13:${VERSION}`;

/** ElasticMQ with its defaults, which keep messages in memory. This version has no statistics port. */
export const elasticmq: Contender = {
  name: 'elasticmq',
  // The JVM's compiler is busy for this long, even with a core of its own.
  warmUpSeconds: 22,
  isSlowToStart: true,
  absent: () => ensureInstalled(mavenPackage(ARTIFACT)),
  start,
};

async function start(): Promise<Server> {
  recordVersion('ElasticMQ', VERSION);
  const port = await freePort();
  const cwd = workFolder('elasticmq');
  const file = join(cwd, 'elasticmq.conf');
  const lines = [
    `node-address { host = "127.0.0.1", port = ${String(port)} }`,
    `rest-sqs { bind-hostname = "127.0.0.1", bind-port = ${String(port)} }`,
  ];
  writeFileSync(file, lines.join('\n'));
  return launch({
    name: 'elasticmq',
    command: 'java',
    args: ['-Xmx4g', `-Dconfig.file=${file}`, '-cp', mavenClassPath(ARTIFACT), 'org.elasticmq.server.Main'],
    core: SERVER_CORE,
    cwd,
    ready: (child) => child.says(/ElasticMQ server .*started/).then(() => ({ aws: port })),
  });
}
