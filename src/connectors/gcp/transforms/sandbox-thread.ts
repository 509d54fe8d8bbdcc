import { TRANSFORM_LIMITS } from './limits.ts';
import { GUEST_SOURCE } from './sandbox-guest.ts';
import { INTL_GUEST_SOURCE, INTL_HOST_SOURCE } from './sandbox-intl.ts';

/** One function to run. Its name and code identify its cached context. */
export interface SandboxFunction {
  readonly name: string;
  readonly code: string;
}

/** What a function returned, or why it failed. `json` is the returned value (`null` filters) with `data` left empty. */
export type SandboxResult =
  | { readonly kind: 'result'; readonly json: string; readonly data: string }
  | { readonly kind: 'failed'; readonly reason: string };

/** Input and results are JSON text: no object of the host ever enters the interpreter. */
export interface SandboxRequest {
  readonly fn: SandboxFunction;
  /** JSON of `[message, metadata]`. Undefined only checks that the code defines the function. */
  readonly input: string | undefined;
}

/** A message from the thread. */
export type ThreadMessage =
  /** The interpreter is loaded, or a function's top-level code has finished: the time limit starts now. */
  | { readonly kind: 'ready' | 'compiled' }
  | {
      readonly kind: 'answer';
      readonly result: SandboxResult;
      /** Set when the interpreter is no longer usable and the thread must be replaced. */
      readonly broken?: 'memory' | 'crash';
    };

/**
 * The program of the worker thread. It is plain JavaScript in a string, so that it starts the same way from the TypeScript
 * sources and from the build. Each function gets its own QuickJS runtime; all of them share one WebAssembly memory.
 */
