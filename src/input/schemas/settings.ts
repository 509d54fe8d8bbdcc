import * as v from 'valibot';
import { orPlainName, writtenAs } from '../files/form.ts';
import { oneOf, whole } from './shapes.ts';

/** What a setting, or a group of them, is besides its value. */
export type SettingNotes = {
  /** Its value is never shown. */
  readonly secret?: boolean;
  /** A list of structures, for which text is JSON. */
  readonly declarations?: boolean;
  /** Its variable, where that does not follow from the place. */
  readonly environment?: string;
  /** A second place of a group: `connectors.grpc`. */
  readonly alsoAt?: string;
  /** A place where people look for this group by mistake. Settings written there get a pointer to the right one. */
  readonly mistakenAt?: string;
  /** Names of the products that a group replaces. A key with such a name gets a pointer to the group. */
  readonly products?: readonly string[];
  /** Its default in the `dev` profile, where that differs. */
  readonly devDefault?: unknown;
  /** Its default on a broker with logins, where that differs. It ranks below the profile's. */
  readonly loginDefault?: unknown;
  /** Its default on a broker that listens only on loopback, where that differs. It ranks below the profile's. */
  readonly loopbackDefault?: unknown;
  /** Whether `devDefault` accepts requests that the other default refuses. */
  readonly isRelaxedInDev?: boolean;
  /** Its default in strict mode, where that differs. It ranks above the profile's. */
  readonly strictDefault?: unknown;
  /** The points that must all be enforced for `strictDefault` to apply. */
  readonly strictPoints?: readonly string[];
  /** For each of its choices, the defaults that it gives to other settings of its group, by their names. They rank above those of strict mode. */
  readonly presets?: ReadonlyMap<string, Readonly<Record<string, unknown>>>;
  readonly devVariable?: DevVariable;
};

/** A further variable of a setting, usually another product's, that only the `dev` profile reads. */
export interface DevVariable {
  readonly name: string;
  /** The variable may also have this prefix, and then wins over the plain name. */
  readonly prefix?: string;
  /** The variables are NAME1, NAME2 and so on, and each is one item of a list. */
  readonly isNumbered?: boolean;
  /** Other profiles warn that they ignore it. */
  readonly warns?: boolean;
}

/** A setting of any shape. The description is what the reference page says of it. */
export function setting<S extends v.GenericSchema, const Fallback extends v.InferInput<S>>(
  shape: S,
  fallback: Fallback,
  description: string,
  notes: SettingNotes = {},
) {
  return v.pipe(v.optional(shape, fallback), v.description(description), v.metadata(notes));
}

/** A setting whose default differs in the `dev` profile. */
export function inDev<S extends v.GenericSchema>(field: S, devDefault: NoInfer<v.InferOutput<S>>) {
  return v.pipe(field, v.metadata({ devDefault } satisfies SettingNotes));
}

/** A setting whose default differs on a broker with logins. */
export function withLogins<S extends v.GenericSchema>(field: S, loginDefault: NoInfer<v.InferOutput<S>>) {
  return v.pipe(field, v.metadata({ loginDefault } satisfies SettingNotes));
}

/** A setting whose default differs on a broker that listens only on loopback. */
export function onLoopback<S extends v.GenericSchema>(field: S, loopbackDefault: NoInfer<v.InferOutput<S>>) {
  return v.pipe(field, v.metadata({ loopbackDefault } satisfies SettingNotes));
}

/** Like `inDev`, for a default that accepts more. The code that accepts such a request must call `RelaxedSettings.warn`. */
export function relaxedInDev<S extends v.GenericSchema>(field: S, devDefault: NoInfer<v.InferOutput<S>>) {
  return v.pipe(field, v.metadata({ devDefault, isRelaxedInDev: true } satisfies SettingNotes));
}

/** A setting whose default differs while all of these points of strict mode are enforced. */
export function inStrictMode<S extends v.GenericSchema>(
  field: S,
  strictDefault: NoInfer<v.InferOutput<S>>,
  strictPoints: readonly string[],
) {
  return v.pipe(field, v.metadata({ strictDefault, strictPoints } satisfies SettingNotes));
}

/** A setting that the `dev` profile also reads from another variable. */
export function devVariable<S extends v.GenericSchema>(field: S, variable: DevVariable) {
  return v.pipe(field, v.metadata({ devVariable: variable } satisfies SettingNotes));
}

/** A group of settings that is known under a second place, too. */
export function alsoAt<Group extends v.GenericSchema>(group: Group, place: string) {
  return v.pipe(group, v.metadata({ alsoAt: place } satisfies SettingNotes));
}

/** A group of settings that people tend to write under another place. */
export function mistakenAt<Group extends v.GenericSchema>(group: Group, place: string) {
  return v.pipe(group, v.metadata({ mistakenAt: place } satisfies SettingNotes));
}

/** A group of settings that people tend to name after the products it replaces. */
export function replacing<Group extends v.GenericSchema>(group: Group, ...products: readonly string[]) {
  return v.pipe(group, v.metadata({ products } satisfies SettingNotes));
}

/** Text of comma-separated items. A file may give the items as a list. */
export function commaListSetting(shape: v.GenericSchema<string>, fallback: string, description: string) {
  return setting(writtenAs(shape, 'comma-list'), fallback, description);
}

export function textSetting(fallback: string, description: string, notes?: SettingNotes) {
  return setting(v.string(), fallback, description, notes);
}

/** Off unless it says otherwise. */
export function switchSetting(description: string, fallback = false) {
  return setting(v.boolean(), fallback, description);
}

/** A whole number, both bounds included. */
export function wholeSetting(
  [least, most]: readonly [least: number, most?: number],
  fallback: number,
  description: string,
) {
  return setting(whole(least, most), fallback, description);
}

/** A TCP port; 0 takes a free one. */
export function portSetting(fallback: number, description: string) {
  return wholeSetting([0, 65_535], fallback, description);
}

/** A TCP port whose default gives way to other programs in `dev`. It has no value unless the user sets one; see `portOrDefault`. */
export function optionalPortSetting(defaultPort: number, description: string) {
  const rule = `If it is not set, port ${defaultPort} is used, and \`dev\` leaves the listener closed if that port is taken.`;
  return v.pipe(v.optional(whole(0, 65_535)), v.description(`${description} ${rule}`));
}

export function choiceSetting<const Options extends readonly string[]>(
  options: Options,
  fallback: NoInfer<Options[number]>,
  description: string,
) {
  return setting(oneOf(options), fallback, description);
}

/** A choice that supplies defaults to other settings of its group. It has no value unless the user sets one. */
export function presetSetting<const Options extends readonly string[]>(
  options: Options,
  defaultsOf: (option: Options[number]) => Readonly<Record<string, unknown>>,
  description: string,
) {
  const notes: SettingNotes = { presets: new Map(options.map((option) => [option, defaultsOf(option)])) };
  return v.pipe(v.optional(oneOf(options)), v.description(description), v.metadata(notes));
}

/** A list, empty unless it says otherwise. */
export function listSetting<S extends v.GenericSchema>(item: S, description: string, notes?: SettingNotes) {
  return setting(v.pipe(v.array(item), v.readonly()), [], description, notes);
}

/** A list of declarations. */
export function declarationsSetting<S extends v.GenericSchema>(item: S, description: string) {
  return listSetting(orPlainName(item), description, { declarations: true });
}
