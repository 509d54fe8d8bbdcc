import { describe, expect, it } from 'vitest';
import { silentLog } from '../../base/log.js';
import { Candidacy, type CandidacyParts } from './candidacy.js';

/** Whether a follower says that it keeps up, after each look that found so many messages unread. */
function keepsUpAfter(lags: readonly number[]): readonly boolean[] {
  let follow: (lag: number) => void = () => undefined;
  const parts: Partial<CandidacyParts> = {
    openJournal: ({ onFollow }) => {
      follow = onFollow;
      return new Promise(() => undefined);
    },
    changed: () => undefined,
    log: silentLog,
  };
  const candidacy = new Candidacy(1, undefined, parts as CandidacyParts);
  return lags.map((lag) => {
    follow(lag);
    return candidacy.keepsUp;
  });
}

describe('a follower asks for its partition', () => {
  it('at once when there is nothing to read', () => {
    expect(keepsUpAfter([0])).toEqual([true]);
  });

  it('when little is left, not while it still gains on the owner, and then goes on asking', () => {
    expect(keepsUpAfter([20, 300, 80, 20, 100])).toEqual([false, false, false, true, true]);
  });

  it('after a few looks when it gets no nearer', () => {
    expect(keepsUpAfter(Array<number>(7).fill(200)).indexOf(true)).toBe(6);
  });

  it('never while it is far behind', () => {
    expect(keepsUpAfter([0, ...Array<number>(9).fill(5000)]).lastIndexOf(true)).toBe(0);
  });
});
