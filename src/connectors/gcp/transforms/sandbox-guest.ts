/**
 * Runs in each QuickJS context before the user's code. It evaluates to `call(fn, input, dataCharsMax)`, which returns
 * `[kind, text, dataJson]`: `['result', JSON of the message, JSON of its data]`, `['error', reason]` or `['large']`.
 * The data travels apart from the rest, so that the host parses only one long string and one small document.
 */
export const GUEST_SOURCE = `(() => {
  'use strict';
  const { parse, stringify } = JSON;
  const { isArray } = Array;
  const define = (target, name, value) => Object.defineProperty(target, name, { value, writable: true, configurable: true });

  for (const name of ['SharedArrayBuffer', 'Atomics', 'FinalizationRegistry', 'WeakRef']) delete globalThis[name];
  const refusal = () => function () { throw new EvalError('Code generation from strings disallowed for this context'); };
  for (const sample of [function () {}, function* () {}, async function () {}, async function* () {}]) {
    const prototype = Object.getPrototypeOf(sample);
    const constructor = define(refusal(), 'name', prototype.constructor.name);
    constructor.prototype = prototype;
    define(prototype, 'constructor', constructor);
  }
  define(globalThis, 'Function', Function.prototype.constructor);
  define(globalThis, 'eval', refusal());
  // Subclasses of Error often call this V8 extension.
  define(Error, 'captureStackTrace', (target) => { define(target, 'stack', new Error().stack); });

  return (fn, input, dataCharsMax) => {
    try {
      const args = parse(input);
      let root;
      let data = '';
      const json = stringify(fn(args[0], args[1]), function (key, value) {
        if (root === undefined) return (root = value);
        if (this !== root || isArray(root) || key === 'attributes') return value;
        if (key !== 'data' || typeof value !== 'string') return undefined;
        data = value;
        return '';
      });
      return data.length > dataCharsMax ? ['large'] : ['result', json ?? 'undefined', stringify(data)];
    } catch (error) {
      try {
        return ['error', '' + error];
      } catch {
        return ['error', 'it threw no error'];
      }
    }
  };
})()`;