export const SANDBOX_SOURCE = `'use strict';
const { parentPort, workerData } = require('node:worker_threads');
const { newQuickJSWASMModuleFromVariant, newVariant } = require(workerData.paths.core);
const variant = require(workerData.paths.variant).default;
const { dataBytesMax } = workerData;
const limits = ${JSON.stringify(TRANSFORM_LIMITS)};
const PAGE_BYTES = 65536;
// The size that the WebAssembly module declares as its minimum.
const INITIAL_PAGES = 256;
const REASON_CHARS_MAX = 1000;

const memory = new WebAssembly.Memory({ initial: INITIAL_PAGES, maximum: limits.memoryBytesMax / PAGE_BYTES });
// The allocator retries with smaller steps, so memory is exhausted only if its last attempt failed.
let outOfMemory = false;
memory.grow = (pages) => {
  outOfMemory = true;
  const before = WebAssembly.Memory.prototype.grow.call(memory, pages);
  outOfMemory = false;
  return before;
};

let quickJs;
let deadline = 0;
let timedOut = false;
const functions = new Map();

// A problem of the user's code, after which the interpreter is still usable.
class Failure extends Error {}

function cached(cache, key, create, dispose) {
  const value = cache.get(key) ?? create();
  cache.delete(key);
  cache.set(key, value);
  if (cache.size > limits.functionsMax) {
    const [[oldestKey, oldest]] = cache;
    cache.delete(oldestKey);
    dispose?.(oldest);
  }
  return value;
}
${INTL_HOST_SOURCE}
// Copies a string out of the interpreter. Undefined if the value is not a string, or is too long.
function readString(context, handle, charsMax) {
  if (context.typeof(handle) !== 'string') return undefined;
  const length = context.getProp(handle, 'length').consume((value) => context.getNumber(value));
  return length > charsMax ? undefined : context.getString(handle);
}

function unwrap(context, { value, error }) {
  if (error === undefined) return value;
  const reason = error.consume((thrown) =>
    readString(context, thrown, REASON_CHARS_MAX) ??
    context.getProp(thrown, 'message').consume((message) => readString(context, message, REASON_CHARS_MAX)));
  throw new Failure(reason ?? 'it threw no error');
}

function runPromiseJobs(runtime) {
  while (runtime.hasPendingJob() && !timedOut && !outOfMemory) {
    runtime.executePendingJobs(100).error?.dispose();
    timedOut ||= performance.now() > deadline;
  }
}

function close({ runtime, context, handles }) {
  for (const handle of handles) handle.dispose();
  context.dispose();
  runtime.dispose();
}

function open({ name, code }) {
  const runtime = quickJs.newRuntime();
  runtime.setMaxStackSize(limits.stackBytesMax);
  const context = runtime.newContext();
  const opened = { runtime, context, handles: [] };
  const keep = (handle) => (opened.handles.push(handle), handle);
  const evaluate = (text) => keep(unwrap(context, context.evalCode(text, 'transform.js', { type: 'global' })));
  const intl = keep(context.newFunction('callIntl', (request) => {
    timedOut ||= performance.now() > deadline;
    const json = timedOut ? undefined : readString(context, request, limits.intlCallCharsMax);
    if (json === undefined) throw new RangeError('an Intl call may have at most ' + limits.intlCallCharsMax + ' characters of arguments');
    return context.newString(callIntl(json));
  }));
  try {
    deadline = Infinity;
    keep(unwrap(context, context.callFunction(evaluate(${JSON.stringify(INTL_GUEST_SOURCE)}), context.undefined, intl)));
    opened.call = evaluate(${JSON.stringify(GUEST_SOURCE)});
    deadline = performance.now() + limits.timeMs;
    runtime.setInterruptHandler(() => (timedOut ||= performance.now() > deadline) || outOfMemory);
    evaluate(code);
    runPromiseJobs(runtime);
    if (context.getString(evaluate('typeof ' + name)) !== 'function') throw new Failure('the code has no function ' + JSON.stringify(name));
    opened.fn = evaluate(name);
  } catch (error) {
    if (error instanceof Failure && !outOfMemory) close(opened);
    throw error;
  }
  parentPort.postMessage({ kind: 'compiled' });
  return opened;
}

function call({ runtime, context, call, fn }, input) {
  const text = context.newString(input);
  if (outOfMemory) throw new Failure();
  const max = context.newNumber(dataBytesMax);
  const returned = context.callFunction(call, context.undefined, fn, text, max);
  text.dispose();
  max.dispose();
  const result = unwrap(context, returned).consume((list) => {
    const part = (index, charsMax) => context.getProp(list, index).consume((item) => readString(context, item, charsMax));
    const kind = part(0, Infinity);
    if (kind === 'error') {
      return { kind: 'failed', reason: part(1, limits.attributesJsonCharsMax)?.slice(0, REASON_CHARS_MAX) ?? 'it threw an error' };
    }
    const data = kind === 'result' ? JSON.parse(part(2, Infinity)) : undefined;
    if (data === undefined || Buffer.byteLength(data) > dataBytesMax) {
      return { kind: 'failed', reason: 'it returned more than ' + dataBytesMax + ' bytes of data (CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES)' };
    }
    const json = part(1, limits.attributesJsonCharsMax);
    return json === undefined ? { kind: 'failed', reason: 'the attributes that it returned are too long' } : { kind, json, data };
  });
  runPromiseJobs(runtime);
  return result;
}

function answer({ fn, input, timeMs }) {
  const key = fn.name + '\\n' + fn.code;
  const failed = (reason, broken) => ({ result: { kind: 'failed', reason }, broken });
  let allowedMs = limits.timeMs;
  let outcome;
  timedOut = false;
  try {
    const opened = cached(functions, key, () => open(fn), close);
    allowedMs = timeMs;
    deadline = performance.now() + timeMs;
    outcome = { result: input === undefined ? { kind: 'result', json: 'null', data: '' } : call(opened, input) };
  } catch (error) {
    outcome = error instanceof Failure ? failed(error.message) : failed('the interpreter failed: ' + error.message, 'crash');
  }
  if (outOfMemory) return failed('it used too much memory (the limit is ' + limits.memoryBytesMax / 1048576 + ' MiB)', 'memory');
  // Code that was interrupted may have left its global state half-changed, and promise jobs pending.
  if (timedOut) return failed('it ran longer than ' + allowedMs + ' ms', 'crash');
  return outcome;
}

newQuickJSWASMModuleFromVariant(newVariant(variant, { wasmMemory: memory })).then((loaded) => {
  quickJs = loaded;
  parentPort.on('message', (request) => parentPort.postMessage({ kind: 'answer', ...answer(request) }));
  parentPort.postMessage({ kind: 'ready' });
});
`;
