import { strictPoints } from '../../core/strict/points.ts';

export const TEST_KIT_POINTS = strictPoints('Test kit', {
  'idle-with-unread-log': {
    rule: '`waitUntilIdle` with a `channel` waits until every record of its topics, streams and Events Store channels has been read.',
    otherwise: 'Only the lag of consumers that have already joined counts.',
    source: '[Waits](testing.md#wait-for-a-message)',
  },
  'idle-with-delay-fault': {
    rule: '`waitUntilIdle` waits for the messages that a `delay` fault holds back.',
    otherwise: 'They count as delayed.',
    source: '[Faults](reference/faults.md#faults-on-messages)',
  },
  'reset-with-held-messages': {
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
