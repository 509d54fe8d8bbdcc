// vitest.config.ts loads this before each test file.
import { afterAll, afterEach } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { checkInternalErrors, forgetAllowedErrors, watchError } from './internal-errors.ts';

// A broker in this process logs here by default, and so does a test's own log that spreads this one.
silentLog.error = watchError;
forgetAllowedErrors();
afterEach(checkInternalErrors);
afterAll(checkInternalErrors);
