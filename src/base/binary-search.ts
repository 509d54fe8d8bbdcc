/** The index of the first item that passes `test`, which all later items must pass too. `items.length` if there is none. */
export function firstIndexWhere<T>(items: ArrayLike<T>, test: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(items[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Like `indexOf`, for ascending numbers. */
export function indexInSorted(sorted: Float64Array, value: number): number {
  const at = firstIndexWhere(sorted, (item) => item >= value);
  return sorted[at] === value ? at : -1;
}
