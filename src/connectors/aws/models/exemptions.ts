import type { ConstraintKind } from './violations.ts';

/** Constraints of a model that the point `aws-request-model` leaves alone, because another check has the answer. */
interface Exemption {
  readonly service: string;
  /** Matches the operation and the members that lead to the value. */
  readonly path: RegExp;
  /** Absent: all. */
  readonly kinds?: readonly ConstraintKind[];
  /** Absent: any value. */
  readonly value?: RegExp;
}

const EXEMPTIONS: readonly Exemption[] = [
  // SQS and SNS refuse these with errors of their own, and in a batch only the entry. SQS also accepts more attribute names than its model.
  { service: 'sqs', path: /./ },
  { service: 'sns', path: /^(?!TagResource\.Tags\.Value$)/, kinds: ['required'] },
  { service: 'sns', path: /\.(Tags\.(Key|Value)|PhoneNumber)$/, kinds: ['min', 'max', 'pattern'] },
  { service: 'sns', path: /\.ResourceArn$/, kinds: ['min'] },
  // These have points of their own, which `STRICT_POINTS` can turn off by name.
  { service: 'events', path: /^PutEvents\.Entries\.Resources$/ },
  { service: 'events', path: /\.InputPathsMap\.key$/ },
  { service: 'events', path: /^PutTargets\..*\.(Header|QueryString)Parameters\./, kinds: ['max'] },
  { service: 'scheduler', path: /\.RoleArn$/, kinds: ['pattern'] },
  { service: 'scheduler', path: /Group\.Tags\.Value$|^TagResource\.Tags\.Value$/, kinds: ['min'] },
  { service: 'scheduler', path: /\.EventBridgeParameters\.Source$/, kinds: ['pattern'], value: /^aws\./ },
  { service: 'scheduler', path: /\.DeadLetterConfig\.Arn$/, kinds: ['pattern'], value: /\.fifo$/ },
];

export function isExempt(service: string, path: string, kind: ConstraintKind, value: string): boolean {
  return EXEMPTIONS.some(
    (one) =>
      one.service === service &&
      one.path.test(path) &&
      one.kinds?.includes(kind) !== false &&
      one.value?.test(value) !== false,
  );
}
