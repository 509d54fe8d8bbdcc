import type { Member, MemberAbout } from '../contract.js';

/** A partition that a member holds the claim of. */
export interface Owned {
  readonly partition: number;
  readonly epoch: number;
  /** Since the last renewal was asked for. */
  readonly leaseAgeMs: number;
  /** That wait in its outboxes. */
  readonly letters: number;
  /** Too large to be loaded in the time that a crash may take: its next owner is to follow it. */
  readonly isLarge: boolean;
}

/** A partition whose journal a member reads behind its owner. */
export interface Followed {
  readonly partition: number;
  /** Messages of the stream that it has not read. */
  readonly lag: number;
  /** It could take over in a moment. */
  readonly keepsUp: boolean;
}

/** What a member says of its partitions with each sign of life. */
export interface Report {
  /** It takes the partitions below this number; 0 = none. */
  readonly takes: number;
  readonly owns: readonly Owned[];
  readonly follows: readonly Followed[];
}

const NOTHING: Report = { takes: 0, owns: [], follows: [] };

export function aboutOf(report: Report): MemberAbout {
  return { partitions: JSON.stringify(report) };
}

const parsed = new WeakMap<MemberAbout, Report>();

export function reportOf({ about }: Member): Report {
  const text = about?.['partitions'];
  if (about === undefined || typeof text !== 'string') return NOTHING;
  const report = parsed.get(about) ?? { ...NOTHING, ...(JSON.parse(text) as Partial<Report>) };
  parsed.set(about, report);
  return report;
}
