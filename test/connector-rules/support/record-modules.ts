import { appendFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

// For `node --import`: appends the URL of every module that is loaded from now on to the file in MODULES_FILE.
registerHooks({
  load(url, context, next) {
    appendFileSync(process.env['MODULES_FILE']!, `${url}\n`);
    return next(url, context);
  },
});
