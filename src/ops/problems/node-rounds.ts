import { ADMINISTRATION } from '../../core/access/resource.js';
import type { Refusal } from '../security/recent-refusals.js';
import { WATCHED, WATCHED_CODES } from './codes.js';
import { BROKER_KEY, type Findings } from './findings.js';
import { worstOf, type Rounds } from './rounds.js';

export interface NodeRoundParts {
  readonly takeRefusals: () => Refusal[];
  /** Why a partition that this node leads refuses all sends. */
  readonly resourceAlarm: () => string | undefined;
}

/** Judges what belongs to no resource. */
export class NodeRounds implements Rounds {
  readonly #parts: NodeRoundParts;
  readonly #judges = WATCHED_CODES.flatMap((code) => {
    const Judge = WATCHED[code].ofNode;
    return Judge === undefined ? [] : [{ code, judge: new Judge() }];
  });

  constructor(parts: NodeRoundParts) {
    this.#parts = parts;
  }

  async run(now: number): Promise<Findings> {
    const alarm = this.#parts.resourceAlarm();
    const refusals = this.#parts.takeRefusals();
    if (alarm !== undefined) refusals.unshift({ cause: 'alarm', user: '', detail: alarm });
    const source = { kind: 'queue', channel: ADMINISTRATION } as const;
    const findings = this.#judges.flatMap(({ code, judge }) =>
      judge.judge({ now, refusals }).map((facts) => ({ code, subject: BROKER_KEY, source, facts })),
    );
    return { findings: worstOf(findings), resting: [] };
  }
}
