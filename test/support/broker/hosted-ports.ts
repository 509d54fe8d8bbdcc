import { configFrom } from '../../../src/app/read-config.ts';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';

/** Variables that put every listener whose default port gives way on a free port. Without them, `--all` and `dev` would bind its default port. */
export const FREE_HOSTED_PORTS: Readonly<Record<string, string>> = Object.fromEntries(
  DESCRIPTORS.flatMap((one) =>
    one
      .listeners(configFrom({}))
      .filter(({ yieldsPort }) => one.code.unrecordedKinds === undefined || yieldsPort === true),
  ).map(({ variable }) => [variable, '0']),
);
