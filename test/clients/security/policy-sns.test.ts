import { describe, expect, it } from 'vitest';
import type { Call } from '../../../src/connectors/aws/shared/calls/operation.ts';
import type { SnsContext } from '../../../src/connectors/aws/sns/context.ts';
import { TopicRegistry } from '../../../src/connectors/aws/sns/topics/topic-registry.ts';
import { requireNeeds } from '../../../src/connectors/kit/access/declarations.ts';
import { SNS_OPERATIONS } from '../../../src/connectors/aws/sns/operations/index.ts';
import { QueueRegistry } from '../../../src/connectors/aws/sqs/queues/queue-registry.ts';
import { PolicyGate } from '../../../src/core/access/gatekeeper.ts';
import { AccessPolicy } from '../../../src/core/access/policy.ts';
import { NO_HOST, ACCESSES } from '../../../src/core/access/resource.ts';
import { Hook } from '../aws/sns-rig.ts';
import { callSns, on, says, topicArn, type Fields } from './aws-calls.ts';
import { useRuledServer } from './policy-cases.ts';

const server = useRuledServer();
const sns = (operation: string, input: Readonly<Record<string, string>>): Promise<Fields> =>
  callSns(server().running, operation, input);

const ON_A_TOPIC = [...SNS_OPERATIONS.keys()].filter(
  (name) =>
    !/Platform|Endpoint|SMS|PhoneNumber|Origination|^(ListTopics|ListSubscriptions|ConfirmSubscription|Unsubscribe)$/.test(
      name,
    ),
);

describe('SNS', () => {
  it.each(ON_A_TOPIC)(
    '%s is authorized on the topic it uses, whatever other parameters name',
    (operation) => {
      const naming = (name: string): Readonly<Record<string, string>> => ({
        Name: name,
        TopicArn: topicArn(name),
        ResourceArn: topicArn(name),
        SubscriptionArn: topicArn(`${name}:id`),
      });
      const used = Object.keys(naming('')).find(
        (name) => name in (SNS_OPERATIONS.get(operation)?.input.fields ?? {}),
      );
      const input = { ...naming('mine'), [String(used)]: naming('forbidden')[String(used)] };
      // The Query protocol drops unknown parameters, so the check is called directly.
      const policy = new AccessPolicy([
        { clientId: '.*', channel: 'sns.mine', kinds: ['queue'], accesses: ACCESSES },
      ]);
      const client = new PolicyGate(server().running.broker, policy, undefined, 'off').clientOf(
        'alice',
        NO_HOST,
      );
      const services = {
        config: server().running.config.connectors.aws,
        queues: new QueueRegistry(client.broker),
        topics: new TopicRegistry(client.broker),
      };
      expect(() =>
        requireNeeds(client, SNS_OPERATIONS.get(operation)!.access.needs, {
          services,
          input,
        } as unknown as Call<SnsContext>),
      ).toThrow(/sns\.forbidden$/);
    },
  );

  it('a subscription that ends with a signature only is ended by who may read its topic', async () => {
    server().allowAll();
    await sns('CreateTopic', { Name: 'hooked' });
    const hook = await Hook.start();
    const TopicArn = topicArn('hooked');
    const asked = { TopicArn, Protocol: 'http', Endpoint: hook.url, ReturnSubscriptionArn: 'true' };
    const { SubscriptionArn } = await sns('Subscribe', asked);
    const { Token } = JSON.parse((await hook.post(1)).body) as { readonly Token: string };
    // The token was sent to the endpoint alone, and whoever has it may confirm.
    server().allow([]);
    await sns('ConfirmSubscription', { TopicArn, Token, AuthenticateOnUnsubscribe: 'true' });
    const input = { SubscriptionArn: String(SubscriptionArn) };
    await expect(sns('Unsubscribe', input)).rejects.toMatchObject({
      answer: { status: 403, message: says('SNS:Unsubscribe', TopicArn) },
    });
    server().allow([on('sns.hooked', 'Read')]);
    await sns('Unsubscribe', input);
    await hook.stop();
  });
});
