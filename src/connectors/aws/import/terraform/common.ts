import type { Table } from '../../../../input/schemas/read.ts';
import { orElse } from '../../../kit/not-known.ts';
import type { TerraformBlock, TerraformResource } from '../../../kit/terraform.ts';
import type { Plan } from '../plan.ts';
import { namedRegion, nameOf } from './computed.ts';

/** Their members are independent settings. In an access policy or a filter, a missing member would change what the others mean. */
const SETTINGS_IN_JSON: readonly string[] = ['delivery_policy', 'redrive_policy'];

/** The arguments that are known and not empty, under the names that `fields` gives them. */
export function fieldsOf(block: TerraformBlock, fields: Readonly<Record<string, string>>): Table {
  const entries = Object.entries(fields).map(
    ([argument, field]) =>
      [
        field,
        SETTINGS_IN_JSON.includes(argument) ? block.optionalMembers(argument) : block.optional(argument),
      ] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined && value !== ''));
}

/** Reads what most resources of the AWS provider have: a name, a region and tags. */
export class Common {
  readonly #plan: Plan;
  #region: string | undefined;

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  /** The first region that a resource names becomes the broker's. Throws NotKnown. */
  name(resource: TerraformResource): string {
    const name = nameOf(resource);
    if (resource.text('name') === undefined)
      this.#plan.note(resource.place, `Terraform would make up its name, so it is called '${name}'`);
    resource.optional('region');
    // A state has no providers, but it has the ARN.
    const region = orElse(() => namedRegion(resource) ?? resource.text('arn')?.split(':')[3]);
    if (this.#region === undefined) this.#plan.set(resource.place, 'region', (this.#region = region));
    else if (region !== undefined && region !== this.#region)
      this.#plan.note(
        resource.place,
        `it is created in ${this.#region} with the other resources, not in ${region}`,
      );
    return name;
  }

  tags(resource: TerraformResource): Table {
    const defaults = orElse(() => resource.provider.blocks('default_tags')[0]?.texts('tags'));
    return { ...defaults, ...resource.texts('tags') };
  }
}
