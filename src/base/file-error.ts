interface SystemFailure {
  readonly message: string;
  readonly code?: string;
  readonly syscall?: string;
  readonly path?: string;
}

/** The reason for a file system error, without the system call and the path that Node adds to its message. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { message, code, syscall } = error as SystemFailure;
  if (code === undefined) return message;
  const end = syscall === undefined ? -1 : message.indexOf(`, ${syscall}`);
  const hasNodeFormat = end >= 0 && message.startsWith(`${code}: `);
  return hasNodeFormat ? `${message.slice(code.length + 2, end)} (${code})` : `${message} (${code})`;
}

/** The path in a file system error, or undefined for other errors. */
export function pathOf(error: unknown): string | undefined {
  return error instanceof Error && 'syscall' in error ? (error as SystemFailure).path : undefined;
}
