import { parseLike, type LikeDialect, type LikePattern } from '../../../../base/like.ts';

const AZURE: LikeDialect = {
  usesCodePoints: false,
  wildcardsMatchLineFeed: false,
  keepsTrailingEscape: false,
};

/** As in Azure, only the first character of `escape` counts. */
export function compileLike(pattern: string, escape: string): LikePattern {
  return parseLike(pattern, escape[0], AZURE);
}
