import { KINDS } from '../model/kinds/index.ts';
import type { Kind } from '../model/model.ts';
import type { Resource } from '../script.ts';
import { withoutLateSettings } from './late-settings.ts';
import { GROUP_HEADER, groupModeOf, USER, type Variation } from './table.ts';

/** `group` gives a queue groups. `withhold` creates a resource without its late settings, and `apply` sets them. */
export interface Override {
  readonly do: 'group' | 'withhold' | 'apply';
  readonly name: string;
}

export function isOverride(step: { readonly do: string }): step is Override {
  return ['group', 'withhold', 'apply'].includes(step.do);
}

/** Gives the broker other definitions than the model has. The model's predictions stay as they are. */
export class Overrides {
  /** The explorer's kinds, with the definitions that the broker gets. */
  readonly kinds: Readonly<Record<string, Kind>>;
  readonly #variations: readonly Variation[];
  readonly #grouped = new Set<string>();
  readonly #late = new Map<string, 'withhold' | 'apply'>();

  constructor(variations: readonly Variation[] = []) {
    this.#variations = variations;
    this.kinds = Object.fromEntries(
      Object.entries(KINDS).map(([name, kind]) => [name, this.#override(kind)]),
    );
  }

  note({ do: what, name }: Override): void {
    if (what === 'group') this.#grouped.add(name);
    else this.#late.set(name, what);
  }

  #override(kind: Kind): Kind {
    const varied = { ...kind };
    if (kind.define)
      varied.define = (self, model) => this.#define(self, kind.define!(this.#current(self), model));
    if (kind.policy)
      varied.policy = (self) => {
        const own = kind.policy!(this.#current(self));
        const hasGroups = this.#grouped.has(self.name) && this.#late.get(self.name) === 'apply';
        return hasGroups ? { ...own, ...this.#groupKeys('') } : own;
      };
    return varied;
  }

  /** The resource as the broker must have it now. In AMQP, only a policy can change it later. */
  #current(self: Resource): Resource {
    const state = this.#late.get(self.name);
    if (state === undefined) return self;
    const current = state === 'withhold' ? withoutLateSettings(self) : self;
    return self.name.startsWith('amqp') ? { ...current, usesPolicy: true } : current;
  }

  #define({ name }: Resource, definition: { readonly arguments?: object }): object {
    if (this.#grouped.has(name) && !this.#late.has(name))
      return { ...definition, arguments: { ...definition.arguments, ...this.#groupKeys('x-') } };
    if (!this.#variations.includes('logins') || !name.startsWith('amqp-shovel')) return definition;
    // A remote shovel is a client of the broker.
    return JSON.parse(
      JSON.stringify(definition).replaceAll('amqp://<', `amqp://${USER.name}:${USER.password}@<`),
    ) as object;
  }

  #groupKeys(prefix: string): object {
    return {
      [`${prefix}group-mode`]: groupModeOf(this.#variations),
      [`${prefix}group-header`]: GROUP_HEADER,
    };
  }
}
