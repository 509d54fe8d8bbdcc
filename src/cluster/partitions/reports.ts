// What members tell each other with every renewal of their node lease. Nodes of other versions read these fields, so the names are fixed.
import type { Member, MemberAbout } from '../contract.ts';

/** A member's role in the controller partition. */
export interface ControllerReport {
  readonly id: string;
  readonly host: string;
  /** `owner` (the leader), `standby`, `loading`, `gateway` or `draining`; `unknown` before its first report. */
  readonly role: string;
  readonly epoch: number;
  /** Stream messages that a follower has not read. */
  readonly lag: number;
}

/** A partition that a member leads. */
export interface LeaderReport {
  readonly partition: number;
  readonly epoch: number;
  /** Time since the last renewal of the node lease was requested. */
  readonly leaseAgeMs: number;
  /** Messages waiting in its outboxes. */
  readonly letters: number;
  /** Too large to load quickly after a crash, so its next leader should follow it all the time. */
  readonly isLarge: boolean;
}

/** A partition that a member follows. */
interface FollowerReport {
  readonly partition: number;
  /** Stream messages that it has not read. */
  readonly lag: number;
  /** See `PartitionReplica.isCaughtUp`. */
  readonly keepsUp: boolean;
}

/** A member's partitions, in a cluster that has several. */
export interface Report {
  /** It is willing to lead the partitions below this number; 0 means none. */
  readonly takes: number;
  readonly owns: readonly LeaderReport[];
  readonly follows: readonly FollowerReport[];
}

export function controllerReportOf({ id, about = {} }: Member): ControllerReport {
  const { host = '', role = 'unknown', epoch = 0, lag = 0 } = about;
  return { id, host: String(host), role: String(role), epoch: Number(epoch), lag: Number(lag) };
}

const NOTHING: Report = { takes: 0, owns: [], follows: [] };

export function aboutOf(report: Report): MemberAbout {
  return { partitions: JSON.stringify(report) };
}

const parsed = new WeakMap<MemberAbout, Report>();

export function reportOf({ about }: Member): Report {
  const text = about?.['partitions'];
  if (about === undefined || typeof text !== 'string') return NOTHING;
  return parsed.getOrInsertComputed(about, () => ({
    ...NOTHING,
    ...(JSON.parse(text) as Partial<Report>),
  }));
}

/** Reports the partitions that this node cannot open because their data is lost. */
export function aboutBlocked(partitions: ReadonlySet<number>): MemberAbout {
  return partitions.size === 0 ? {} : { blocked: JSON.stringify([...partitions]) };
}

export function blockedOf({ about }: Member): readonly number[] {
  return JSON.parse(String(about?.['blocked'] ?? '[]')) as number[];
}
