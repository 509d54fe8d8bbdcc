// The notes that sum up a whole import.

const TYPES_SHOWN_MAX = 12;
const ASKED = /Give it with --parameter '?(\S+?)=VALUE/g;

/** One line for the resources that have nothing to do with messaging, given the type of each. */
export function otherResourcesNote(types: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const type of types) counts.set(type, (counts.get(type) ?? 0) + 1);
  const all = [...counts]
    .sort(([, a], [, b]) => b - a)
    .map(([type, count]) => (count > 1 ? `${type} (${count})` : type));
  const more = all.length > TYPES_SHOWN_MAX ? ` and ${all.length - TYPES_SHOWN_MAX} more` : '';
  return `${types.length} skipped as not a messaging resource: ${all.slice(0, TYPES_SHOWN_MAX).join(', ')}${more}`;
}

/** The flag that gives a parameter, quoted for a shell. */
export function parameterFlag(name: string): string {
  return /^[\w.:/-]+$/.test(name) ? `--parameter ${name}=VALUE` : `--parameter '${name}=VALUE'`;
}

/** One line that asks for every missing parameter. Undefined unless `notes` ask for one, and there are several. */
export function missingParametersNote(
  notes: readonly string[],
  others: readonly string[],
): string | undefined {
  const asked = notes.flatMap((note) => Array.from(note.matchAll(ASKED), ([, name = '']) => name));
  const names = [...new Set([...asked, ...others])];
  if (asked.length === 0 || names.length < 2) return undefined;
  return `${names.length} parameters have no value. Give them with ${names.map(parameterFlag).join(' ')}`;
}

/** Whether a note says that a messaging resource or a setting was left out. Every importer writes `PLACE: skipped: REASON`. */
export function hasSkipped(notes: readonly string[]): boolean {
  return notes.some((note) => note.includes(': skipped: '));
}

const UNDEFINED =
  /: (?:the (\w+) )?'([^']+)' is not defined (?:in this file|here), so it (?:becomes a (\w+))?/;

/** The resources that a file only refers to, each as `queue orders`. Every importer writes `PLACE: the TYPE 'NAME' is not defined here, so it …`. */
export function onlyReferredTo(notes: readonly string[]): readonly string[] {
  return notes.flatMap((note) => {
    const [, type, name, chosenType] = UNDEFINED.exec(note) ?? [];
    return name === undefined ? [] : `${type ?? chosenType ?? ''} ${name}`;
  });
}
