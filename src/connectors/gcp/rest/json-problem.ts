import { create, toBinary } from '@bufbuild/protobuf';
import { anyPack } from '@bufbuild/protobuf/wkt';
import { status } from '../../../transport/grpc/status-codes.ts';
import { StatusError } from '../errors.ts';
import { STATUS_DETAILS_TRAILER } from '../requests/status-details.ts';
import { BadRequestSchema } from '../wire/gen/google/rpc/error_details_pb.ts';
import { StatusSchema } from '../wire/gen/google/rpc/status_pb.ts';

/** One thing wrong with a request's JSON; `field` is '' for the request itself. */
export interface FieldViolation {
  readonly field: string;
  readonly description: string;
}

/** Violations that one answer lists, and the characters of each text in them. */
const VIOLATIONS_MAX = 100;
const TEXT_CHARS_MAX = 2000;

/** INVALID_ARGUMENT with google.rpc.BadRequest details, as Google's front end refuses JSON. */
export function badJson(violations: readonly FieldViolation[]): StatusError {
  const code = status.INVALID_ARGUMENT;
  const fieldViolations = violations.slice(0, VIOLATIONS_MAX).map(({ field, description }) => ({
    field: field.slice(0, TEXT_CHARS_MAX),
    description: description.slice(0, TEXT_CHARS_MAX),
  }));
  const message = fieldViolations.map(({ description }) => description).join('\n');
  const details = [anyPack(BadRequestSchema, create(BadRequestSchema, { fieldViolations }))];
  const bytes = toBinary(StatusSchema, create(StatusSchema, { code, message, details }));
  return new StatusError(code, message, [[STATUS_DETAILS_TRAILER, bytes]]);
}
