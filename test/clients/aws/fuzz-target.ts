import assert from 'node:assert/strict';
import { XMLParser } from 'fast-xml-parser';
import { formOf } from './fuzz-requests.ts';

/** The target of random requests, in this process or another, and the checks on its responses. */

/** Long enough for a wait that the request may ask for. */
const ANSWER_MS_MAX = 30_000;
/** A heartbeat that is much later than its interval shows that the machine was suspended. */
const BEAT_MS = 100;
const SLEEP_MS_MIN = 4_000;

export const FORM_HEADERS = { 'content-type': 'application/x-www-form-urlencoded' };
const parser = new XMLParser({ ignoreDeclaration: true });

export interface Answer {
  readonly status: number;
  readonly text: string;
}

type Headers = Readonly<Record<string, string>>;

/** A client that distinguishes a silent server from a suspended machine. */
export class FuzzTarget {
  readonly url: string;
  readonly #beat: NodeJS.Timeout;
  #lastBeat = Date.now();
  #lastSleepEnded = 0;

  constructor(url: string) {
    this.url = url;
    this.#beat = setInterval(() => {
      const now = Date.now();
      if (now - this.#lastBeat > SLEEP_MS_MIN) this.#lastSleepEnded = now;
      this.#lastBeat = now;
    }, BEAT_MS);
  }

  close(): void {
    clearInterval(this.#beat);
  }

  async post(headers: Headers, body: string | Buffer, path = '/'): Promise<Answer> {
    const bytes = new Uint8Array(Buffer.from(body));
    for (;;) {
      const begun = Date.now();
      const signal = AbortSignal.timeout(ANSWER_MS_MAX);
      try {
        const response = await fetch(this.url + path, { method: 'POST', headers, body: bytes, signal });
        return { status: response.status, text: await response.text() };
      } catch (error) {
        // After a suspension, clients and servers time out at once. That proves nothing, so the request is repeated.
        if (!(await this.#sleptSince(begun))) throw error;
      }
    }
  }

  json(operation: string, input: unknown): Promise<Answer> {
    return this.post(jsonHeaders(operation), Buffer.isBuffer(input) ? input : JSON.stringify(input));
  }

  form(body: string | Buffer, path = '/'): Promise<Answer> {
    return this.post(FORM_HEADERS, body, path);
  }

  sns(fields: Readonly<Record<string, unknown>>): Promise<Answer> {
    return this.form(formOf({ Version: '2010-03-31', ...fields }).toString());
  }

  /** Creates the queues and topics that the requests name. */
  async createResources(): Promise<void> {
    const fifo = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
    await this.json('CreateQueue', { QueueName: 'q' });
    await this.json('CreateQueue', { QueueName: 'f.fifo', Attributes: fifo });
    await this.sns({ Action: 'CreateTopic', Name: 't' });
    const entry = [
      { key: 'FifoTopic', value: 'true' },
      { key: 'ContentBasedDeduplication', value: 'true' },
    ];
    const made = await this.sns({ Action: 'CreateTopic', Name: 't.fifo', Attributes: { entry } });
    assert.equal(made.status, 200, made.text);
  }

  /** Deletes every queue and topic. */
  async cleanUp(): Promise<void> {
    for (;;) {
      const { text } = await this.json('ListQueues', {});
      const { QueueUrls = [] } = JSON.parse(text) as { QueueUrls?: string[] };
      if (QueueUrls.length === 0) break;
      for (const QueueUrl of QueueUrls) await this.json('DeleteQueue', { QueueUrl });
    }
    for (;;) {
      const arns = [...(await this.sns({ Action: 'ListTopics' })).text.matchAll(/<TopicArn>([^<]*)</g)];
      if (arns.length === 0) break;
      for (const [, TopicArn] of arns) {
        // A topic with an archive cannot be deleted.
        await this.sns({
          Action: 'SetTopicAttributes',
          TopicArn,
          AttributeName: 'ArchivePolicy',
          AttributeValue: '',
        });
        await this.sns({ Action: 'DeleteTopic', TopicArn });
      }
    }
  }

  /** Whether this process was suspended shortly before or after the given time. */
  async #sleptSince(begun: number): Promise<boolean> {
    await new Promise((resolve) => setTimeout(resolve, 2 * BEAT_MS));
    return this.#lastSleepEnded > begun - ANSWER_MS_MAX;
  }
}

export function jsonHeaders(operation: string): Record<string, string> {
  return { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `AmazonSQS.${operation}` };
}

/** The response must be a JSON object or a protocol error, and never a server error. */
export function checkJson({ status, text }: Answer): void {
  assert.ok(status < 500, `${status}: ${text}`);
  const body = (text === '' ? {} : JSON.parse(text)) as Record<string, unknown>;
  if (status === 200) return;
  assert.equal(typeof body['__type'], 'string', text);
  assert.equal(typeof body['message'], 'string', text);
}

/** The response must be one XML document or a protocol error, and never a server error. */
export function checkXml({ status, text }: Answer): void {
  assert.ok(status < 500, `${status}: ${text}`);
  assert.equal(Object.keys(parser.parse(text) as object).length, 1, text);
  assert.match(text, /^<\?xml version="1\.0"\?><(\w+)[ >].*<\/\1>$/su);
  if (status !== 200) assert.match(text, /<(ErrorResponse|UnknownOperationException)/);
}
