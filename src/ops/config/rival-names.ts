// Decides between several names under which one setting is given, and describes their disagreement.
import { isDeepStrictEqual } from 'node:util';
import type { Path, Problem } from '../../input/files/problem.ts';
import { asText } from '../../input/files/scalars.ts';
import { isLoopbackHost } from '../../transport/net/loopback.ts';
import { readValue } from './read-value.ts';
import { withoutPasswords, type Setting } from './setting.ts';

/** A longer text is cut off in a warning. */
const SHOWN_CHARS_MAX = 100;

/** A setting's raw value under one of its names. */
export interface NamedValue {
  readonly value: unknown;
  /** The name, for messages. `path` is a place in the value. */
  nameOf(path?: Path): string;
  /** What the source itself has found, such as a variable that is not set. */
  readonly problems?: readonly Problem[];
}

/** A higher number leaves the broker's ports less open. */
type Guarding = (value: unknown) => number;

const ORIGINS: ReadonlyMap<unknown, number> = new Map([
  ['*', 0],
  ['auto', 1],
  ['', 3],
]);
const whenOn: Guarding = (value) => Number(value === true);
const whenOff: Guarding = (value) => Number(value === false);
const whenFilled: Guarding = (value) => Number(value !== '' && !isDeepStrictEqual(value, []));

/** The settings that close or guard a port. The first pattern that matches a setting's key applies. */
const GUARDS: readonly (readonly [keys: RegExp, guarding: Guarding])[] = [
  [/^(authentication|authorization)\.enable$/, whenOn],
  [/\.(metrics|isolateUsers|separateUsers|authorizer|guestLoopbackOnly)$/, whenOn],
  [
    /^(grpc|rest|testApi|connectors\.\w+)\.(enable|(ws|webSocket|management|amqp10|schemaRegistry)Enable)$/,
    whenOff,
  ],
  [/\.(allowPlain|corsAllowCredentials|allowEveryoneIfNoAclFound)$/, whenOff],
  [/^(connectors\.\w+|authentication)\.(users|credentials|keys)$/, whenFilled],
  [/^security\.(cert|key|ca)(Data|Filename)$/, whenFilled],
  [/^authentication\.(jwtAudience|jwtIssuer|oidc\.issuer)$/, whenFilled],
  [/^security\.clientCert$/, (value) => Number(value === 'required')],
  [/\.corsAllowOrigins$/, (value) => ORIGINS.get(value) ?? 2],
  [/^host$/, (value) => Number(isLoopbackHost(String(value)))],
];

/** Undefined if the value is invalid. */
function meaningOf(setting: Setting, { value, problems = [] }: NamedValue): unknown {
  return problems.length > 0 ? undefined : readValue(setting, value).value;
}

/** Whether both values are valid, and the first leaves a port less open. */
function guardsMore(setting: Setting, one: NamedValue, other: NamedValue): boolean {
  const guarding = GUARDS.find(([keys]) => keys.test(setting.key))?.[1];
  if (guarding === undefined) return false;
  const own = meaningOf(setting, one);
  const rival = meaningOf(setting, other);
  return own !== undefined && rival !== undefined && guarding(own) > guarding(rival);
}

/** The value that closes or guards a port, and otherwise the first. An invalid first value stays, so that it is refused. */
export function chooseValue(setting: Setting, values: readonly NamedValue[]): NamedValue | undefined {
  if (values.length === 0) return undefined;
  return values.reduce((chosen, next) => (guardsMore(setting, next, chosen) ? next : chosen));
}

/** Values that differ only in their notation, such as `yes` and `true`, agree. */
export function disagree(setting: Setting, values: readonly NamedValue[]): boolean {
  if (values.length < 2) return false;
  const [first, ...others] = values.map((one) => meaningOf(setting, one) ?? one.value);
  return others.some((other) => !isDeepStrictEqual(first, other));
}

/** `winner` is the name that counts. It is not among `values` if a source of a higher rank has the setting too. */
export function describeDisagreement(
  setting: Setting,
  values: readonly NamedValue[],
  winner: string,
): string {
  const chosen = values.find((one) => one.nameOf() === winner);
  const isGuard = chosen !== undefined && values.some((other) => guardsMore(setting, chosen, other));
  const list = new Intl.ListFormat('en-GB').format(
    values.map((one) => `${one.nameOf()} is ${formatValue(setting, one)}`),
  );
  const reason = isGuard ? ', because its value closes or guards a port' : '';
  return `Names of one setting disagree: ${list}. ${winner} counts${reason}. Keep only one of them`;
}

function formatValue(setting: Setting, named: NamedValue): string {
  const meaning = meaningOf(setting, named);
  if (meaning === undefined) return 'invalid';
  if (whenFilled(meaning) === 0) return 'empty';
  if (setting.secret) return 'a secret value';
  // An entry of a list may hold a secret.
  if (Array.isArray(meaning)) return `a list of ${meaning.length}`;
  const text = withoutPasswords(asText(meaning) ?? JSON.stringify(meaning));
  if (setting.kind !== 'text') return text;
  return JSON.stringify(text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}…` : text);
}
