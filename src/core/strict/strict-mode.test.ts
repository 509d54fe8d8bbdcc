import { describe, expect, it, vi } from 'vitest';
import { strictPoints } from './points.ts';
import { STRICT_LIMITS, StrictMode } from './strict-mode.ts';

const ROW = { rule: 'A rule.', otherwise: 'It passes.', source: 'The manual' };
const POINTS = strictPoints('Tests', { 'first-rule': ROW, 'second-rule': ROW });

describe('strict mode', () => {
  it("throws when it is on, with the protocol's error if there is one", () => {
    const strict = new StrictMode(true, { warn: vi.fn() });
    expect(() => strict.hit(POINTS['first-rule'], 'a', 'No a.')).toThrow('No a.');
    expect(() => strict.hit(POINTS['first-rule'], 'a', 'No a.', (text) => new RangeError(text))).toThrow(
      RangeError,
    );
  });

  it.each([
    [false, '', ''],
    [true, '', 'first second'],
    [false, 'second', 'second'],
    [true, '-first', 'second'],
    [true, 'unsure, second,-second', 'first unsure'],
  ])(
    "when it is %s with the points '%s', refuses '%s' by name and warns of the rest",
    (isOn, list, refused) => {
      const rows = strictPoints('Tests', {
        first: ROW,
        second: ROW,
        unsure: { ...ROW, isWarning: true },
      });
      const strict = new StrictMode(isOn, { warn: vi.fn() }, list);
      for (const point of Object.values(rows)) {
        const hit = (): string => strict.hit(point, 'a', 'No a.');
        if (refused.includes(point.name)) expect(hit).toThrow(`No a. (strict point ${point.name})`);
        else expect(hit()).toContain(`(${point.name})`);
        expect(strict.applies(point, 'a', 'No a.')).toBe(refused.includes(point.name));
      }
    },
  );

  it('logs once how to turn off a point that has taken effect', () => {
    const warn = vi.fn();
    const strict = new StrictMode(true, { warn });
    for (const resource of ['a', 'b']) strict.applies(POINTS['first-rule'], resource, 'No.');
    expect(warn.mock.calls.map(([text]) => text)).toEqual([
      expect.stringContaining('STRICT_POINTS=-first-rule'),
    ]);
  });

  it('otherwise warns once for each point and resource, and counts', () => {
    const warn = vi.fn();
    const strict = new StrictMode(false, { warn });
    for (const resource of ['a', 'a', 'b']) strict.hit(POINTS['first-rule'], resource, `No ${resource}.`);
    expect(warn).toHaveBeenCalledTimes(2);
    expect(strict.hits).toMatchObject([
      { resource: 'a', count: 2 },
      { resource: 'b', count: 1 },
    ]);
  });

  it('bounds what it remembers of one point, and still notes the others', () => {
    const strict = new StrictMode(false, { warn: vi.fn() });
    for (let i = 0; i < STRICT_LIMITS.resourcesMax + 5; i++) strict.hit(POINTS['first-rule'], `q${i}`, 'No.');
    strict.hit(POINTS['second-rule'], 'q', 'Never.');
    expect(strict.hits.slice(STRICT_LIMITS.resourcesMax)).toMatchObject([
      { resource: '(other resources)', count: 5 },
      { point: 'second-rule', resource: 'q' },
    ]);
  });
});
