import { ATOM_RIGHTS, LINK_RIGHTS, NODE_RIGHTS } from '../../../src/connectors/service-bus/access/rights.ts';
import { encodeMessage } from '../../../src/transport/amqp10/message/build.ts';
import { as, of, type FieldsInput } from '../../../src/transport/amqp10/types/value.ts';
import { Agent } from 'node:http';
import { ServiceBusAdministrationClient } from '@azure/service-bus';
import { data } from '../../support/protocol-helpers/amqp10-links.ts';
import { api, create } from '../http.ts';
import {
  audited,
  failing,
  filtered,
  format,
  guarded,
  open,
  step,
  type Protocol,
  type Step,
} from '../sample.ts';
import type { Caller } from '../scene.ts';
import { linkClient } from './amqp10.ts';

function atom(operation: keyof typeof ATOM_RIGHTS, method: string, ...parameters: unknown[]): Step {
  return step(operation, parameters, async (caller, input) => {
    const client = new ServiceBusAdministrationClient(
      `Endpoint=sb://127.0.0.1:${caller.port('service-bus')};UseDevelopmentEmulator=true;SharedAccessKeyName=${caller.user};SharedAccessKey=${caller.password}`,
      { retryOptions: { maxRetries: 0 }, agent: new Agent() },
    ) as unknown as Record<string, (...all: unknown[]) => Promise<unknown>>;
    return client[method]!(...input).catch((error: unknown) => {
      throw new Error(`HTTP ${(error as { statusCode: number }).statusCode} ${format(error)}`);
    });
  });
}

/** The SDK would stop at its refused token. These links log in with SASL, and so reach the checks behind it. */
const link = (operation: string, role: 'sender' | 'receiver', address: string): Step =>
  step(
    operation,
    address,
    async (caller, input) => (await (await linkClient(caller, 'service-bus'))[role](input)).answer,
  );

async function ask(
  caller: Caller,
  address: string,
  applicationProperties: FieldsInput,
  value: ReturnType<typeof of.string>,
): Promise<unknown> {
  const client = await linkClient(caller, 'service-bus');
  const [requests, replies] = await caller.reuse(address, () =>
    Promise.all([client.sender(address), client.receiver(address, { name: 'replies' })]),
  );
  await requests.write(
    {
      properties: { messageId: of.ulong(1), replyTo: 'replies' },
      applicationProperties,
      body: { kind: 'value', value },
    },
    true,
  );
  const { applicationProperties: result, body } = await replies.grant(1).next();
  if (as.integer(result.get('statusCode') ?? result.get('status-code'))! >= 300)
    throw new Error(format(result));
  return body;
}

const node = (operation: keyof typeof NODE_RIGHTS, fields: FieldsInput, path = '$a'): Step =>
  step(operation, path, (caller, entity) =>
    ask(
      caller,
      `${entity}/$management`,
      { operation: of.string(`com.microsoft:${operation}`) },
      of.stringMap(fields),
    ),
  );

const putToken = step('put-token', 'sb://127.0.0.1/$a', (caller, name) =>
  ask(
    caller,
    '$cbs',
    { operation: of.string('put-token'), type: of.string('jwt'), name: of.string(name) },
    of.string(caller.token),
  ),
);

const A = 'servicebus.$a';
const TOPIC = 'servicebus.$shared';
const PATH = '$shared/subscriptions/$b';
const SUBSCRIPTION = `servicebus.${PATH}`;
const queue = (name: string, more = {}) =>
  create('servicebus-queue', { name, userMetadata: '$secret', ...more });
const filled = [queue('$a'), api(`POST queues/${A}/publish`, { body: '$secret' })];
const withSessions = queue('$a', { requiresSession: true });
const topic = (name: string) => create('servicebus-topic', { name });
const subscribed = [topic('$shared'), create('servicebus-subscription', { topic: '$shared', name: '$b' })];
const page = {
  skip: of.int(0),
  top: of.int(10),
  'message-count': of.int(10),
  'from-sequence-number': of.long(0),
};
const first = { 'sequence-numbers': of.array('long', [of.long(1)]) };
const locks = {
  'lock-tokens': of.list([of.uuid('00000000-0000-0000-0000-000000000000')]),
  'disposition-status': of.string('completed'),
};
const later = encodeMessage({
  messageAnnotations: { 'x-opt-scheduled-enqueue-time': of.timestamp(Date.UTC(2099, 0)) },
  body: data('x'),
});
const schedule = node('schedule-message', {
  messages: of.list([of.stringMap({ message: of.binary(later) })]),
});
const TO_CHANGE_RULES = `read ${TOPIC}, manage ${SUBSCRIPTION}`;

