import { globMatcher } from '../../../../base/glob.ts';
import { isObject } from '../../../../base/json.ts';
import { statementsOf, type PolicyJson } from './policy-statements.ts';

/** Undefined means that only AWS can tell. */
type Verdict = boolean | undefined;

const ARN_OPERATOR = /^(?:For\w+:)?(?:Arn|String)(Not)?(?:Equals|Like)(?:IfExists)?$/;
const PARTITION_REGION_AND_ACCOUNT = /^arn:[^:]*:([^:]*):[^:]*:[^:]*:/;
/** A wildcard for one character, or a policy variable. */
const NOT_EVALUATED = /\?|\$\{/;

/**
 * Whether a queue's policy lets the topic or rule `sourceArn` send to it. It is false only if AWS would certainly refuse, so it finds
 * mistakes in tests and is no access control.
 */
export function allowsSender(policy: PolicyJson | undefined, sourceArn: string, queueArn: string): boolean {
  const service = `${sourceArn.split(':')[2] ?? ''}.`;
  const verdicts = (effect: string): Verdict[] =>
    statementsOf(policy)
      .filter(({ Effect }) => Effect === effect)
      .map((statement) =>
        allOf([
          matchElement(statement, 'Principal', (principal) => namesService(principal, service)),
          matchElement(
            statement,
            'Action',
            (action) => typeof action === 'string' && matchText(action.toLowerCase(), 'sqs:sendmessage'),
          ),
          matchElement(statement, 'Resource', (resource) => matchArn(resource, queueArn)),
          ...matchConditions(statement['Condition'], sourceArn),
        ]),
      );
  return anyOf(verdicts('Allow')) !== false && anyOf(verdicts('Deny')) !== true;
}

/** Matches an element such as `Action`, or its opposite `NotAction`. */
function matchElement(statement: PolicyJson, name: string, match: (value: unknown) => Verdict): Verdict {
  const values = statement[name] ?? statement[`Not${name}`];
  if (values === undefined) return undefined;
  const verdict = anyOf([values].flat().map(match));
  return name in statement ? verdict : negate(verdict);
}

/** A service's name may continue with a region, as in `sns.ap-east-1.amazonaws.com`. */
function namesService(principal: unknown, prefix: string): boolean {
  const names = isObject(principal) ? Object.values(principal).flat() : [principal];
  return names.some((name) => typeof name === 'string' && (name === '*' || name.startsWith(prefix)));
}

function matchConditions(condition: unknown, sourceArn: string): Verdict[] {
  const entriesOf = (value: unknown): [string, unknown][] => (isObject(value) ? Object.entries(value) : []);
  return entriesOf(condition).flatMap(([operator, tests]) =>
    entriesOf(tests).map(([key, patterns]) => {
      const known = ARN_OPERATOR.exec(operator);
      if (known === null || key.toLowerCase() !== 'aws:sourcearn') return undefined;
      const verdict = anyOf([patterns].flat().map((pattern) => matchArn(pattern, sourceArn)));
      return known[1] === undefined ? verdict : negate(verdict);
    }),
  );
}

/** A policy often has production's region and account, so a difference in those decides nothing. */
function matchArn(pattern: unknown, arn: string): Verdict {
  if (typeof pattern !== 'string') return undefined;
  const exact = matchText(pattern, arn);
  if (exact !== false) return exact;
  if (!PARTITION_REGION_AND_ACCOUNT.test(pattern)) return pattern.includes('*') ? undefined : false;
  const shorten = (text: string): string => text.replace(PARTITION_REGION_AND_ACCOUNT, '$1:');
  return matchText(shorten(pattern), shorten(arn)) === false ? false : undefined;
}

function matchText(pattern: string, text: string): Verdict {
  return NOT_EVALUATED.test(pattern) ? undefined : globMatcher(pattern)(text);
}

function anyOf(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes(true)) return true;
  return verdicts.includes(undefined) ? undefined : false;
}

function allOf(verdicts: readonly Verdict[]): Verdict {
  return negate(anyOf(verdicts.map(negate)));
}

function negate(verdict: Verdict): Verdict {
  return verdict === undefined ? undefined : !verdict;
}
