import type { ForeignReader } from '../kit/foreign-settings.ts';

/** The other variables of Microsoft's emulator are about its licence and its SQL Server. */
export const readEmulatorVariables: ForeignReader = (environment) => {
  const variable = 'EMULATOR_HTTP_PORT';
  const value = environment[variable]?.trim() ?? '';
  return {
    values: value === '' ? [] : [{ key: 'connectors.serviceBus.port', variable, value }],
    warnings: [],
  };
};
