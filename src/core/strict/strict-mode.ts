import type { Log } from '../../base/log.ts';
import { BrokerError } from '../errors.ts';
import type { StrictPoint } from './points.ts';
import { selectPoints, type PointSelection } from './selection.ts';

export const STRICT_LIMITS = {
  /** Resources that are remembered and warned about for each point, so that a frequent point cannot hide the others. */
  resourcesMax: 100,
  /** Longer names and problems are cut. */
  textLengthMax: 1_000,
} as const;

const OTHER_RESOURCES = '(other resources)';

/** Something that broke the rule of a point that is not enforced. */
export interface StrictHit {
  /** The point's name. */
  readonly point: string;
  readonly rule: string;
  readonly resource: string;
  /** That of the first time. */
  readonly problem: string;
  readonly count: number;
}

/** Decides what happens at each `StrictPoint`. Each node has one. See docs/adr/0066-strict-mode.md. */
export class StrictMode {
  /** `STRICT_ENABLE`, for reports. To decide about a point, use `enforces`. */
  readonly isOn: boolean;
  readonly enforces: PointSelection;
  readonly #log: Pick<Log, 'warn'>;
  readonly #isStandIn: boolean;
  readonly #hits = new Map<string, Map<string, StrictHit>>();
  readonly #announced = new Set<string>();
  readonly #silentEffects: string[] = [];

  /** `points` is `STRICT_POINTS`. A broker that `isStandIn` serves the tests of an application which runs on the real service. */
  constructor(isOn: boolean, log: Pick<Log, 'warn'>, points = '', isStandIn = true) {
    this.#isStandIn = isStandIn;
    this.enforces = selectPoints(isOn, points);
    this.isOn = isOn;
    this.#log = log;
  }

  /** Since the start. A reset keeps them, so that they cover a whole test run. */
  get hits(): readonly StrictHit[] {
    return [...this.#hits.values()].flatMap((byResource) => [...byResource.values()]);
  }

  /**
   * At an enforced point, throws `invalid-argument`, or the protocol's own error if `refusal` makes one. `refusal` gets the problem with
   * the point's `label`, and the label alone, to append to the real service's text. Otherwise it returns a warning, which it logs once for
   * each point and resource. `problem` is one or more whole sentences that name the resource.
   */
  hit(
    point: StrictPoint,
    resource: string,
    problem: string,
    refusal?: (problem: string, label: string) => Error,
  ): string {
    if (!this.enforces(point)) return this.#warn(point, resource, problem);
    this.#announce(point, problem);
    const label = this.label(point);
    throw refusal?.(problem + label, label) ?? new BrokerError('invalid-argument', problem + label);
  }

  /** Like `hit`, for a point that changes a behaviour without throwing. Returns whether to behave as the real service does. */
  applies(point: StrictPoint, resource: string, problem: string): boolean {
    const isEnforced = this.enforces(point);
    if (isEnforced) this.#silentEffects.push(...this.#announce(point, problem));
    else this.#warn(point, resource, problem);
    return isEnforced;
  }

  /**
   * For a point that a setting decides, when that setting has let a request pass. Enforcing the point changes only the setting's default,
   * so this is then the user's choice, and nothing is refused or remembered.
   */
  allowed(point: StrictPoint, resource: string, problem: string): void {
    if (!this.enforces(point)) this.#warn(point, resource, problem);
  }

  /** Returns and logs a warning for a point whose rule could not be kept, even if it is enforced. */
  unmet(point: StrictPoint, resource: string, problem: string): string {
    if (!this.enforces(point)) return this.#warn(point, resource, problem);
    const warning = cut(problem) + this.label(point);
    this.#log.warn(warning, { strictPoint: point.name });
    return warning;
  }

  /** The warnings for the points that have first taken effect through `applies` since the last call. No error tells a test of these. */
  takeSilentEffects(): readonly string[] {
    return this.#silentEffects.splice(0);
  }

  /** The text that ends a refusal and names its point. It is empty if the point is not enforced. */
  label(point: StrictPoint): string {
    return this.enforces(point) ? ` (strict point ${point.name})` : '';
  }

  /** Some protocols have no text in their errors, and some clients hide it, so the log names each point that takes effect, once. Returns the warning for tests. */
  #announce({ name, isRoutine = false }: StrictPoint, problem: string): readonly string[] {
    if (this.#announced.has(name)) return [];
    this.#announced.add(name);
    const warning = `${cut(problem)} Strict mode enforces this. STRICT_POINTS=-${name} turns it off.`;
    this.#log.warn(warning, isRoutine ? { routinePoint: name } : { enforcedPoint: name });
    return isRoutine ? [] : [warning];
  }

  #warn(row: StrictPoint, resource: string, problem: string): string {
    const { name: point, rule } = row;
    const byResource = this.#hits.getOrInsertComputed(point, () => new Map<string, StrictHit>());
    const name = cut(resource);
    const key = byResource.has(name) || byResource.size < STRICT_LIMITS.resourcesMax ? name : OTHER_RESOURCES;
    const earlier = byResource.get(key) ?? { point, rule, resource: key, problem: cut(problem), count: 0 };
    byResource.set(key, { ...earlier, count: earlier.count + 1 });
    const warning = `${cut(problem)} ${this.#adviceFor(row)} (${point}).`;
    const isWanted = row.isExtension === true && !this.#isStandIn;
    if (earlier.count === 0 && !isWanted) this.#log.warn(warning, { strictPoint: point });
    return warning;
  }

  #adviceFor({ isWarning = false }: StrictPoint): string {
    if (isWarning) return 'The real service may accept this, so strict mode only warns';
    return this.isOn ? 'STRICT_POINTS has turned this point off' : 'This fails in strict mode';
  }
}

/** Copies the text, because a slice would keep the whole request alive. */
function cut(text: string): string {
  return Buffer.from(text.slice(0, STRICT_LIMITS.textLengthMax)).toString();
}
