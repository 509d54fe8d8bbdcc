/*
 * QuickJS has no `Intl`. These two scripts forward `Intl` and the locale methods to the worker thread's own `Intl`.
 * Only JSON text crosses the boundary, so a function never holds an object of the host.
 */

/** The classes of `Intl` that transforms can use, each with its methods. */
const CLASSES = {
  Collator: ['compare'],
  DateTimeFormat: ['format', 'formatToParts', 'formatRange', 'formatRangeToParts'],
  DisplayNames: ['of'],
  ListFormat: ['format', 'formatToParts'],
  NumberFormat: ['format', 'formatToParts', 'formatRange', 'formatRangeToParts'],
  PluralRules: ['select', 'selectRange'],
  RelativeTimeFormat: ['format', 'formatToParts'],
  Segmenter: ['segment'],
};

/** Runs in the worker thread and defines `callIntl(json)`. It needs `limits` and `cached` in its scope. */
export const INTL_HOST_SOURCE = `
const INTL_CLASSES = new Map(Object.entries(${JSON.stringify(CLASSES)}));
const LOCALE_METHODS = ['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString', 'toLocaleUpperCase', 'toLocaleLowerCase'];
const LOCALE_FIELDS = ['baseName', 'calendar', 'caseFirst', 'collation', 'hourCycle', 'language', 'numberingSystem', 'numeric', 'region', 'script'];
const intlObjects = new Map();

function decodeArgument([type, value]) {
  if (type === 'date') return new Date(Number(value));
  if (type === 'number') return Number(value);
  if (type === 'bigint') return BigInt(value);
  return type === 'undefined' ? undefined : value;
}

function intlResult(className, method, setup, args) {
  if (className === 'value' && LOCALE_METHODS.includes(method)) return args[0][method](args[1], args[2]);
  if (className === 'Intl' && (method === 'getCanonicalLocales' || method === 'supportedValuesOf')) return Intl[method](args[0]);
  if (className === 'Locale') {
    const given = new Intl.Locale(args[0], args[1]);
    const locale = method === 'maximize' || method === 'minimize' ? given[method]() : given;
    return [String(locale), Object.fromEntries(LOCALE_FIELDS.map((name) => [name, locale[name]]))];
  }
  const methods = INTL_CLASSES.get(className);
  if (methods !== undefined && method === 'supportedLocalesOf') return Intl[className].supportedLocalesOf(args[0], args[1]);
  if (methods === undefined || (method !== 'resolvedOptions' && !methods.includes(method))) throw new TypeError('unknown Intl method');
  const object = cached(intlObjects, className + JSON.stringify(setup), () => new Intl[className](...setup.map(decodeArgument)));
  if (method !== 'segment') return object[method](args[0], args[1]);
  return Array.from(object.segment(args[0]), ({ segment, index, isWordLike }) => ({ segment, index, isWordLike }));
}

function callIntl(json) {
  try {
    const [className, method, setup, args] = JSON.parse(json);
    return JSON.stringify({ value: intlResult(className, method, setup, args.map(decodeArgument)) });
  } catch (error) {
    return JSON.stringify({ error: error.name, message: error.message });
  }
}
`;

/** Runs in QuickJS: a function that takes the host's `callIntl` and installs `Intl` and the locale methods. */
export const INTL_GUEST_SOURCE = `(callIntl) => {
  const { parse, stringify } = JSON;
  const define = (target, name, value) => Object.defineProperty(target, name, { value, writable: true, configurable: true });
  const encode = (value) => {
    if (value instanceof Date) return ['date', String(value.getTime())];
    if (typeof value === 'number' || typeof value === 'bigint') return [typeof value, Object.is(value, -0) ? '-0' : String(value)];
    return [typeof value, value instanceof Set ? [...value] : value];
  };
  const call = (className, method, setup, args) => {
    const { value, error, message } = parse(callIntl(stringify([className, method, setup, args.map(encode)])));
    if (error !== undefined) throw error === 'RangeError' ? new RangeError(message) : new TypeError(message);
    return value;
  };
  const segments = (list, input) => {
    for (const one of list) one.input = input;
    return {
      [Symbol.iterator]: () => list.values(),
      containing: (at = 0) => list.find(({ index, segment }) => index <= at && at < index + segment.length),
    };
  };

  const Intl = {};
  for (const [className, methods] of Object.entries(${JSON.stringify(CLASSES)})) {
    const Class = function (locales, options) {
      const object = Object.create(Class.prototype);
      const setup = parse(stringify([encode(locales), encode(options)]));
      call(className, 'resolvedOptions', setup, []);
      for (const method of [...methods, 'resolvedOptions']) {
        define(object, method, (first, second) => {
          const value = call(className, method, setup, [first, second]);
          return method === 'segment' ? segments(value, String(first)) : value;
        });
      }
      return object;
    };
    define(Class, 'supportedLocalesOf', (...args) => call(className, 'supportedLocalesOf', [], args));
    define(Intl, className, Class);
  }
  for (const method of ['getCanonicalLocales', 'supportedValuesOf']) define(Intl, method, (value) => call('Intl', method, [], [value]));
  define(Intl, 'Locale', class Locale {
    #tag;
    constructor(tag, options) {
      const [text, fields] = call('Locale', '', [], [tag, options]);
      this.#tag = text;
      Object.assign(this, fields);
    }
    maximize() { return new Locale(call('Locale', 'maximize', [], [this.#tag])[0]); }
    minimize() { return new Locale(call('Locale', 'minimize', [], [this.#tag])[0]); }
    toString() { return this.#tag; }
    toJSON() { return this.#tag; }
  });
  define(globalThis, 'Intl', Intl);

  for (const method of ['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString']) {
    define(Date.prototype, method, function (locales, options) { return call('value', method, [], [this, locales, options]); });
  }
  for (const { prototype } of [Number, BigInt]) {
    define(prototype, 'toLocaleString', function (locales, options) {
      return call('value', 'toLocaleString', [], [this.valueOf(), locales, options]);
    });
  }
  for (const [method, plain] of [['toLocaleUpperCase', 'toUpperCase'], ['toLocaleLowerCase', 'toLowerCase']]) {
    define(String.prototype, method, function (locales) {
      return locales === undefined ? String(this)[plain]() : call('value', method, [], [String(this), locales]);
    });
  }
  define(String.prototype, 'localeCompare', function (other, locales, options) {
    return call('Collator', 'compare', [encode(locales), encode(options)], [String(this), String(other)]);
  });
}`;
