import { strictPoints } from '../../core/strict/points.js';

export const TEST_KIT_POINTS = strictPoints('Test kit', {
  'unknown-channel': {
    rule: '`expectNoMessage`, `waitUntilIdle` and `trace` must name a channel that exists, or has had a message since the last reset.',
    otherwise: 'The check passes, and the trace is empty.',
    source: '[Channel names](reference/test-reference.md#channel-names)',
  },
  'untraced-property': {
    rule: '`expectNoMessage` must not depend on a property that the trace lacks, such as `deliveryCount`.',
    otherwise: 'The property matches no value, so the check passes.',
    source: '[Properties](reference/test-reference.md#properties)',
  },
  'text-without-schema': {
    rule: "`expectNoMessage` must not compare `text` or a `key` with a record whose schema is not in the broker's registry.",
    otherwise: 'Only the raw bytes are searched. They hold strings, but no numbers or enum symbols.',
    source: '[Waits](schema-decoding.md#wait-for-a-record)',
  },
  'inapplicable-fault': {
    rule: 'A fault must name a channel that exists, and a kind and an operation that the channel has.',
    otherwise: 'The fault is added, and applies only if such a channel is created.',
    source: '[Faults](reference/faults.md#fields)',
  },
  'ineffective-fault': {
    level: 'optional',
    rule: 'A fault must be able to take effect on its channel, which `slow` on pushed messages, for example, cannot.',
    otherwise: 'The fault is added, and never applies.',
    source: '[Faults](reference/faults.md#what-each-resource-supports)',
  },
  'idle-with-unread-log': {
    level: 'optional',
    rule: '`waitUntilIdle` with a `channel` waits until every record of its topics, streams and Events Store channels has been read.',
    otherwise: 'Only the lag of consumers that have already joined counts.',
    source: '[Waits](testing.md#wait-for-a-message)',
  },
  'idle-with-delay-fault': {
    level: 'optional',
    rule: '`waitUntilIdle` waits for the messages that a `delay` fault holds back.',
    otherwise: 'They count as delayed.',
    source: '[Faults](reference/faults.md#faults-on-messages)',
  },
  'reset-with-held-messages': {
    level: 'optional',
    rule: 'A reset waits until consumers have finished the messages that they hold.',
    otherwise: 'What a consumer sends for such a message reaches the next test.',
    source: '[Reset](testing.md#beside-a-running-application)',
  },
  'clock-after-reset': {
    rule: 'A reset returns the clock to real time.',
    otherwise: 'The clock stays ahead by all earlier jumps.',
    source: '[Reset](testing.md#reset)',
  },
});
