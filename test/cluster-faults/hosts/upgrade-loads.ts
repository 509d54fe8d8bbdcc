/* The broker's own work, which moves between the nodes of two releases during an upgrade. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Hook } from '../../clients/aws/sns-rig.ts';
import { arnOf } from '../../support/uniform-clients/aws.ts';
import type { Protocol } from '../../support/uniform-clients/client.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { History } from '../../support/history/history.ts';
import { runWorker, Troubles, Worker } from '../../support/workload/worker.ts';
import { kafkaLedger } from '../../crash/kafka/ledger.ts';
import { Actors } from '../../crash/ledgers/actors.ts';
import type { SideLoad } from './side-load.ts';

const PUSHED = 'pushed';

/** Sends to one SQS queue, and receives from another that a route fills. */
export const routed: Protocol = {
  ...sqs,
  name: 'route',
  async connect(endpoint, signal) {
    const client = await sqs.connect(endpoint, signal);
    return {
      ...client,
      async create(name, options) {
        for (const one of [name, `${name}-source`]) await client.create(one, options);
        const api = `http://${endpoint.host ?? '127.0.0.1'}:${endpoint.port('api')}`;
        const response = await fetch(`${api}/api/v1/resources/route`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ name, from: sqs.channelOf(`${name}-source`), to: sqs.channelOf(name) }),
        });
        if (!response.ok && response.status !== 409) throw new Error(await response.text());
      },
      send: (name, messages) => client.send(`${name}-source`, messages),
    };
  },
};

/** An SNS topic pushes every confirmed message to an HTTP endpoint, at least once. */
export async function startPushes(deployment: Deployment, pauseMs: number): Promise<SideLoad> {
  const history = new History(PUSHED);
  const hook = await Hook.start();
  hook.answer = ({ body }) => {
    const { Type, Message } = JSON.parse(body);
    if (Type === 'Notification') history.deliver({ body: Message });
    return 200;
  };
  await runWorker(deployment, sns, async ({ client }) => {
    const TopicArn = arnOf('sns', PUSHED);
    await client.sns.createTopic({ Name: PUSHED });
    await client.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint: hook.url });
    await client.sns.confirmSubscription({ TopicArn, Token: JSON.parse((await hook.post(1)).body).Token });
  }).catch(async (error: unknown) => {
    await hook.stop();
    throw error;
  });
  const troubles = new Troubles();
  const sender = new Worker({ deployment, protocol: sns, troubles }, 0, async ({ client, answered }) => {
    for (;;) {
      answered();
      const number = history.send();
      await client.send(PUSHED, [{ body: history.bodyOf(number) }]);
      history.confirm(number);
      await sleep(2 * pauseMs * Math.random());
    }
  });
  const until = (what: string, isDone: () => boolean): Promise<unknown> =>
    deployment.until(what, () => {
      if (troubles.failure !== undefined) throw troubles.failure;
      history.check();
      return isDone();
    });
  return {
    async check() {
      const { received } = history.counts;
      await until('a further push', () => history.counts.received > received);
    },
    async finish() {
      await sender.stop();
      await until('every confirmed message to be pushed', () => history.missing.length === 0);
      return `SNS pushes: ${history.counts.confirmed} confirmed, ${history.counts.redelivered} came again`;
    },
    stop: () => Promise.all([sender.stop(), hook.stop()]),
  };
}

/** Kafka's ledger has transactions that commit offsets, and a group with members. */
export async function startKafkaLedger(deployment: Deployment): Promise<SideLoad> {
  const actors = new Actors(deployment);
  const ledger = await kafkaLedger(actors, 1);
  return {
    check: () => actors.progress(),
    async finish() {
      const problems = [...(await ledger.finish()), ...(await ledger.audit(actors, Infinity))];
      if (problems.length > 0) throw new Error(problems.join('\n'));
      return ledger.summary();
    },
    stop: async () => actors.cut(),
  };
}