export const SERVICE_BUS: Protocol = {
  name: 'Service Bus',
  operations: { ...LINK_RIGHTS, ...NODE_RIGHTS, ...ATOM_RIGHTS },
  refusal: /amqp:unauthorized-access|HTTP 401/,
  samples: [
    open(putToken, ...filled),
    guarded(`write ${A}`, link('sender', 'sender', '$a'), ...filled),
    guarded(`write ${TOPIC}`, link('sender', 'sender', '$shared'), ...subscribed),
    guarded(`read ${A}`, link('receiver', 'receiver', '$a'), ...filled),
    guarded(`read ${A}/$deadletterqueue`, link('receiver', 'receiver', '$a/$DeadLetterQueue'), ...filled),
    guarded(`read ${SUBSCRIPTION}`, link('receiver', 'receiver', PATH), ...subscribed),
    guarded(`any ${A}`, link('management', 'sender', '$a/$management'), ...filled),

    audited(guarded(`read ${A}`, node('peek-message', page), ...filled)),
    audited(guarded(`read ${A}`, node('batch-delete-messages', page), ...filled)),
    guarded(`write ${A}`, schedule, queue('$a')),
    guarded(`write ${A}`, node('cancel-scheduled-message', first), queue('$a'), schedule),
    guarded(`read ${A}`, node('get-message-sessions', page), withSessions),
    // Only a client with the right learns that the message is not deferred, or that it holds no lock.
    guarded(`read ${A}`, failing(/message-not-found/, node('receive-by-sequence-number', first)), ...filled),
    ...(['renew-lock', 'update-disposition'] as const).map((name) =>
      guarded(`read ${A}`, failing(/message-lock-lost/, node(name, locks)), ...filled),
    ),
    ...(['get-session-state', 'set-session-state', 'renew-session-lock'] as const).map((name) =>
      guarded(
        `read ${A}`,
        failing(/session-lock-lost/, node(name, { 'session-id': of.string('s') })),
        withSessions,
      ),
    ),
    guarded(`read ${SUBSCRIPTION}`, node('enumerate-rules', page, PATH), ...subscribed),
    ...[
      node(
        'add-rule',
        {
          'rule-name': of.string('r'),
          'rule-description': of.stringMap({ 'sql-filter': of.stringMap({ expression: of.string('1=1') }) }),
        },
        PATH,
      ),
      node('remove-rule', { 'rule-name': of.string('$Default') }, PATH),
    ].map((request) => guarded(`${TO_CHANGE_RULES}, read ${SUBSCRIPTION}`, request, ...subscribed)),

    open(atom('GET Namespace', 'getNamespaceProperties')),
    filtered(`any ${A}`, atom('GET Queues', 'getQueues'), create('servicebus-queue', { name: '$a' })),
    filtered(`any ${A}`, atom('GET Topics', 'getTopics'), topic('$a')),
    filtered(
      `any ${TOPIC}, any ${SUBSCRIPTION}`,
      atom('GET Subscriptions', 'getSubscriptions', '$shared'),
      ...subscribed,
    ),
    guarded(`any ${A}`, atom('GET Entity', 'getQueue', '$a'), ...filled),
    guarded(`manage ${A}`, atom('PUT Entity', 'createTopic', '$a')),
    guarded(
      `manage+read ${A}, write servicebus.$b`,
      atom('PUT Entity', 'createQueue', '$a', { forwardTo: '$b' }),
      queue('$b'),
    ),
    guarded(
      `manage ${A}, read ${A}/$deadletterqueue, write servicebus.$b`,
      atom('PUT Entity', 'createQueue', '$a', { forwardDeadLetteredMessagesTo: '$b' }),
      queue('$b'),
    ),
    guarded(`manage ${A}`, atom('DELETE Entity', 'deleteQueue', '$a'), ...filled),
    guarded(
      TO_CHANGE_RULES,
      atom('PUT Subscription', 'createSubscription', '$shared', '$b'),
      topic('$shared'),
    ),
    guarded(
      `manage ${SUBSCRIPTION}`,
      atom('DELETE Subscription', 'deleteSubscription', '$shared', '$b'),
      ...subscribed,
    ),
    ...[
      atom('GET Subscription', 'getSubscription', '$shared', '$b'),
      atom('GET Rules', 'getRules', '$shared', '$b'),
      atom('GET Rule', 'getRule', '$shared', '$b', '$Default'),
    ].map((request) => guarded(`any ${SUBSCRIPTION}`, request, ...subscribed)),
    guarded(
      TO_CHANGE_RULES,
      atom('PUT Rule', 'createRule', '$shared', '$b', 'r', { sqlExpression: '1=1' }),
      ...subscribed,
    ),
    guarded(TO_CHANGE_RULES, atom('DELETE Rule', 'deleteRule', '$shared', '$b', '$Default'), ...subscribed),
  ],
};
