import { strictPoints } from '../../core/strict/points.ts';

export const IMPORT_POINTS = strictPoints('Imports', {
  'import-skipped': {
    isWarning: true,
    rule: 'An import fails if it skips a messaging resource or one of its settings.',
    otherwise: 'It lists what it has skipped, and imports the rest.',
    source: '[Import](import.md)',
  },
});
