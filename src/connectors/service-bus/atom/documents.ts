/** The Atom entries and feeds around descriptions. */
import { childOf, childrenOf, element, elements, nameOf, readXml, timeText, type XmlElement } from './xml.ts';
import { badArgument } from '../errors.ts';

const ATOM = { xmlns: 'http://www.w3.org/2005/Atom' };
const TEXT = { type: 'text' };
const PAGE_SIZE = 100;
const PAGE_SIZE_MAX = 1_000;

export interface Entry {
  /** The JavaScript SDK takes names from this path, and the other SDKs from the title. */
  readonly path: string;
  readonly title: string;
  readonly createdAt: number;
  readonly updatedAt: number;
  readonly description: string;
}

/** Where a request was sent, and when. */
export interface Place {
  readonly scheme: 'http' | 'https';
  readonly host: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly now: number;
}

export function readDescription(body: Buffer): XmlElement {
  const root = readXml(body);
  const [description] = root && nameOf(root) === 'entry' ? childrenOf(childOf(root, 'content')) : [];
  if (description !== undefined) return description;
  throw badArgument("The request's body must be an Atom entry whose content is a description.");
}

function urlOf({ scheme, host, query }: Place, path: string, paging = ''): string {
  const version = encodeURIComponent(query.get('api-version') ?? '2021-05');
  return `${scheme}://${host}/${encodeURI(Buffer.from(path).toString())}?${paging}api-version=${version}`;
}

const link = (rel: string, href: string): string => element('link', '', { rel, href });

export function writeEntry(place: Place, { path, title, createdAt, updatedAt, description }: Entry): string {
  const url = urlOf(place, path);
  return element(
    'entry',
    [
      element('id', url),
      element('title', title, TEXT),
      ...elements({
        published: timeText(createdAt),
        updated: timeText(updatedAt),
        author: [element('name', 'Polymq')],
      }),
      link('self', url),
      element('content', [description], { type: 'application/xml' }),
    ],
    ATOM,
  );
}

export function writeFeed(place: Place, title: string, children: readonly string[]): string {
  const head = [
    element('title', title, TEXT),
    ...elements({ id: urlOf(place, place.path), updated: timeText(place.now) }),
  ];
  return element('feed', [...head, ...children], ATOM);
}

function countIn(query: URLSearchParams, name: string, least: number): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d{1,10}$/.test(text) && Number(text) >= least) return Number(text);
  throw badArgument(`The query parameter ${name} must be a whole number of at least ${least}.`);
}

/** The page of `all` that `$skip` and `$top` select. `entriesOf` describes only that page. */
export async function writePage<T>(
  place: Place,
  title: string,
  all: readonly T[],
  entriesOf: (page: readonly T[]) => readonly Entry[] | Promise<readonly Entry[]>,
): Promise<string> {
  const skip = countIn(place.query, '$skip', 0) ?? 0;
  const top = Math.min(countIn(place.query, '$top', 1) ?? PAGE_SIZE, PAGE_SIZE_MAX);
  const pageLink = (rel: string, from: number): string =>
    link(rel, urlOf(place, place.path, `%24skip=${from}&%24top=${top}&`));
  const entries = await entriesOf(all.slice(skip, skip + top));
  // The Python SDK takes the second link for the next page.
  return writeFeed(place, title, [
    pageLink('self', skip),
    skip + top < all.length ? pageLink('next', skip + top) : '',
    ...entries.map((entry) => writeEntry(place, entry)),
  ]);
}
