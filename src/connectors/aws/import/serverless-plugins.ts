import { asBoolean, asNumber, asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { FIFO_SUFFIX } from '../shared/names.ts';
import { listOf, QUEUE, tableOf } from './intrinsics.ts';

const REFERENCE = /#\{([^{}]+)\}/g;
/** Lift's defaults. */
const WORKER_TIMEOUT_SECONDS = 6;
const TIMEOUTS_PER_VISIBILITY_TIMEOUT = 6;
const RECEIVES_MAX = 3;
const DEAD_LETTER_RETENTION_SECONDS = 14 * 86_400;

/** Whether one of the plug-ins gives `#{Name}` the meaning of `${Name}` in `Fn::Sub`. */
export function hasHashReferences(plugins: unknown): boolean {
  return listOf(tableOf(plugins)['modules'] ?? plugins).some((name) =>
    /pseudo-parameters|cloudformation-sub-variables/.test(asText(name) ?? ''),
  );
}

/** A copy in which every text with `#{Name}` is a call of `Fn::Sub`. */
export function withHashReferences(value: unknown, isInSub = false): unknown {
  if (Array.isArray(value)) return value.map((item, i) => withHashReferences(item, isInSub && i === 0));
  if (isTable(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, withHashReferences(item, /^(Fn::|!)Sub$/.test(key))]),
    );
  const text = asText(value);
  const replaced = text?.replace(REFERENCE, (_, name: string) => `\${${name}}`);
  if (replaced === text) return value;
  return isInSub ? replaced : { 'Fn::Sub': replaced };
}

/** The logical id that Lift's queue construct gets here. */
export function liftQueueId(construct: string): string {
  return `${construct.replace(/[^A-Za-z0-9]/g, '')}Queue`;
}

/** The resources and the function that the plug-in serverless-lift makes of a construct of the type `queue`. */
export function liftQueue(
  stackName: string,
  construct: string,
  settings: Table,
): { readonly resources: Table; readonly functions: Table } {
  const { worker, fifo, delay, maxRetries, batchSize, maxBatchingWindow, maxConcurrency, extensions } =
    settings;
  const id = liftQueueId(construct);
  const isFifo = asBoolean(fifo) === true;
  const nameOf = (suffix: string): string => `${stackName}-${construct}${suffix}${isFifo ? FIFO_SUFFIX : ''}`;
  const extension = (key: string): Table => tableOf(tableOf(tableOf(extensions)[key])['Properties']);
  const timeout = asNumber(tableOf(worker)['timeout']) ?? WORKER_TIMEOUT_SECONDS;
  const queue = {
    QueueName: nameOf(''),
    VisibilityTimeout: timeout * TIMEOUTS_PER_VISIBILITY_TIMEOUT + (asNumber(maxBatchingWindow) ?? 0),
    DelaySeconds: delay,
    ContentBasedDeduplication: isFifo,
    RedrivePolicy: {
      deadLetterTargetArn: { 'Fn::GetAtt': [`${id}Dlq`, 'Arn'] },
      maxReceiveCount: maxRetries ?? RECEIVES_MAX,
    },
  };
  const deadLetters = { QueueName: nameOf('-dlq'), MessageRetentionPeriod: DEAD_LETTER_RETENTION_SECONDS };
  const sqs = {
    arn: { 'Fn::GetAtt': [id, 'Arn'] },
    batchSize: batchSize ?? 1,
    maximumBatchingWindow: maxBatchingWindow,
    maximumConcurrency: maxConcurrency,
    functionResponseType: 'ReportBatchItemFailures',
  };
  return {
    resources: {
      [id]: { Type: QUEUE, Properties: { ...queue, ...extension('queue') } },
      [`${id}Dlq`]: { Type: QUEUE, Properties: { ...deadLetters, ...extension('dlq') } },
    },
    functions: { [`${construct}Worker`]: { ...tableOf(worker), events: [{ sqs }] } },
  };
}
