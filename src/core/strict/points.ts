/** Something that Polymq accepts by default and refuses in strict mode. The texts are Markdown, for docs/strict-mode.md. */
export interface StrictPoint {
  /** The service or the part of Polymq that it belongs to. */
  readonly area: string;
  /** What strict mode requires. */
  readonly rule: string;
  /** What happens without strict mode. */
  readonly otherwise: string;
  /** Where the rule comes from. */
  readonly source: string;
}

/** Users see the keys, so they never change. After editing a row, run `npm run generate -- settings`. */
export const STRICT_POINTS = {
  'unknown-channel': {
    area: 'Test kit',
    rule: '`expectNoMessage`, `waitUntilIdle` and `trace` must name a channel that exists, or has had a message since the last reset.',
    otherwise: 'The check passes, and the trace is empty.',
    source: '[Channel names](testing.md#channel-names)',
  },
  'untraced-property': {
    area: 'Test kit',
    rule: '`expectNoMessage` must not depend on a property that the trace lacks, such as `deliveryCount`.',
    otherwise: 'The property matches no value, so the check passes.',
    source: '[Properties](testing.md#properties)',
  },
  'inapplicable-fault': {
    area: 'Test kit',
    rule: 'A fault must name a channel that exists, and a kind and an operation that the channel has.',
    otherwise: 'The fault is added, and applies only if such a channel is created.',
    source: '[Faults](faults.md#fields)',
  },
  'clock-after-reset': {
    area: 'Test kit',
    rule: 'A reset returns the clock to real time.',
    otherwise: 'The clock stays ahead by all earlier jumps.',
    source: '[Reset](testing.md#reset)',
  },
} as const satisfies Record<string, StrictPoint>;

export type StrictPointName = keyof typeof STRICT_POINTS;
