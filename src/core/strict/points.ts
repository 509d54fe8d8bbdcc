/** Something that Polymq accepts by default and refuses in strict mode. The texts are Markdown, for docs/strict-mode.md. */
export interface StrictPoint {
  /** Users see it, so it never changes. */
  readonly name: string;
  /** The service or the part of Polymq that it belongs to. */
  readonly area: string;
  /** The real service may accept it, so strict mode only warns. `STRICT_POINTS` can still enforce it by name. */
  readonly isWarning?: boolean;
  /** Correct clients meet it too, and carry on by themselves. When it is enforced, only the log names it, and no test is warned. */
  readonly isRoutine?: boolean;
  /** It is a feature of Polymq's that the user has asked for. That matters only where Polymq stands in for the real service. */
  readonly isExtension?: boolean;
  /** What strict mode requires. */
  readonly rule: string;
  /** What happens without strict mode. */
  readonly otherwise: string;
  /** Where the rule comes from. */
  readonly source: string;
}

/**
 * One area's rows of strict mode's table, by name. Export them from a file named `strict-points.ts`, where
 * `npm run generate -- settings` finds them.
 */
export function strictPoints<Name extends string>(
  area: string,
  rows: Record<Name, Omit<StrictPoint, 'name' | 'area'>>,
): Readonly<Record<Name, StrictPoint>> {
  const points = Object.entries<Omit<StrictPoint, 'name' | 'area'>>(rows).map(([name, row]) => [
    name,
    { name, area, ...row },
  ]);
  return Object.fromEntries(points) as Record<Name, StrictPoint>;
}
