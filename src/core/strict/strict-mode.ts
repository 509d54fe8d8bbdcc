import type { Log } from '../../base/log.js';
import { BrokerError } from '../errors.js';
import type { StrictPoint } from './points.js';

export const STRICT_LIMITS = {
  /** Resources that are remembered and warned about for each point, so that a frequent point cannot hide the others. */
  resourcesMax: 100,
  /** Longer names and problems are cut. */
  textLengthMax: 1_000,
} as const;

const OTHER_RESOURCES = '(other resources)';

/** Something that strict mode would have refused. */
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
  /** Read it only where strict mode changes a behaviour without refusing anything. */
  readonly isOn: boolean;
  readonly #log: Pick<Log, 'warn'>;
  readonly #hits = new Map<string, Map<string, StrictHit>>();

  constructor(isOn: boolean, log: Pick<Log, 'warn'>) {
    this.isOn = isOn;
    this.#log = log;
  }

  /** Since the start. A reset keeps them, so that they cover a whole test run. */
  get hits(): readonly StrictHit[] {
    return [...this.#hits.values()].flatMap((byResource) => [...byResource.values()]);
  }

  /**
   * In strict mode, throws `invalid-argument`, or the protocol's own error if `refusal` makes one. Otherwise it returns a warning, which it
   * logs once for each point and resource. `problem` is one or more whole sentences that name the resource.
   */
  hit(
    { name: point, rule }: StrictPoint,
    resource: string,
    problem: string,
    refusal?: (problem: string) => Error,
  ): string {
    if (this.isOn) throw refusal?.(problem) ?? new BrokerError('invalid-argument', problem);
    const byResource = this.#hits.get(point) ?? new Map<string, StrictHit>();
    this.#hits.set(point, byResource);
    const name = cut(resource);
    const key = byResource.has(name) || byResource.size < STRICT_LIMITS.resourcesMax ? name : OTHER_RESOURCES;
    const earlier = byResource.get(key) ?? { point, rule, resource: key, problem: cut(problem), count: 0 };
    byResource.set(key, { ...earlier, count: earlier.count + 1 });
    const warning = `${cut(problem)} This fails in strict mode (${point}).`;
    if (earlier.count === 0) this.#log.warn(warning, { strictPoint: point });
    return warning;
  }

  /**
   * For a point that a setting decides, when that setting has let a request pass. Strict mode changes only the setting's default, so in
   * strict mode this is the user's choice, and nothing is refused or remembered.
   */
  allowed(point: StrictPoint, resource: string, problem: string): void {
    if (!this.isOn) this.hit(point, resource, problem);
  }
}

/** Copies the text, because a slice would keep the whole request alive. */
function cut(text: string): string {
  return Buffer.from(text.slice(0, STRICT_LIMITS.textLengthMax)).toString();
}
