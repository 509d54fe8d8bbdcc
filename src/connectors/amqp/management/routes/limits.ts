import { type LimitKind, type LimitsRecord, LIMIT_NAMES } from '../../access/limits.ts';
import type { Api } from '../api.ts';
import { badRequest, notFound } from '../http-error.ts';
import { knowsUser } from '../known-users.ts';
import { listed } from '../views/lists.ts';
import { type ApiCall, type Route, adminRoute } from './route.ts';
import type { Json } from '../../model/clients.ts';

/** Routes to list, get, set and delete the limits of virtual hosts and users. */
export function limitRoutes(api: Api): readonly Route[] {
  return [...routesOf(api, 'vhost'), ...routesOf(api, 'user')];
}

function routesOf(api: Api, kind: LimitKind): readonly Route[] {
  const { limits } = api.context;
  const named = (call: ApiCall): string => {
    const [name = ''] = call.parameters;
    if (kind === 'vhost') return api.vhost(name, call.identity).name;
    if (!knowsUser(api, call, name)) throw notFound();
    return name;
  };
  const json = ({ of, values }: LimitsRecord): Json => ({ [kind]: of, value: values });
  return [
    adminRoute('GET', `${kind}-limits`, (call) => ({ body: listed(limits.all(kind).map(json), call.query) })),
    adminRoute('GET', `${kind}-limits/:`, (call) => {
      const found = limits.of(kind, named(call));
      return { body: listed(found === undefined ? [] : [json(found)], call.query) };
    }),
    adminRoute('PUT', `${kind}-limits/:/:`, async (call) => {
      const [, limit = ''] = call.parameters;
      const of = named(call);
      const value = limitValues(kind, { [limit]: call.body['value'] });
      await limits.update(kind, of, (values) => ({ ...values, ...value }));
      return {};
    }),
    adminRoute('DELETE', `${kind}-limits/:/:`, async (call) => {
      const [, limit = ''] = call.parameters;
      const of = named(call);
      await limits.update(kind, of, (values) =>
        Object.fromEntries(Object.entries(values).filter(([name]) => name !== limit)),
      );
      return {};
    }),
  ];
}

/**
 * Validates limits. Throws a 400 error for an unknown limit or a value that is not a whole number.
 */
export function limitValues(
  kind: LimitKind,
  input: Readonly<Record<string, unknown>>,
): LimitsRecord['values'] {
  const values: Record<string, number> = {};
  for (const [name, value] of Object.entries(input)) {
    if (!(LIMIT_NAMES[kind] as readonly string[]).includes(name)) {
      throw badRequest(
        `Validation failed\n\nUnrecognised terms [{<<"${name}">>,${String(value)}}] in ${kind}-limits\n`,
      );
    }
    if (typeof value !== 'number' || !Number.isSafeInteger(value)) {
      throw badRequest(`Validation failed\n\n${name} should be a whole number\n`);
    }
    values[name] = value;
  }
  return values;
}
