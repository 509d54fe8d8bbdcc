import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { Point, Size } from './geometry.ts';

const MARGIN_PX = 28;
const [SCALE_MIN, SCALE_MAX, FIT_SCALE_MAX] = [0.03, 2.5, 1.1];
/** A map that fits only below the first scale opens at the second. */
const [LEGIBLE_SCALE_MIN, OPENING_SCALE] = [0.9, 1];
const KEY_STEP_PX = 80;
const WHEEL_ZOOM = 0.002;
export const ZOOM_STEP = 1.3;

/** Pans and zooms by changing one transform, so that the map is not rendered again. */
class Viewport {
  frame: HTMLElement | null = null;
  content: SVGGElement | null = null;
  /** Once the user has moved the map, it stays where it is. */
  isMoved = false;
  #view = { x: 0, y: 0, scale: 1 };

  /** Shows the whole map. If that would be illegible and there is a `start`, shows that point's surroundings. */
  fit({ width, height }: Size, start?: Point): void {
    const { clientWidth = 0, clientHeight = 0 } = this.frame ?? {};
    const fitting = Math.min((clientWidth - 2 * MARGIN_PX) / width, (clientHeight - 2 * MARGIN_PX) / height);
    const scale = Math.max(SCALE_MIN, Math.min(FIT_SCALE_MAX, fitting));
    if (start !== undefined && scale < LEGIBLE_SCALE_MIN) {
      const offset = (room: number, at: number): number => Math.min(MARGIN_PX, room / 2 - at * OPENING_SCALE);
      this.#show(offset(clientWidth, start.x), offset(clientHeight, start.y), OPENING_SCALE);
    } else this.#show((clientWidth - width * scale) / 2, (clientHeight - height * scale) / 2, scale);
    this.isMoved = start === undefined;
  }

  pan(dx: number, dy: number): void {
    this.#show(this.#view.x + dx, this.#view.y + dy, this.#view.scale);
  }

  /** `around` stays in place. It is the centre by default. */
  zoom(factor: number, around?: Point): void {
    const { x, y, scale } = this.#view;
    const centre = around ?? {
      x: (this.frame?.clientWidth ?? 0) / 2,
      y: (this.frame?.clientHeight ?? 0) / 2,
    };
    const ratio = Math.max(SCALE_MIN, Math.min(SCALE_MAX, scale * factor)) / scale;
    this.#show(centre.x - (centre.x - x) * ratio, centre.y - (centre.y - y) * ratio, scale * ratio);
  }

  #show(x: number, y: number, scale: number): void {
    this.#view = { x, y, scale };
    this.isMoved = true;
    this.content?.setAttribute('transform', `translate(${x} ${y}) scale(${scale})`);
  }
}

const KEYS: Readonly<Record<string, (viewport: Viewport) => void>> = {
  ArrowLeft: (viewport) => viewport.pan(KEY_STEP_PX, 0),
  ArrowRight: (viewport) => viewport.pan(-KEY_STEP_PX, 0),
  ArrowUp: (viewport) => viewport.pan(0, KEY_STEP_PX),
  ArrowDown: (viewport) => viewport.pan(0, -KEY_STEP_PX),
  '+': (viewport) => viewport.zoom(ZOOM_STEP),
  '-': (viewport) => viewport.zoom(1 / ZOOM_STEP),
};

/** A pointer that moves further than this drags the map, and does not click. */
const CLICK_DISTANCE_PX = 4;

/** The viewport of a map of this size, and the properties of its frame and its content. */
export function useViewport(size: Size | undefined, start: Point | undefined) {
  const viewport = useMemo(() => new Viewport(), []);
  const drag = useRef<Point | undefined>(undefined);
  useEffect(() => {
    if (size === undefined || viewport.frame === null) return;
    const observer = new ResizeObserver(() => !viewport.isMoved && viewport.fit(size, start));
    observer.observe(viewport.frame);
    return () => observer.disconnect();
  }, [size]);
  const frame = {
    ref: (element: HTMLElement | null) => void (viewport.frame = element),
    onPointerDown: ({ clientX, clientY, isPrimary }: PointerEvent) => {
      if (isPrimary) drag.current = { x: clientX, y: clientY };
    },
    onPointerMove: ({ clientX, clientY, buttons, pointerId, isPrimary }: PointerEvent) => {
      if (buttons !== 1) drag.current = undefined;
      if (!isPrimary || drag.current === undefined) return;
      const [dx, dy] = [clientX - drag.current.x, clientY - drag.current.y];
      if (!viewport.frame?.hasPointerCapture(pointerId) && Math.hypot(dx, dy) < CLICK_DISTANCE_PX) return;
      viewport.frame?.setPointerCapture(pointerId);
      drag.current = { x: clientX, y: clientY };
      viewport.pan(dx, dy);
    },
    onWheel: (event: WheelEvent) => {
      event.preventDefault();
      const { left = 0, top = 0 } = viewport.frame?.getBoundingClientRect() ?? {};
      viewport.zoom(Math.exp(-event.deltaY * WHEEL_ZOOM), {
        x: event.clientX - left,
        y: event.clientY - top,
      });
    },
    onKeyDown: (event: KeyboardEvent) => {
      const action = event.ctrlKey || event.metaKey || event.altKey ? undefined : KEYS[event.key];
      if (action) event.preventDefault();
      action?.(viewport);
    },
  };
  const content = { ref: (element: SVGGElement | null) => void (viewport.content = element) };
  return { viewport, frame, content };
}
