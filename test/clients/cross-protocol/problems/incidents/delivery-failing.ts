import { expect } from 'vitest';
import type { ConfigOverrides } from '../../../../../src/app/read-config.ts';
import { arnOf } from '../../../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../../../support/uniform-clients/eventbridge.ts';
import { pubSub, subscriptionOf } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sns } from '../../../../support/uniform-clients/sns.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { bodies, type Scene } from '../scene.ts';
import { ORIGIN, PATIENTLY, Target } from '../targets.ts';
import { saying, type Cause, type Incident, type Row } from './incident.ts';

const INVOKE = '2015-03-31/functions';
const FUNCTIONS = {
  triggered: new Target('triggered'),
  undeployed: new Target(`${INVOKE}/undeployed/invocations`, 404),
  subscribed: new Target(`${INVOKE}/subscribed/invocations`, 404),
  scheduled: new Target('scheduled'),
};

export const WITH_TARGETS: ConfigOverrides = {
  functions: Object.entries(FUNCTIONS).map(([name, { url }]) => ({ name, url })),
  triggers: [
    { queue: 'triggered', url: FUNCTIONS.triggered.url },
    { queue: 'undeployed', function: 'undeployed' },
  ],
  connectors: { aws: { webhookAllow: '127.0.0.1' }, pubSub: { pushAllow: '127.0.0.1' } },
};

function failing(name: string, { status }: Target, kind: string, more: object = {}): object {
  const sentence = `every delivery to ${name} has failed, with \\d+ messages? waiting. The last error: endpoint answered ${status}`;
  return { resource: { kind }, message: saying(new RegExp(`^(?!.*secret).*${sentence}`)), ...more };
}

/** A further message comes before each step, because a jump of the clock does not wait for every kind of attempt. */
function sending(target: Target, send: () => Promise<unknown>, expected: object): Incident {
  const meanwhile = () => target.answerAfter(send);
  return {
    expected,
    meanwhile,
    repair() {
      target.status = 200;
      return meanwhile();
    },
  };
}

/** One message is retried within the jumps of the clock. */
async function retrying(scene: Scene, target: Target, send: () => Promise<unknown>, expected: object) {
  await target.answerAfter(send);
  return {
    expected,
    repair: () => {
      target.status = 200;
      return target.answerAfter(() => scene.jump(480_000));
    },
  };
}

export async function pushing(scene: Scene) {
  const target = new Target(`push/${scene.name}`);
  const client = await scene.connect(pubSub);
  await client.create(scene.name);
  const pushConfig = { pushEndpoint: target.url };
  await client.subscriber.modifyPushConfig({ subscription: subscriptionOf(scene.name), pushConfig });
  const expected = failing(ORIGIN, target, 'pubsub-subscription', { waiting: 1 });
  return {
    client,
    target,
    ...(await retrying(scene, target, () => client.send(scene.name, bodies(1)), expected)),
  };
}

async function subscribe(scene: Scene, Protocol: string, Endpoint: string) {
  const client = await scene.connect(sns);
  const { TopicArn } = await client.sns.createTopic({ Name: scene.name });
  await client.sns.subscribe({ TopicArn, Protocol, Endpoint });
  return { client, TopicArn, send: () => client.send(scene.name, bodies(1)) };
}

const OF_SUBSCRIPTION = { related: { kind: 'sns-subscription' } };

export async function webhook(scene: Scene): Promise<Incident> {
  const target = new Target(`webhook/${scene.name}`);
  const { client, TopicArn, send } = await subscribe(
    scene,
    'http',
    target.url.replace('//', '//ann:secret@'),
  );
  await client.sns.confirmSubscription({ TopicArn, Token: await target.confirmationToken() });
  const incident = sending(target, send, failing(ORIGIN, target, 'sns-topic', OF_SUBSCRIPTION));
  return { ...incident, isUrgent: true };
}

const subscribedFunction: Cause = async (scene) => {
  const target = FUNCTIONS.subscribed;
  const arn = arnOf('lambda', 'function:subscribed');
  const { send } = await subscribe(scene, 'lambda', arn);
  return retrying(scene, target, send, failing(arn, target, 'sns-topic', OF_SUBSCRIPTION));
};

