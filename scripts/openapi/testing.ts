import { captureQuery } from '../../src/ops/api/messages/captures.ts';
import { faultInput, outageRequest } from '../../src/ops/test-api/fault-api.ts';
import {
  clockRequest,
  idleRequest,
  noMessageRequest,
  resetRequest,
  waitRequest,
} from '../../src/ops/test-api/requests.ts';
import { traceRequest } from '../../src/ops/test-api/trace-query.ts';
import { fromShape, query, type Topic } from './schema.ts';
import { consumerRequest } from '../../src/ops/test-api/consumer-wait.ts';

const CHANNEL = { channel: 'A channel name or an alias, in which `*` stands for any text.' };
const CONDITIONS = {
  ...CHANNEL,
  event:
    'Without it, a message matches once it has reached the queue, or has gone from the topic or exchange to a queue or a subscriber.',
  messageId: 'The id of the message, or of the message that it is a copy of.',
  body: 'JSON that the body must contain. Objects match partially, and a string must equal the whole body.',
  text: 'Text that the body must contain.',
  count: 'The number of matches that is needed.',
};

export const TESTING: Topic = {
  name: 'Testing',
  description:
    'These routes exist only with TEST_API_ENABLE, which is on in `polymq dev`. Without it they answer 404.',
  operations: {
    'POST /api/v1/test/reset': {
      id: 'reset',
      summary: 'Return to the declared resources, without messages, traces or faults',
      access: 'administrator',
      body: fromShape(resetRequest, {
        keepResources: 'Only empty the resources, and leave consumers connected.',
      }),
      responses: { 200: ['Done.', 'Done'] },
    },
    'GET /api/v1/test/clock': {
      id: 'getClock',
      summary: 'Read the clock',
      access: 'administrator',
      responses: { 200: ['The time.', 'Clock'] },
    },
    'POST /api/v1/test/clock': {
      id: 'advanceClock',
      summary: 'Advance the clock',
      description:
        'It answers when the effects of the delays, leases, TTLs and retries that fell due are visible.',
      access: 'administrator',
      body: fromShape(clockRequest),
      responses: { 200: ['The new time.', 'Clock'] },
    },
    'POST /api/v1/test/wait': {
      id: 'waitForMessage',
      summary: 'Wait for a past or future message event, without consuming anything',
      description: 'It answers 412 while tracing is off.',
      access: 'administrator',
      body: fromShape(waitRequest, CONDITIONS),
      responses: {
        200: ['The match.', 'FoundMessage'],
        408: ['Nothing matched in time.', 'WaitTimeout'],
      },
      errors: [412],
    },
    'POST /api/v1/test/expect-no-message': {
      id: 'expectNoMessage',
      summary: 'Check that no past event matches, nor any within the timeout',
      description:
        'It answers 412 if the trace lacks events or content that could have matched, and 400 for a channel that lacks its prefix.',
      access: 'administrator',
      body: fromShape(noMessageRequest, CONDITIONS),
      responses: {
        200: ['Nothing matched.', 'Done'],
        409: ['An event matched.', 'UnexpectedMessage'],
      },
      errors: [412],
    },
    'POST /api/v1/test/idle': {
      id: 'waitUntilIdle',
      summary: 'Wait until no message is ready or in flight',
      description: 'A topic or exchange includes the queues that it feeds.',
      access: 'administrator',
      body: fromShape(idleRequest, CHANNEL),
      responses: {
        200: ['The broker is idle.', 'Done'],
        408: ['It was still busy at the timeout.', 'IdleTimeout'],
      },
      errors: [412],
    },
    'POST /api/v1/test/consumer': {
      id: 'waitForConsumer',
      summary: 'Wait until a client consumes a channel',
      description:
        'A topic or exchange includes the queues that it feeds. A Kafka group must be fetching its partitions.',
      access: 'administrator',
      body: fromShape(consumerRequest, {
        ...CHANNEL,
        group: 'Only members of this group count.',
        count: 'The number of consumers that is needed.',
      }),
      responses: {
        200: ['The consumers are ready.', 'Done'],
        408: ['Too few were ready in time.', 'ConsumerTimeout'],
      },
    },
    'POST /api/v1/test/outage': {
      id: 'startOutage',
      summary: 'Make the data ports refuse or hang',
      access: 'administrator',
      body: fromShape(outageRequest, {
        mode: '`refuse` closes all connections, and `hang` leaves them unanswered.',
      }),
      responses: { 200: ['It lasts until it is ended, or until a reset.', 'Done'] },
    },
    'DELETE /api/v1/test/outage': {
      id: 'endOutage',
      summary: 'End the outage',
      access: 'administrator',
      responses: { 204: ['The data ports serve again.'] },
    },
    'POST /api/v1/test/trace': {
      id: 'traceForTest',
      summary: 'Find messages, and what happened to them',
      description:
        "A string is a message's id, or else text to search for. Strict mode refuses an unknown channel.",
      access: 'administrator',
      body: { anyOf: [{ type: 'string' }, fromShape(traceRequest, CHANNEL)] },
      responses: { 200: ['What was found.', 'TestTrace'] },
    },
    'GET /api/v1/test/report': {
      id: 'getTestReport',
      summary: "Get the trace as text, for a failed test's output",
      access: 'administrator',
      responses: { 200: ['The messages with problems, and then the newest others.', 'TestReport'] },
    },
    'POST /api/v1/test/faults': {
      id: 'addFault',
      summary: 'Inject a fault',
      description: 'Without `count` and `probability`, it applies every time until it is removed.',
      access: 'administrator',
      body: fromShape(faultInput, {
        ...CHANNEL,
        count: 'How many times it applies.',
        probability: 'The chance that it applies to a message or call.',
        seed: 'With `probability`: the same seed makes the same decisions.',
        operation: 'For `error`, `lose-response`, `disconnect` and `slow`. The default is all operations.',
        error: "For `error`: the protocol's own name of the error, such as `RequestThrottled`.",
        partial: 'For `error`: it applies to single entries of a batch, and the others succeed.',
        delayMs: 'Required for `delay` and `slow`. For `reorder`, how long a message waits to be overtaken.',
      }),
      responses: { 201: ['The fault.', 'Fault'] },
    },
    'GET /api/v1/test/faults': {
      id: 'listFaults',
      summary: 'List faults',
      access: 'administrator',
      responses: { 200: ['Oldest first.', 'FaultList'] },
    },
    'DELETE /api/v1/test/faults': {
      id: 'clearFaults',
      summary: 'Remove all faults',
      access: 'administrator',
      responses: { 204: ['Removed.'] },
    },
    'DELETE /api/v1/test/faults/{id}': {
      id: 'removeFault',
      summary: 'Remove a fault',
      access: 'administrator',
      responses: { 204: ['Removed.'] },
      errors: [404],
    },
  },
};

const CAPTURE_FILTERS = query(captureQuery, {
  protocol: 'Such as `sms` or `email`.',
  endpoint: 'A phone number, address or device.',
});

export const CAPTURES: Topic = {
  name: 'Captured messages',
  description: 'The SMS, e-mail and mobile push messages that SNS kept instead of sending them.',
  operations: {
    'GET /api/v1/captures': {
      id: 'listCaptures',
      summary: 'List captured messages',
      query: CAPTURE_FILTERS,
      responses: { 200: ['Oldest first.', 'CaptureList'] },
    },
    'DELETE /api/v1/captures': {
      id: 'deleteCaptures',
      summary: 'Delete captured messages',
      query: CAPTURE_FILTERS,
      responses: { 200: ['Deleted.', 'DeletedCaptures'] },
    },
  },
};
