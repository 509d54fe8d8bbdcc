import { cut } from '../../kit/refusals/excerpt.ts';

/** Confluent's error codes. The first three digits are the HTTP status. */
export const RegistryCode = {
  BAD_REQUEST: 400,
  UNAUTHENTICATED: 401,
  FORBIDDEN: 40301,
  NO_ROUTE: 404,
  SUBJECT_NOT_FOUND: 40401,
  VERSION_NOT_FOUND: 40402,
  SCHEMA_NOT_FOUND: 40403,
  SUBJECT_SOFT_DELETED: 40404,
  SUBJECT_NOT_SOFT_DELETED: 40405,
  VERSION_SOFT_DELETED: 40406,
  VERSION_NOT_SOFT_DELETED: 40407,
  NO_SUBJECT_CONFIG: 40408,
  NO_SUBJECT_MODE: 40409,
  METHOD_NOT_ALLOWED: 405,
  INCOMPATIBLE: 409,
  UNSUPPORTED_MEDIA_TYPE: 415,
  INVALID_SCHEMA: 42201,
  INVALID_VERSION: 42202,
  INVALID_LEVEL: 42203,
  INVALID_MODE: 42204,
  NOT_PERMITTED: 42205,
  REFERENCED: 42206,
  ID_MISMATCH: 42207,
  INVALID_SUBJECT: 42208,
  TOO_LARGE: 42209,
  STORE_FAILED: 50001,
  UNAVAILABLE: 503,
} as const;
export type RegistryCode = (typeof RegistryCode)[keyof typeof RegistryCode];

/** Clients match the beginnings of some messages, so those follow Confluent's wording. */
export class RegistryError extends Error {
  readonly code: RegistryCode;

  constructor(code: RegistryCode, message: string) {
    super(message);
    this.name = 'RegistryError';
    this.code = code;
  }

  get status(): number {
    return Number(String(this.code).slice(0, 3));
  }
}

export function subjectNotFound(subject: string): RegistryError {
  return new RegistryError(RegistryCode.SUBJECT_NOT_FOUND, `Subject '${subject}' not found.`);
}

export function versionNotFound(version: number | 'latest'): RegistryError {
  return new RegistryError(RegistryCode.VERSION_NOT_FOUND, `Version ${version} not found.`);
}

export function schemaNotFound(id?: string): RegistryError {
  return new RegistryError(
    RegistryCode.SCHEMA_NOT_FOUND,
    id === undefined ? 'Schema not found' : `Schema ${cut(id)} not found`,
  );
}

export function notPermitted(message: string): RegistryError {
  return new RegistryError(RegistryCode.NOT_PERMITTED, message);
}

export function unsupported(feature: string): RegistryError {
  return notPermitted(`Polymq's schema registry does not support ${feature}.`);
}