async function triggering(scene: Scene, queue: string) {
  const client = await scene.connect(sqs);
  await client.create(queue, { leaseMs: 3_600_000 });
  scene.lookAt(queue);
  return () => client.send(queue, bodies(1));
}

const trigger: Cause = async (scene) => {
  const target = FUNCTIONS.triggered;
  return sending(target, await triggering(scene, 'triggered'), failing(ORIGIN, target, 'sqs-queue'));
};

const undeployed: Cause = async (scene) => {
  const target = FUNCTIONS.undeployed;
  const expected = failing("the function 'undeployed'", target, 'sqs-queue');
  return retrying(scene, target, await triggering(scene, 'undeployed'), expected);
};

/** The rule's other target, a queue, works. */
export async function callingApi(scene: Scene) {
  const { name: Name } = scene;
  const target = new Target(`api/${Name}`);
  const client = await scene.connect(eventBridge);
  const { events } = client;
  await client.create(Name);
  const { ConnectionArn } = await events.createConnection({
    Name,
    AuthorizationType: 'API_KEY',
    AuthParameters: { ApiKeyAuthParameters: { ApiKeyName: 'Authorization', ApiKeyValue: 'secret-header' } },
  });
  const destination = { Name, ConnectionArn, InvocationEndpoint: target.url, HttpMethod: 'POST' } as const;
  const { ApiDestinationArn: Arn = '' } = await events.createApiDestination(destination);
  await events.putTargets({ EventBusName: Name, Rule: Name, Targets: [{ Id: 'api', Arn, RoleArn: ROLE }] });
  const send = async (): Promise<void> => {
    await client.send(Name, bodies(1));
    await client.sqs.purgeQueue({ QueueUrl: client.urlOf(Name) });
  };
  const expected = failing(Arn, target, 'eventbridge-rule', { waiting: 1 });
  return { client, ...(await retrying(scene, target, send, expected)) };
}

const ROLE = 'arn:aws:iam::000000000000:role/events';

const schedule: Cause = async (scene) => {
  const target = FUNCTIONS.scheduled;
  const create = () =>
    scene.api.create('scheduler-schedule', {
      name: scene.name,
      expression: 'rate(1 day)',
      target: { function: 'scheduled' },
    });
  const expected = failing('arn:.*:function:scheduled', target, 'scheduler-schedule');
  return retrying(scene, target, () => create().then(() => scene.jump(1)), expected);
};

const forwarding: Cause = async (scene) => {
  const { name } = scene;
  const client = await scene.connect(serviceBus);
  const to = name.replace('scene', 'disabled');
  await client.create(to);
  await client.create(name, { settings: { forwardTo: to } });
  const setStatus = async (status: 'Active' | 'SendDisabled') =>
    client.admin.updateQueue({ ...(await client.admin.getQueue(to)), status });
  await setStatus('SendDisabled');
  const waiting = async () => (await client.admin.getQueueRuntimeProperties(name)).transferMessageCount;
  // The message is forwarded after its send has been confirmed.
  const meanwhile = async (): Promise<void> => {
    await client.send(name, bodies(1));
    await expect.poll(waiting, PATIENTLY).toBe(0);
  };
  return {
    expected: { message: saying(new RegExp(`every delivery to '${to}' has failed.* disabled`, 'i')) },
    meanwhile,
    async repair() {
      await setStatus('Active');
      await meanwhile();
      await scene.api.call(
        'POST',
        `queues/${encodeURIComponent(`${serviceBus.channelOf(name)}/$transfer/$deadletterqueue`)}/purge`,
        {},
      );
    },
  };
};

const ONLY_ROUTES =
  'The broker delivers its messages only by a route, which says why it waits as `route-waiting`.';

export const DELIVERY_FAILING: Row = {
  native: ONLY_ROUTES,
  aws: {
    'an HTTP subscription': webhook,
    'a subscribed function is unavailable': subscribedFunction,
    "a trigger's handler fails": trigger,
    "a trigger's function is unavailable": undeployed,
    "a rule's API destination": callingApi,
    "a schedule's function": schedule,
  },
  gcp: { 'a push subscription': pushing },
  amqp: 'A shovel says why it waits as `route-waiting`. A delayed exchange fails only if the store does.',
  kafka: ONLY_ROUTES,
  'service-bus': { 'a forwarding target is disabled': forwarding },
  mqtt: ONLY_ROUTES,
};
