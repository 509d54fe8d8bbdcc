import type { StrictPoint } from './points.ts';

export const ALL_POINTS = 'all';

/** The entries of `STRICT_POINTS`: names, `-NAME` and `all`. */
export function splitPoints(list: string): readonly string[] {
  return list.split(/[\s,]+/).filter((entry) => entry !== '');
}

export type PointSelection = (point: Pick<StrictPoint, 'name' | 'level'>) => boolean;

/** Which points `STRICT_ENABLE` and `STRICT_POINTS` enforce. `-NAME` wins wherever it stands in the list. */
export function selectPoints(isOn: boolean, list: string): PointSelection {
  const entries = new Set(splitPoints(list));
  return ({ name, level }) => {
    if (entries.has(`-${name}`)) return false;
    if (entries.has(name)) return true;
    return entries.has(ALL_POINTS) ? level !== 'warning' : isOn && level === undefined;
  };
}
