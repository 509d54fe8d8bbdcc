import { COMPATIBILITY_LEVELS } from '../../config.ts';
import { RegistryCode, RegistryError, subjectNotFound, unsupported } from '../../errors.ts';
import { GLOBAL, MODES, type SubjectSettings } from '../../store/records.ts';
import { changeSettings, requireWritable, setMode } from '../../store/settings.ts';
import { checkContext, contextOf, GLOBAL_CONTEXT } from '../../subject-names.ts';
import { isSet, jsonBody } from '../bodies.ts';
import type { Call } from '../call.ts';
import type { Routes } from '../rights.ts';

/** The fields of Confluent's configuration that would change what the registry does, and that this one lacks. */
const UNSUPPORTED_FIELDS =
  'alias aliasForDeks compatibilityGroup validateFields validateRules defaultMetadata overrideMetadata defaultRuleSet overrideRuleSet'.split(
    ' ',
  );

export const SETTINGS_ROUTES: Routes = {
  'GET config': getConfig,
  'GET config/*': getConfig,
  'PUT config': putConfig,
  'PUT config/*': putConfig,
  'DELETE config': deleteConfig,
  'DELETE config/*': deleteConfig,
  'GET mode': getMode,
  'GET mode/*': getMode,
  'PUT mode': putMode,
  'PUT mode/*': putMode,
  'DELETE mode': deleteMode,
  'DELETE mode/*': deleteMode,
};

function scopeOf(call: Call): string {
  return call.hasSubject()
    ? call.subject()
    : checkContext(contextOf(call.segments[0] ?? '', call.context)) || GLOBAL;
}

/** Whether a scope without settings of its own answers with those that apply to it. */
function showsDefaults(call: Call, scope: string): boolean {
  return scope === GLOBAL || scope === GLOBAL_CONTEXT || call.flag('defaultToGlobal');
}

function hasConfig({ compatibility, normalize, validateNewSchemas }: SubjectSettings): boolean {
  return (compatibility ?? normalize ?? validateNewSchemas) !== undefined;
}

function configJson({ schemas }: Call, scope: string): object {
  const { compatibility, normalize, validateNewSchemas } = schemas.settings(scope);
  return {
    compatibilityLevel: compatibility,
    normalize: normalize ? true : schemas.ownSettings(scope).normalize,
    validateNewSchemas,
  };
}

function getConfig(call: Call): object {
  const scope = scopeOf(call);
  if (!hasConfig(call.schemas.ownSettings(scope)) && !showsDefaults(call, scope))
    throw new RegistryError(
      RegistryCode.NO_SUBJECT_CONFIG,
      `Subject '${scope}' does not have subject-level compatibility configured`,
    );
  return configJson(call, scope);
}

async function putConfig(call: Call): Promise<object> {
  const scope = scopeOf(call);
  const changed = configBody(call);
  await call.store.transact((transaction) => {
    requireWritable(call.schemas, scope);
    changeSettings(call.store, transaction, scope, changed);
  });
  call.client.noteChange('configure-subject', scope);
  return changed;
}

function configBody(call: Call): SubjectSettings {
  const json = jsonBody(call);
  const field = UNSUPPORTED_FIELDS.find((name) => isSet(json[name]));
  if (field !== undefined) throw unsupported(`the configuration field "${field}"`);
  if ((json['compatibilityPolicy'] ?? 'STRICT') !== 'STRICT')
    throw unsupported('a "compatibilityPolicy" other than STRICT');
  const level = json['compatibility'] ?? json['compatibilityLevel'] ?? undefined;
  const flags: { normalize?: boolean; validateNewSchemas?: boolean } = {};
  for (const name of ['normalize', 'validateNewSchemas'] as const) {
    const value = json[name] ?? undefined;
    if (typeof value === 'boolean') flags[name] = value;
    else if (value !== undefined)
      throw new RegistryError(RegistryCode.BAD_REQUEST, `"${name}" must be true or false.`);
  }
  const compatibility = named(COMPATIBILITY_LEVELS, level);
  if (compatibility === undefined && (level !== undefined || !hasConfig(flags)))
    throw new RegistryError(
      RegistryCode.INVALID_LEVEL,
      `Invalid compatibility level. Valid values are ${COMPATIBILITY_LEVELS.join(', ')}.`,
    );
  return {
    ...(compatibility === undefined ? {} : { compatibility }),
    ...flags,
  };
}

/** Answers with what the configuration was. */
async function deleteConfig(call: Call): Promise<object> {
  const scope = scopeOf(call);
  const before = await call.store.transact((transaction) => {
    if (scope !== GLOBAL && !hasConfig(call.schemas.ownSettings(scope))) throw subjectNotFound(scope);
    requireWritable(call.schemas, scope);
    changeSettings(call.store, transaction, scope, {
      compatibility: undefined,
      normalize: undefined,
      validateNewSchemas: undefined,
    });
    return configJson(call, scope);
  });
  call.client.noteChange('configure-subject', scope);
  return before;
}

function getMode(call: Call): object {
  const scope = scopeOf(call);
  if (call.schemas.ownSettings(scope).mode === undefined && !showsDefaults(call, scope))
    throw new RegistryError(
      RegistryCode.NO_SUBJECT_MODE,
      `Subject '${scope}' does not have subject-level mode configured`,
    );
  return { mode: call.schemas.settings(scope).mode };
}

async function putMode(call: Call): Promise<object> {
  const scope = scopeOf(call);
  const mode = named(MODES, jsonBody(call)['mode']);
  if (mode === undefined)
    throw new RegistryError(RegistryCode.INVALID_MODE, `Invalid mode. Valid values are ${MODES.join(', ')}.`);
  await setMode(call.store, scope, mode, call.flag('force'));
  call.client.noteChange('set-subject-mode', `${scope} ${mode}`);
  return { mode };
}

/** Answers with what the mode was. */
async function deleteMode(call: Call): Promise<object> {
  const scope = scopeOf(call);
  const mode = await call.store.transact((transaction) => {
    const own = call.schemas.ownSettings(scope).mode;
    if (scope !== GLOBAL && own === undefined) throw subjectNotFound(scope);
    changeSettings(call.store, transaction, scope, { mode: undefined });
    return own ?? 'READWRITE';
  });
  call.client.noteChange('set-subject-mode', scope);
  return { mode };
}

function named<Name extends string>(names: readonly Name[], value: unknown): Name | undefined {
  return typeof value === 'string' ? names.find((name) => name === value.toUpperCase()) : undefined;
}
