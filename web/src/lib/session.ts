import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { SecurityStatus } from '../api/gen/responses.ts';

/** Who uses the console. Undefined while the broker has not said so. */
export const Session = createContext<SecurityStatus | undefined>(undefined);

/** False only if the broker has said that the user is no administrator. */
export function useMayAdminister(): boolean {
  return useContext(Session)?.isAdministrator !== false;
}
