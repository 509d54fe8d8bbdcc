export function joinName(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`;
}

/** Resolves a name as Protobuf does, from the innermost scope outwards. A name with a leading dot is a full name. */
export function lookUp<T>(
  name: string,
  scope: string,
  find: (fullName: string) => T | undefined,
): T | undefined {
  if (name.startsWith('.')) return find(name.slice(1));
  for (let outer = scope; ; outer = outer.slice(0, Math.max(0, outer.lastIndexOf('.')))) {
    const found = find(joinName(outer, name));
    if (found !== undefined || outer === '') return found;
  }
}

/** As protoc names it: `some_field` has entries of type `SomeFieldEntry`. */
export function mapEntryName(fieldName: string): string {
  const words = fieldName.split('_').map((word) => word.charAt(0).toUpperCase() + word.slice(1));
  return `${words.join('')}Entry`;
}

/** The name that protoc gives a field in JSON. */
export function defaultJsonName(fieldName: string): string {
  return fieldName.replace(/_+(.?)/g, (_all, next: string) => next.toUpperCase());
}
