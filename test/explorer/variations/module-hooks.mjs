/* Node's module hooks for `preload.mjs`. They work on the sources and on the bundle of any build, neither of which exports its classes. */

/** The numbers of items before which a loop does not ask whether it must pause. */
const THRESHOLDS =
  /^(const (?:UNSLICED_(?:DELIVERIES|READS|BYTES)|(?:MESSAGES|ITEMS|TOPICS)_PER_STEP|TRIMMED_AT_ONCE_MAX)(?:\$\d+)? = )[^;]+;/gm;
const LOWERED_THRESHOLD = 2;

let declarations;
let lowersThresholds;

export function initialize(options) {
  const name = `((${options.classes.join('|')})(?:\\$\\d+)?)`;
  declarations = new RegExp(`^(?:export )?(?:class|var(?= \\S+ = class\\b)) ${name} `, 'gm');
  lowersThresholds = options.lowersThresholds;
}

/** Appends a call that passes each wanted class to the preloaded module. */
export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context);
  if (loaded.format !== 'module' || !loaded.source || url.includes('/node_modules/')) return loaded;
  const text = Buffer.from(loaded.source).toString();
  const calls = [...text.matchAll(declarations)].map(
    ([, variable, name]) => `\nglobalThis[Symbol.for('polymq.vary')]('${name}', ${variable}.prototype);`,
  );
  const source = lowersThresholds ? text.replace(THRESHOLDS, `$1${LOWERED_THRESHOLD};`) : text;
  return { ...loaded, source: source + calls.join('') };
}
