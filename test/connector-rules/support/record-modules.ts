import { register } from 'node:module';

// For `node --import`: appends the URL of every module that is loaded from now on to the file in MODULES_FILE.
const hooks = `
  import { appendFileSync } from 'node:fs';
  export function load(url, context, next) {
    appendFileSync(process.env.MODULES_FILE, url + '\\n');
    return next(url, context);
  }`;
register(`data:text/javascript,${encodeURIComponent(hooks)}`);
