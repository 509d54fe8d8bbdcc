import { CONNECTORS } from '../../../src/app/connector-list.ts';
import { linesDescriptor } from '../../support/lines-connector/descriptor.ts';

// The settings are built from the list when they are imported, so this file comes first: in a test file, or with `node --import`.
(CONNECTORS as unknown as unknown[]).push(linesDescriptor);
