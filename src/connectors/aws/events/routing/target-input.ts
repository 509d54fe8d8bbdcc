import { readBodyJson } from '../../../../base/body-json.ts';
import type { StepBudget } from '../../../../base/step-budget.ts';
import type { RuleTarget } from '../../event-model/events/records.ts';
import { permanentFailure, type Failure, type TargetDescription } from '../../event-model/target.ts';
import { EVENT_BYTES_MAX, type BusEvent } from './event.ts';
import { isJsonPath, jsonAt } from '../../shared/json-path.ts';

/** A template may repeat an event, but not without bounds. */
const PAYLOAD_CHARS_MAX = 2 * EVENT_BYTES_MAX;
const SCANNED_CHARS_PER_STEP = 16;
const PLACEHOLDER = /<([\w.-]+)>/g;
/** A placeholder, an escape or a quote. */
const TEMPLATE_TOKEN = /<([\w.-]+)>|\\.|"/g;

/** What a target's input may refer to besides the event. */
export interface InputContext {
  readonly ruleName: string;
  readonly ruleArn: string;
  /** Unix ms. */
  readonly now: number;
}

/** The values of the predefined placeholders, as JSON. */
const PREDEFINED = new Map<string, (event: BusEvent, context: InputContext) => string>([
  ['aws.events.rule-arn', (_, { ruleArn }) => JSON.stringify(ruleArn)],
  ['aws.events.rule-name', (_, { ruleName }) => JSON.stringify(ruleName)],
  ['aws.events.event.ingestion-time', (_, { now }) => JSON.stringify(new Date(now))],
  ['aws.events.event.json', ({ text }) => text],
  [
    'aws.events.event',
    ({ fields }) => {
      const { detail: _detail, 'detail-type': detailType, ...others } = fields();
      return JSON.stringify({ ...others, detailType });
    },
  ],
]);

/** The first placeholder of a template that is neither declared nor predefined. */
export function undeclaredPlaceholder(
  template: string,
  paths: Readonly<Record<string, string>>,
): string | undefined {
  const names = Array.from(template.matchAll(PLACEHOLDER), ([, name = '']) => name);
  return names.find((name) => !isPlaceholderName(name, paths));
}

export function isPlaceholderName(name: string, paths: Readonly<Record<string, string>>): boolean {
  return PREDEFINED.has(name) || Object.hasOwn(paths, name);
}

export function withPlaceholdersAs(template: string, text: string): string {
  return template.replace(PLACEHOLDER, text);
}

/** Builds what the targets of one event get. Its methods throw `StepLimitError` when the budget runs out. */
export class TargetInputs {
  readonly #event: BusEvent;
  readonly #budget: StepBudget;
  #byPath: Map<string, string | undefined> | undefined;

  constructor(event: BusEvent, budget: StepBudget) {
    this.#event = event;
    this.#budget = budget;
  }

  payloadFor(
    { Input, InputPath, InputTransformer }: RuleTarget,
    context: () => InputContext,
  ): string | Failure {
    if (InputPath !== undefined) return this.#at(InputPath) ?? '{}';
    if (InputTransformer === undefined) return Input ?? this.#event.text;
    const { InputTemplate, InputPathsMap = {} } = InputTransformer;
    const payload = fill(
      InputTemplate,
      (name) => PREDEFINED.get(name)?.(this.#event, context()) ?? this.#at(InputPathsMap[name] ?? '$'),
    );
    if (typeof payload === 'string') this.#budget.spend(Math.ceil(payload.length / SCANNED_CHARS_PER_STEP));
    return payload;
  }

  /** What a delivery needs of a target, with the event's values in place of the parameters that are JSON paths. */
  describe({
    Arn,
    RoleArn,
    RetryPolicy,
    DeadLetterConfig,
    SqsParameters,
    HttpParameters: http,
  }: RuleTarget): TargetDescription {
    const resolved = (text: string): string => {
      if (!text.startsWith('$.') || !isJsonPath(text)) return text;
      const json = this.#at(text) ?? '';
      this.#budget.spend(json.length);
      return json.startsWith('"') ? (JSON.parse(json) as string) : json;
    };
    const resolvedTable = (table: Readonly<Record<string, string>> = {}): Record<string, string> =>
      Object.fromEntries(Object.entries(table).map(([name, text]) => [name, resolved(text)]));
    const group = SqsParameters?.MessageGroupId;
    return {
      Arn,
      RoleArn,
      RetryPolicy,
      DeadLetterConfig,
      SqsParameters: group === undefined ? undefined : { MessageGroupId: resolved(group) },
      HttpParameters: http && {
        PathParameterValues: http.PathParameterValues?.map(resolved) ?? [],
        HeaderParameters: resolvedTable(http.HeaderParameters),
        QueryStringParameters: resolvedTable(http.QueryStringParameters),
      },
    };
  }

  #at(path: string): string | undefined {
    const byPath = (this.#byPath ??= new Map<string, string | undefined>());
    const spend = (chars: number): void => this.#budget.spend(Math.ceil(chars / SCANNED_CHARS_PER_STEP));
    if (!byPath.has(path)) byPath.set(path, jsonAt(this.#event.text, path, spend));
    return byPath.get(path);
  }
}

/**
 * A placeholder that stands as a JSON value gets the value's JSON, and any other gets its text. In a template that is not JSON, objects
 * and arrays lose their quotes. A missing value is the empty string.
 */
function fill(template: string, jsonOf: (name: string) => string | undefined): string | Failure {
  const isJson = /^\s*(?:[{[]|<[\w.-]+>\s*$)/.test(template);
  let isInString = false;
  let chars = template.length;
  const payload = template.replace(TEMPLATE_TOKEN, (token, name: string | undefined) => {
    if (token === '"') isInString = !isInString;
    if (name === undefined) return token;
    const json = jsonOf(name) ?? '""';
    if ((chars += json.length) > PAYLOAD_CHARS_MAX) return '';
    if (isJson && !isInString) return json;
    if (json.startsWith('"')) return json.slice(1, -1);
    return isJson ? json : json.replace(/\\.|"/g, (part) => (part === '"' ? '' : part));
  });
  if (chars > PAYLOAD_CHARS_MAX)
    return permanentFailure(
      'INVALID_PARAMETER',
      `the InputTemplate gives more than ${PAYLOAD_CHARS_MAX} characters`,
    );
  if (isJson && readBodyJson(payload, { depthMax: Infinity }) === undefined)
    return permanentFailure(
      'INVALID_JSON',
      'the InputTemplate gives invalid JSON; a placeholder for an object or array must not be in quotes',
    );
  return payload;
}

/** Whether the template gives invalid JSON with strings and with numbers in its placeholders. */
export function isMalformedTemplate(template: string): boolean {
  return ['""', '1'].every((json) => typeof fill(template, () => json) !== 'string');
}
