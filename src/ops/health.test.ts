import { describe, expect, it } from 'vitest';
import { readiness } from './health.ts';

describe('readiness for consumers', () => {
  it.each(['starting', 'draining', 'stopped'] as const)('is false while the broker is %s', (phase) => {
    expect(readiness(phase, undefined).consumers).toEqual({
      ready: false,
      phase,
      reasons: [`the broker is ${phase}`],
    });
  });

  it('ignores a resource alarm', () => {
    expect(readiness('serving', 'the disk is nearly full')).toEqual({
      ready: false,
      phase: 'serving',
      reasons: ['sends are refused: the disk is nearly full'],
      consumers: { ready: true, phase: 'serving', reasons: [] },
    });
  });

  it('reports an outage', () => {
    expect(readiness('serving', undefined, 'the store has failed').consumers).toMatchObject({
      ready: false,
      reasons: ['consumers cannot be served: the store has failed'],
    });
  });
});
