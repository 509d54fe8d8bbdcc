import { describe, expect, it } from 'vitest';
import type { FileRecord } from './marks.ts';
import { EMPTY, standingOf, type NodeVersions } from './versions.ts';

/** `old` was applied first, and `new` was written at 100 and applied at 200. */
const RECORD: FileRecord = { versions: ['old', 'new'], writtenAt: 100, appliedAt: 200, isConfigured: true };

function node(digest: string, writtenAt: number | undefined, readAt = 300): NodeVersions {
  return { versions: [{ name: 'shop.yaml', digest, writtenAt }], readAt };
}

describe("a node's version of a file", () => {
  it.each([
    ['the applied one', node('new', 1), [], 'current'],
    ['an unknown one', node('next', 250), [node('new', 100)], 'newer'],
    [
      'an unknown one from before the applied one, which a node still has',
      node('other', 50),
      [node('new', 100)],
      'older',
    ],
    ['an unknown one from before the applied one, which no node has', node('other', 50), [], 'newer'],
    ['the old one after a restart, while the updated node is away', node('old', 50), [], 'older'],
    ['the old one copied again, while a node has the new one', node('old', 250), [node('new', 100)], 'older'],
    ['the old one written again on the last node', node('old', 250), [node('old', 50, 60)], 'newer'],
    [
      'old variables, while a node has not been restarted',
      node('old', undefined),
      [node('old', undefined, 60)],
      'older',
    ],
    [
      'old variables after all nodes have been restarted',
      node('old', undefined),
      [node('old', undefined)],
      'newer',
    ],
    ['no such file, while a node has it', node(EMPTY, undefined), [node('new', 100)], 'older'],
    ['the old one on a single node', node('old', 50), undefined, 'newer'],
  ] as const)('%s', (_what, own, others, standing) => {
    expect(standingOf(own.versions[0]!, RECORD, own, others)).toBe(standing);
  });

  it('does not undo an apply on a single node unless it was written since', () => {
    const standingAt = (writtenAt: number) => {
      const own = node('old', writtenAt);
      return standingOf(own.versions[0]!, { ...RECORD, isConfigured: false }, own, undefined);
    };
    expect([standingAt(50), standingAt(250)]).toEqual(['older', 'newer']);
  });
});
