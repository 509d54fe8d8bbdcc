// Node never repeats an import that has failed, so code that is first needed while no file descriptor is free would be lost until a restart.
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/** Node reads the imports of a module in parallel. */
const DESCRIPTORS_NEEDED = 16;
const CODE_FILE = /\.[cm]?js$/;

/** It belongs to the thread, as Node's cache of modules does. */
let isCodeLost = false;

export function isOutOfDescriptors(error: unknown): error is NodeJS.ErrnoException {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Runs `load`, which imports code. If too few file descriptors are free, it rejects before that, so a later call can succeed. */
export async function loadCode<T>(load: () => Promise<T>): Promise<T> {
  requireFreeDescriptors();
  try {
    return await load();
  } catch (error) {
    // New connections have taken the descriptors during the import.
    if (isOutOfDescriptors(error) && CODE_FILE.test(error.path ?? '')) isCodeLost = true;
    throw error;
  }
}

/** Whether an import has failed for lack of a file descriptor. Only a restart loads that code. */
export function hasLostCode(): boolean {
  return isCodeLost;
}

function requireFreeDescriptors(): void {
  const opened: number[] = [];
  try {
    while (opened.length < DESCRIPTORS_NEEDED) opened.push(openSync(devNull, 'r'));
  } catch (error) {
    // Node's permission model may forbid the device.
    if (isOutOfDescriptors(error)) throw error;
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}
