/* For `node --import`: plants bugs in the product's code as it is loaded. A request for `/planted/WAY` sets one off. Lines keep their numbers. */
import { registerHooks } from 'node:module';

/** Each way in which the code for a connection can fail. */
const FAIL = `(way, socket) => {
  const fail = () => { throw new TypeError('planted ' + way); };
  const recurse = () => 1 + recurse();
  if (way === 'event') fail();
  if (way === 'timer') globalThis.setTimeout(fail, 1);
  if (way === 'tick') process.nextTick(fail);
  if (way === 'rejection') void Promise.resolve().then(fail);
  if (way === 'write') globalThis.writeOutput(socket, '.', fail);
  if (way === 'close') globalThis.eventsOf(socket).prependListener('close', fail) && socket.destroy();
  if (way === 'recursion') recurse();
}`;

const PLANTS: readonly (readonly [after: RegExp, code: string])[] = [
  // The protocol never sees the request, so only the failure can close the connection.
  [
    /#route\(socket(: Socket)?\)(: void)? ?\{/,
    `const { emit } = socket;
    globalThis.eventsOf(socket).on('planted', (way) => (${FAIL})(way, socket));
    socket.emit = (...args) => {
      const way = args[0] === 'data' && /^GET \\/planted\\/(\\w+)/.exec(args[1])?.[1];
      return emit.apply(socket, way ? ['planted', way] : args);
    };`,
  ],
  // Node's HTTP server reads its sockets without their events.
  [
    /guard\(headRequestOf\(request, ?response\)\);/,
    `if (request.url.startsWith('/planted/')) return (${FAIL})(request.url.slice(9), request.socket);`,
  ],
  // A WebSocket's messages, and the frames of HTTP/2.
  [
    /#onMessage\(data(: RawData)?, ?isBinary(: boolean)?\)(: void)? ?\{/,
    `if (String(data) === 'planted') (${FAIL})('event');`,
  ],
  [
    /\(socket\)\.on\(.data., ?\(?chunk(: Buffer)?\)? ?=> ?connection\.read\(chunk\)\);/,
    `if (rest.includes('planted')) (${FAIL})('timer');`,
  ],
  // The core, called for a connection.
  [
    /send\(messages[^)]*\)[^{]*\{(?=\s*if ?\(!this\.#core\.leadership\.held\))/,
    `if (messages[0]?.channel.startsWith('planted-')) (${FAIL})(messages[0].channel.slice(8));`,
  ],
];

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (!/\/(dist|src)\//.test(url) || url.includes('/node_modules/') || !loaded.source) return loaded;
    const source = PLANTS.reduce(
      (text, [after, code]) =>
        text.replace(new RegExp(after, 'g'), (found) => found + code.replaceAll('\n', ' ')),
      Buffer.from(loaded.source as string).toString(),
    );
    // The planted code listens and writes as the product's does.
    const shared = ['eventsOf', 'writeOutput'].filter((name) => source.includes(`function ${name}(`));
    return { ...loaded, source: source + shared.map((name) => `\nglobalThis.${name} = ${name};`).join('') };
  },
});
