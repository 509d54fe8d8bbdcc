import { describe, expect, it, vi } from 'vitest';
import { strictPoints } from './points.js';
import { STRICT_LIMITS, StrictMode } from './strict-mode.js';

const ROW = { rule: 'A rule.', otherwise: 'It passes.', source: 'The manual' };
const POINTS = strictPoints('Tests', { 'unknown-channel': ROW, 'inapplicable-fault': ROW });

describe('strict mode', () => {
  it("throws when it is on, with the protocol's error if there is one", () => {
    const strict = new StrictMode(true, { warn: vi.fn() });
    expect(() => strict.hit(POINTS['unknown-channel'], 'a', 'No a.')).toThrow('No a.');
    expect(() => strict.hit(POINTS['unknown-channel'], 'a', 'No a.', (text) => new RangeError(text))).toThrow(
      RangeError,
    );
  });

  it('otherwise warns once for each point and resource, and counts', () => {
    const warn = vi.fn();
    const strict = new StrictMode(false, { warn });
    for (const resource of ['a', 'a', 'b'])
      strict.hit(POINTS['unknown-channel'], resource, `No ${resource}.`);
    expect(warn).toHaveBeenCalledTimes(2);
    expect(strict.hits).toMatchObject([
      { resource: 'a', count: 2 },
      { resource: 'b', count: 1 },
    ]);
  });

  it('bounds what it remembers of one point, and still notes the others', () => {
    const strict = new StrictMode(false, { warn: vi.fn() });
    for (let i = 0; i < STRICT_LIMITS.resourcesMax + 5; i++)
      strict.hit(POINTS['unknown-channel'], `q${i}`, 'No.');
    strict.hit(POINTS['inapplicable-fault'], 'q', 'Never.');
    expect(strict.hits.slice(STRICT_LIMITS.resourcesMax)).toMatchObject([
      { resource: '(other resources)', count: 5 },
      { point: 'inapplicable-fault', resource: 'q' },
    ]);
  });
});
