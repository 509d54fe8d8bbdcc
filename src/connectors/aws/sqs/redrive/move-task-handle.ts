import { tryParseObject } from '../../../../base/json.ts';
import { invalidParameterValue, SQS_ERRORS } from '../../shared/errors.ts';
import { queueKeyOfArn } from '../../shared/names.ts';
import type { AwsConfig } from '../../config/config.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import type { Queue, QueueContext } from '../queues/queue-registry.ts';

const HANDLE_CHARS_MAX = 2_048;

/** Encodes a move task's handle as base64 JSON, like AWS. */
export function moveTaskHandle(taskId: string, sourceArn: string): string {
  return Buffer.from(JSON.stringify({ taskId, sourceArn }), 'utf8').toString('base64');
}

/** Decodes a task handle. Throws InvalidParameterValue. */
export function readMoveTaskHandle(
  config: AwsConfig,
  text: string,
): { readonly taskId: string; readonly source: string } {
  const refusal = invalidParameterValue('Value for parameter TaskHandle is invalid.');
  if (text.length > HANDLE_CHARS_MAX) throw refusal;
  const { taskId, sourceArn } = tryParseObject(Buffer.from(text, 'base64').toString('utf8')) ?? {};
  const source = typeof sourceArn === 'string' ? queueKeyOfArn(config, sourceArn) : undefined;
  if (typeof taskId !== 'string' || source === undefined) throw refusal;
  return { taskId, source };
}

/** The queue an ARN parameter names. Throws InvalidParameterValue and ResourceNotFoundException. */
export function queueOfArn(call: Call<QueueContext>, parameter: string, arn: string): Queue {
  const name = queueKeyOfArn(call.services.config, arn);
  if (name === undefined) {
    throw invalidParameterValue(
      `You must use this format to specify the ${parameter}: arn:<partition>:<service>:<region>:<account-id>:<resource-id>`,
    );
  }
  const queue = call.services.queues.find(name);
  if (queue === undefined) {
    throw resourceNotFound(`The resource that you specified for the ${parameter} parameter doesn't exist.`);
  }
  return queue;
}

export function resourceNotFound(message: string): AwsError {
  return new AwsError(SQS_ERRORS.resourceNotFound, message);
}
