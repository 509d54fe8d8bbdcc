import { isJsonRequest } from '../requests/early-authentication.ts';
import { queueUsedBy } from '../shared/access/requirements.ts';
import { COMMON_ERRORS, queueDoesNotExist, SQS_ERRORS } from '../shared/errors.ts';
import type { Call } from '../shared/calls/operation.ts';
import { optionalText } from '../shared/calls/input.ts';
import { inProcessCall } from '../shared/calls/in-process-call.ts';
import { configFor } from '../shared/namespaces.ts';
import { receiveMessage } from '../sqs/operations/receive-message.ts';
import { queueOf, type QueueContext } from '../sqs/queues/queue-registry.ts';
import { listMessages } from '../sqs/receiving/list-messages.ts';
import { AwsError, errorSide } from '../wire/error.ts';
import { parseJsonInput } from '../wire/json.ts';
import { acceptsJson } from '../wire/query-json.ts';
import { jsonRequest } from '../wire/request.ts';
import type { Shape } from '../wire/shape.ts';
import { writeXmlAnswer } from '../wire/xml.ts';
import { replyJson, type InspectionRequest } from './request.ts';

const NAMESPACE = 'http://queue.amazonaws.com/doc/2012-11-05/';
const { name: OPERATION, output } = receiveMessage;

/** `/_aws/sqs/messages`: answers like ReceiveMessage, but with all messages, and leaves them as they are. */
export async function showMessages(request: InspectionRequest): Promise<void> {
  const { exchange, requestId } = request;
  const isJsonProtocol = isJsonRequest(exchange);
  if (!isJsonProtocol && acceptsJson(exchange.header('accept'))) return showAsJson(request);
  const result = await messagesOf(request);
  const [type, text] = isJsonProtocol
    ? ['application/x-amz-json-1.0', JSON.stringify(result)]
    : ['text/xml', writeXmlAnswer({ operation: OPERATION, namespace: NAMESPACE, requestId, output, result })];
  exchange.reply(200, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
}

/** LocalStack's JSON is its XML document, converted element by element. That holds for errors too. */
async function showAsJson(request: InspectionRequest): Promise<void> {
  const { requestId: RequestId } = request;
  try {
    const ReceiveMessageResult = asElement(await messagesOf(request), output);
    const response = { '@xmlns': NAMESPACE, ReceiveMessageResult, ResponseMetadata: { RequestId } };
    replyJson(request, 200, { ReceiveMessageResponse: response });
  } catch (error) {
    if (!(error instanceof AwsError)) throw error;
    const fields = { Type: errorSide(error), Code: error.kind.code, Message: error.queryMessage };
    replyJson(request, error.kind.status, {
      ErrorResponse: { '@xmlns': NAMESPACE, Error: fields, RequestId },
    });
  }
}

/** An element that occurs once is an object, one that is repeated is an array, and an empty one is null. */
function asElement(value: unknown, shape: Shape | undefined): unknown {
  if (shape?.kind !== 'structure') return value;
  const children: Record<string, unknown> = {};
  for (const [name, field] of shape.entries) {
    const part = (value as Record<string, object | undefined>)[name];
    if (part === undefined) continue;
    if (field.kind === 'scalar' || field.kind === 'structure') {
      children[name] = asElement(part, field);
      continue;
    }
    const items = Object.entries(part).map(([key, item]) =>
      field.kind === 'list'
        ? asElement(item, field.item)
        : { Name: key, Value: asElement(item, field.value) },
    );
    if (items.length > 0) children[field.flat ?? name] = items.length === 1 ? items[0] : items;
  }
  return Object.keys(children).length === 0 ? null : children;
}

/** The ReceiveMessage call that a request stands for. */
function callOf(request: InspectionRequest): Call<QueueContext> {
  const { call, parts } = request;
  const [region, accountId, name] = parts;
  const services = { ...call.services, config: configFor(call.services.config, { region, accountId }) };
  return inProcessCall(services, call.senderId, { QueueUrl: queueUrlOf(request, name) });
}

/** Undefined for an invalid request, which `showMessages` answers in its own format. */
export function shownQueue(request: InspectionRequest): string | undefined {
  try {
    return queueUsedBy(callOf(request));
  } catch (error) {
    if (error instanceof AwsError) return undefined;
    throw error;
  }
}

async function messagesOf(request: InspectionRequest): Promise<object> {
  const { parameters } = request;
  const call = callOf(request);
  const isOn = (option: string): boolean => /^(true|1)$/i.test(parameters.get(option) ?? '');
  const shown = { invisible: isOn('ShowInvisible'), delayed: isOn('ShowDelayed') };
  return { Messages: await listMessages(call.services, queueOf(call), shown) };
}

/** The queue in the path, or else in the parameter QueueUrl. Throws if an SDK asks for another operation. */
function queueUrlOf({ exchange, parameters }: InspectionRequest, nameInPath: string | undefined): string {
  const target = isJsonRequest(exchange) ? exchange.header('x-amz-target') : undefined;
  const operation = target === undefined ? parameters.get('Action') : jsonRequest(target).operation;
  if (operation !== undefined && operation !== OPERATION)
    throw new AwsError(COMMON_ERRORS.invalidRequest, 'This endpoint only accepts ReceiveMessage calls');
  if (nameInPath !== undefined) return nameInPath;
  const input = target === undefined ? {} : parseJsonInput(exchange.body)?.input;
  if (input === undefined)
    throw new AwsError(COMMON_ERRORS.serialization, 'The request body is not a JSON structure.');
  const url = optionalText(input, 'QueueUrl') ?? parameters.get('QueueUrl') ?? '';
  if (url === '') throw queueDoesNotExist();
  if (/^https?:\/\/[^/]*(\/[^/]*\/?)?$/.test(url))
    throw new AwsError(
      SQS_ERRORS.invalidAddress,
      `The address ${url.slice(0, 200)} is not valid for this endpoint.`,
    );
  return url;
}
