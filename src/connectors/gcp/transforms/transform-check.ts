import { equals } from '@bufbuild/protobuf';
import { invalidArgument } from '../errors.ts';
import type { ResourceCheck } from '../extensions.ts';
import {
  MessageTransformSchema,
  type JavaScriptUDF,
  type MessageTransform,
} from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { requireCompression } from './compression.ts';
import { TRANSFORM_LIMITS } from './limits.ts';
import type { Sandbox } from './sandbox.ts';
import { transformsOff } from './transforms-off.ts';

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;
/** Reports `import(…)` and `import.meta` early. The interpreter has no modules, so any other spelling fails when it runs. */
const IMPORT = /\bimport\s*(?:\/\*[^*]{0,200}\*\/\s*)?[(.]/;

/** Checks the message transforms of a topic or subscription that is about to be stored. */
export function checkTransforms(
  sandbox: Sandbox,
): ResourceCheck<{ readonly messageTransforms: readonly MessageTransform[] }> {
  return async ({ messageTransforms }, before) => {
    if (!sandbox.enabled) {
      const stored = before?.messageTransforms ?? [];
      if (messageTransforms.every((transform) => isKept(transform, stored))) return;
      throw transformsOff('Cannot add or enable a message transform');
    }
    await requireTransforms(sandbox, messageTransforms);
  };
}

/** Whether the transform is a stored one, either unchanged or newly disabled. */
function isKept(transform: MessageTransform, stored: readonly MessageTransform[]): boolean {
  return stored.some(
    (old) =>
      (transform.disabled || !old.disabled) &&
      equals(MessageTransformSchema, old, { ...old, transform: transform.transform }),
  );
}

/** Throws `invalid-argument` unless all of them can be run. */
export async function requireTransforms(
  sandbox: Sandbox,
  transforms: readonly MessageTransform[],
): Promise<void> {
  const { transformsMax } = TRANSFORM_LIMITS;
  if (transforms.length > transformsMax) {
    throw invalidArgument(
      `There may be at most ${transformsMax} message transforms, not ${transforms.length}.`,
    );
  }
  const names = new Set<string>();
  for (const transform of transforms) {
    if (transform.transform.case === 'compression') {
      requireCompression(transform.transform.value);
      continue;
    }
    const udf = udfOf(transform);
    if (names.has(udf.functionName)) {
      throw invalidArgument(`Two message transforms have the function name '${udf.functionName}'.`);
    }
    names.add(udf.functionName);
    await requireFunction(sandbox, udf);
  }
}

/** The function of a transform; throws `invalid-argument` when it is of another kind, or none. */
export function udfOf({ transform }: MessageTransform): JavaScriptUDF {
  if (transform.case === 'javascriptUdf') return transform.value;
  if (transform.case === undefined)
    throw invalidArgument('A message transform needs a javascript_udf or a compression.');
  throw invalidArgument(`Message transforms of kind '${transform.case}' are not supported by this server.`);
}

async function requireFunction(sandbox: Sandbox, { functionName, code }: JavaScriptUDF): Promise<void> {
  const fail = (reason: string): Error =>
    invalidArgument(`Invalid JavaScript UDF given (function_name=${functionName}): ${reason}.`);
  if (!IDENTIFIER.test(functionName)) throw fail('the function name is not a valid JavaScript identifier');
  const bytes = Buffer.byteLength(code);
  if (bytes > TRANSFORM_LIMITS.codeBytesMax) {
    throw fail(`the code has ${bytes} bytes, more than ${TRANSFORM_LIMITS.codeBytesMax}`);
  }
  if (IMPORT.test(code)) throw fail('import is not available');
  const result = await sandbox.run({ fn: { name: functionName, code }, input: undefined });
  if (result.kind === 'failed') throw fail(result.reason);
}
