/** The names of the files in a store directory. */

export const FORMAT_FILE = 'format';
/** Reserved space that lets the broker start on a full disk. */
export const RESERVE_FILE = 'reserve';
/** Room for the acknowledgements and the checkpoint that free a full disk. */
export const RECOVERY_RESERVE_FILE = 'reserve-recovery';
export const TEMPORARY_SUFFIX = '.tmp';

export interface SegmentName {
  readonly extent: number;
  readonly epoch: number;
}

export function segmentName(extent: number, epoch: number): string {
  return `segment-${String(extent).padStart(10, '0')}-${String(epoch).padStart(6, '0')}`;
}

export function parseSegmentName(name: string): SegmentName | undefined {
  const match = /^segment-(\d{10,})-(\d{6,})$/.exec(name);
  return match === null ? undefined : { extent: Number(match[1]), epoch: Number(match[2]) };
}

export function checkpointName(position: number): string {
  return `checkpoint-${String(position).padStart(16, '0')}`;
}

/** Position of a checkpoint file. */
export function parseCheckpointName(name: string): number | undefined {
  const match = /^checkpoint-(\d{16,})$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}

export function spareName(number: number): string {
  return `spare-${number}`;
}

export function parseSpareName(name: string): number | undefined {
  const match = /^spare-(\d+)$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}

/** A copy of an entry that failed its checksum when a message was read from it. */
export function damagedName(position: number): string {
  return `damaged-${String(position).padStart(16, '0')}`;
}

/** Bytes that recovery or a repair removed, kept for inspection. */
export function tornName(position: number): string {
  return `torn-${String(position).padStart(16, '0')}`;
}
