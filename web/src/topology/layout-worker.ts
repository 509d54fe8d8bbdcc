// Runs the layout off the main thread. The layout library is loaded only with this worker.
import type { Shape } from './geometry.ts';
import { layOut } from './layout.ts';

addEventListener('message', ({ data }: MessageEvent<Shape>) => postMessage(layOut(data)));
