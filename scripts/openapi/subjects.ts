import { subjectsQuery, versionQuery } from '../../src/ops/api/resources/subjects.ts';
import { query, type Topic } from './schema.ts';

export const SUBJECTS: Topic = {
  name: 'Schemas',
  description: 'The subjects of the built-in schema registry, or of the external one if that is configured.',
  operations: {
    'GET /api/v1/subjects': {
      id: 'listSubjects',
      summary: 'List subjects',
      query: query(subjectsQuery, { search: 'Text in the name, in any case.' }),
      responses: { 200: ['One page.', 'SubjectPage'] },
    },
    'GET /api/v1/subjects/{subject}': {
      id: 'getSubject',
      summary: 'Get a version of a subject',
      query: query(versionQuery, { version: 'Default: the latest.' }),
      responses: { 200: ['The version.', 'SubjectVersion'] },
      errors: [404],
    },
  },
};
