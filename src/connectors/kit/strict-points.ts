import { strictPoints } from '../../core/strict/points.ts';

/** The test kit's points that connectors apply too. */
export const RESET_POINTS = strictPoints('Test kit', {
  'reset-under-client': {
    rule: 'A full reset keeps the resources that a running consumer has set up, and the topics whose ids a connected client knows.',
    otherwise: 'They are removed, and the client fails or gets no more messages.',
    source: '[Reset](testing.md#beside-a-running-application)',
  },
});
