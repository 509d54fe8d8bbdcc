import * as v from 'valibot';
import { readWritten } from '../../input/files/conform.ts';
import { writtenWith } from '../../input/files/form.ts';
import { otherFormatOf } from '../../input/files/other-formats.ts';
import { ContentError, fileAndLine, type Problem } from '../../input/files/problem.ts';
import { expandVariables, type Environment } from '../../input/files/variables.ts';
import { parseYaml, type YamlDocument } from '../../input/files/yaml.ts';
import { structure } from '../../input/schemas/shapes.ts';
import { AccessPolicy, compilePattern, type AccessRule } from '../../core/access/policy.ts';
import type { Access, ResourceKind } from '../../core/access/resource.ts';

const pattern = v.pipe(
  v.string(),
  // A lone star is not a regular expression, and can only mean "everything".
  v.transform((text) => (text === '*' ? '.*' : text)),
  v.check(
    isPattern,
    'is not a valid regular expression. Write .* for any text, and put a backslash before ( [ { + ? to match them',
  ),
);
const no = v.optional(v.boolean(), false);

/** One rule of a policy file, in the form and with the names of the native API's own policies. */
const FIELDS = {
  ClientID: pattern,
  Channel: pattern,
  Events: no,
  EventsStore: no,
  Queues: no,
  Commands: no,
  Queries: no,
  Read: no,
  Write: no,
  Manage: v.optional(v.boolean()),
};
const rule = writtenWith(structure(FIELDS), { anyCase: true });

const KINDS = {
  Events: 'events',
  EventsStore: 'log',
  Queues: 'queue',
  Commands: 'commands',
  Queries: 'queries',
} as const satisfies Record<string, ResourceKind>;
const ACCESSES = { Read: 'read', Write: 'write' } as const satisfies Record<string, Access>;

/** The most rules that a policy may have. */
const RULES_MAX = 10_000;
const rules = v.pipe(
  v.array(
    rule,
    'must be a list of rules. In YAML, begin each rule with "- "; in JSON, put [ ] around the rules',
  ),
  v.maxLength(RULES_MAX, `must not have more than ${RULES_MAX} rules`),
);

/**
 * Reads a list of rules from JSON or YAML. Field names may be in any letter case, as in KubeMQ. `name` says where the text is
 * from. Throws an error with one line for each problem.
 */
export function readPolicy(
  name: string,
  text: string,
  // eslint-disable-next-line no-restricted-syntax -- Not a setting: only variables that the policy itself names are read, at every reload.
  environment: Environment = process.env,
): AccessPolicy {
  const document = documentOf(name, text);
  const failure = (problems: readonly Problem[]): Error =>
    new Error(problems.map((problem) => lineOf(name, document, problem)).join('\n'));
  const expanded = expandVariables(document.value, environment);
  if (expanded.problems.length > 0) throw failure(expanded.problems);
  const { value, problems } = readWritten(rules, expanded.value);
  if (value === undefined) throw failure(problems);
  return new AccessPolicy(value.map(ruleOf));
}

function documentOf(name: string, text: string): YamlDocument {
  let document: YamlDocument;
  try {
    document = parseYaml(text);
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    const other = otherFormatOf(text, 'policy');
    throw new Error(`${error.inFile(name)}${other === undefined ? '' : `\n${name}: ${other}`}`, {
      cause: error,
    });
  }
  if (document.value === undefined)
    throw new Error(`${name}: the policy is empty. Add a rule, or write [] to deny everything`);
  const other = Array.isArray(document.value) ? undefined : otherFormatOf(text, 'policy');
  if (other !== undefined) throw new Error(`${name}: ${other}`);
  return document;
}

function lineOf(name: string, document: YamlDocument, { path, text }: Problem): string {
  const [index, field] = path;
  const place = fileAndLine(name, document.lineOf(path));
  if (typeof index !== 'number') return `${place}: ${text}`;
  return `${place}: rule ${index + 1}${field === undefined ? '' : `, ${field}`}: ${text}`;
}

function ruleOf(read: v.InferOutput<typeof rule>): AccessRule {
  const chosen = <T>(names: Record<string, T>): T[] =>
    Object.entries(names).flatMap(([name, value]) =>
      read[name as keyof typeof read] === true ? [value] : [],
    );
  return {
    clientId: read.ClientID,
    channel: read.Channel,
    kinds: chosen<ResourceKind>(KINDS),
    // In KubeMQ's format, Write includes creating and deleting.
    accesses: [...chosen<Access>(ACCESSES), ...((read.Manage ?? read.Write) ? ['manage' as const] : [])],
  };
}

function isPattern(text: string): boolean {
  try {
    compilePattern(text);
    return true;
  } catch {
    return false;
  }
}
