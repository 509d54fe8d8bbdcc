interface SystemFailure {
  readonly message: string;
  readonly code?: string;
  readonly syscall?: string;
  readonly path?: string;
}

/** Why the system refused something with a file, for whoever named the file: without the call, and without the path once more. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { message, code, syscall } = error as SystemFailure;
  if (code === undefined) return message;
  const end = syscall === undefined ? -1 : message.indexOf(`, ${syscall}`);
  const isSystems = end >= 0 && message.startsWith(`${code}: `);
  return isSystems ? `${message.slice(code.length + 2, end)} (${code})` : `${message} (${code})`;
}

/** The file that the system refused something with; undefined where that is not what happened. */
export function pathOf(error: unknown): string | undefined {
  return error instanceof Error && 'syscall' in error ? (error as SystemFailure).path : undefined;
}
