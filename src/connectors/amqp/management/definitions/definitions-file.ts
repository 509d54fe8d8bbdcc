import { jsonLimitProblem, type JsonLimits } from '../../../../base/json-limits.ts';
import { isObject } from '../../../../base/json.ts';
import { conform } from '../../../../input/files/conform.ts';
import { decodeText } from '../../../../input/files/encoding.ts';
import { PLAIN_NAME, type Form, type MapForm } from '../../../../input/files/form.ts';
import { parseJson } from '../../../../input/files/json.ts';
import { otherFormatOf } from '../../../../input/files/other-formats.ts';
import { ContentError, textOfPath, type Problem } from '../../../../input/files/problem.ts';
import { BINDING_ARGUMENTS, EXCHANGE_ARGUMENTS, EXCHANGE_TYPE, QUEUE_ARGUMENTS } from '../../schema.ts';
import { badRequest, type HttpError } from '../http-error.ts';

/** Problems that one answer or one log line lists. */
const PROBLEMS_MAX = 10;
const JSON_LIMITS: JsonLimits = { valuesMax: 5_000_000, containersMax: 1_000_000 };

/** RabbitMQ ignores keys that it does not know, and newer versions add some, so a misspelt key is only a warning. */
function entry(fields: Readonly<Record<string, Form>>): MapForm {
  return { fields, others: 'any', misspelt: 'warning' };
}

const NAMED = { name: 'text', vhost: 'text' } as const;
const LIFETIME = { durable: 'boolean', auto_delete: 'boolean' } as const;
const PERMISSION = { user: 'text', vhost: 'text', write: 'text', read: 'text' } as const;

const SECTIONS: Readonly<Record<string, Form>> = {
  users: {
    items: entry({ name: 'text', password: 'text', password_hash: 'text', hashing_algorithm: 'text' }),
  },
  vhosts: { items: { ...entry({ name: 'text' }), ...PLAIN_NAME } },
  permissions: { items: entry({ ...PERMISSION, configure: 'text' }) },
  topic_permissions: { items: entry({ ...PERMISSION, exchange: 'text' }) },
  parameters: 'any',
  global_parameters: 'any',
  policies: {
    items: entry({
      ...NAMED,
      pattern: 'text',
      priority: 'number',
      'apply-to': {
        choices: ['all', 'exchanges', 'queues', 'classic_queues', 'quorum_queues', 'streams'],
        isOpen: true,
      },
      definition: {
        fields: {
          'message-ttl': 'number',
          expires: 'number',
          'max-length': 'number',
          'max-length-bytes': 'number',
          'delivery-limit': 'number',
          'consumer-timeout': 'number',
        },
        others: 'any',
        misspelt: 'warning',
      },
    }),
  },
  queues: { items: { ...entry({ ...NAMED, ...LIFETIME, arguments: QUEUE_ARGUMENTS }), ...PLAIN_NAME } },
  exchanges: {
    items: entry({
      ...NAMED,
      ...LIFETIME,
      type: EXCHANGE_TYPE,
      internal: 'boolean',
      arguments: EXCHANGE_ARGUMENTS,
    }),
  },
  bindings: {
    items: entry({
      vhost: 'text',
      source: 'text',
      destination: 'text',
      destination_type: { choices: ['queue', 'exchange'] },
      routing_key: 'text',
      arguments: BINDING_ARGUMENTS,
    }),
  },
};

export interface DefinitionsFile {
  readonly values: Record<string, unknown>;
  /** Keys that are ignored and look misspelt. */
  readonly warnings: readonly string[];
}

/**
 * Reads an uploaded RabbitMQ definitions file; throws a 400 error that gives the cause. `${NAME}` is not expanded: the file comes
 * from a client, which must not be able to read the broker's environment.
 */
export function readDefinitions(body: Buffer): DefinitionsFile {
  let text = '';
  let parsed: unknown;
  try {
    text = decodeText(body);
    if (text.trim() === '')
      throw refusal('the file is empty. Export it again; with curl, send it with --data-binary @FILE');
    const problem = jsonLimitProblem(text, JSON_LIMITS);
    if (problem !== undefined) throw badRequest(problem);
    parsed = parseJson(text);
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    const other = otherFormatOf(text, 'definitions');
    const line = error.line === undefined ? '' : `line ${error.line}: `;
    throw refusal(`${line}${error.message}${other === undefined ? '' : `; ${other}`}`);
  }
  const { value, problems } = conform(entry(SECTIONS), parsed);
  const errors = problems.filter(({ isWarning }) => isWarning !== true);
  if (errors.length > 0) throw refusal(inWords(errors).join('; '));
  if (isObject(value) && isDefinitions(Object.keys(value)))
    return { values: value, warnings: inWords(problems) };
  const expected = `expected a JSON object with at least one of ${Object.keys(SECTIONS).join(', ')}`;
  throw refusal(otherFormatOf(text, 'definitions') ?? [expected, ...inWords(problems)].join('; '));
}

/** The file in a request: its body, or the field `file` of a form, as `curl -F file=@…` sends it. */
export async function uploadedFile(body: Buffer, contentType = ''): Promise<Buffer> {
  if (!/^multipart\/form-data/i.test(contentType)) return body;
  const form = new Response(body, { headers: { 'content-type': contentType } });
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- it is discouraged because it buffers, and this body is in memory already
  const file = (await form.formData().catch(() => undefined))?.get('file') ?? undefined;
  if (file === undefined) throw refusal("the request is not a form with a field named 'file'");
  return typeof file === 'string' ? Buffer.from(file) : Buffer.from(await file.arrayBuffer());
}

/** An export of an empty broker may have nothing but its version. */
function isDefinitions(keys: readonly string[]): boolean {
  return (
    keys.length === 0 || keys.some((key) => Object.hasOwn(SECTIONS, key) || /^(rabbit|product)/.test(key))
  );
}

function refusal(why: string): HttpError {
  return badRequest(`cannot import the definitions file: ${why}`);
}

function inWords(problems: readonly Problem[]): string[] {
  return problems.slice(0, PROBLEMS_MAX).map(({ path, text }) => `${textOfPath(path).slice(1)}: ${text}`);
}
