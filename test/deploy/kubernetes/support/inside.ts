// A Kafka client in a pod. The image has no such client, so the test brings kafkajs, which has no dependencies.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Namespace } from './namespace.ts';
import { PROJECT, TARGET, WAIT_SECONDS } from './target.ts';

const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'client' },
  spec: {
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [
      {
        name: 'client',
        image: TARGET.image,
        command: ['sleep', 'infinity'],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      },
    ],
  },
};

const PRODUCE = `
const [options, topic, value] = JSON.parse(process.argv[1]);
const kafka = new (require('/tmp/kafkajs').Kafka)({ ...options, logLevel: 0, connectionTimeout: 30000 });
const [admin, producer] = [kafka.admin(), kafka.producer()];
(async () => {
  await admin.connect();
  await producer.connect();
  await producer.send({ topic, messages: [{ value }] });
  console.log(JSON.stringify((await admin.describeCluster()).brokers));
  process.exit(0);
})();`;

/** Sends a record with these options of kafkajs, and returns the brokers that the client was told. */
export async function produceInside(namespace: Namespace, options: object, topic: string, value: string) {
  await namespace.apply(POD);
  await namespace.kubectl(['wait', '--for=condition=Ready', 'pod/client', `--timeout=${WAIT_SECONDS}s`]);
  const archive = execFileSync('tar', ['-cz', '-C', join(PROJECT, 'node_modules'), 'kafkajs']);
  await namespace.kubectl(['exec', '--stdin', 'client', '--', 'tar', '-xz', '-C', '/tmp'], archive);
  const node = ['node', '--eval', PRODUCE, JSON.stringify([options, topic, value])];
  return JSON.parse(await namespace.kubectl(['exec', 'client', '--', ...node]));
}
