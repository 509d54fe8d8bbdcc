import type { StrictPoint } from './points.ts';

/** The entries of `STRICT_POINTS`: `NAME` and `-NAME`. */
export function splitPoints(list: string): readonly string[] {
  return list.split(/[\s,]+/).filter((entry) => entry !== '');
}

export type PointSelection = (point: Pick<StrictPoint, 'name' | 'isWarning'>) => boolean;

/** Which points `STRICT_ENABLE` and `STRICT_POINTS` enforce. `-NAME` wins wherever it stands in the list. */
export function selectPoints(isOn: boolean, list: string): PointSelection {
  const entries = new Set(splitPoints(list));
  return ({ name, isWarning = false }) =>
    !entries.has(`-${name}`) && (entries.has(name) || (isOn && !isWarning));
}
