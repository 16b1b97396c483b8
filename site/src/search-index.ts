import { contents } from './contents.js';
import { pageOf } from './links.js';
import { parse, textOf } from './markdown.js';
import { filesIn, pagesFolder, read } from './paths.js';

/** What the search finds: the text below a heading, or a table row that has an id. Code blocks are left out. */
export interface Section {
  readonly anchor: string;
  readonly titles: string[];
  text: string;
}

/** The sections to index, by page. */
export function searchedSections(): Map<string, Section[]> {
  const summaries = new Map(contents().flatMap(({ pages }) => pages.map((one) => [pageOf(one.path), one.summary])));
  const pages = filesIn(pagesFolder, '.md');
  const manual = pages
    .filter((page) => !page.startsWith('reference/') && page !== 'docs/index.md')
    .flatMap((page) => {
      const [, document, markdown] = /^---\ndocument: "(.*)"\n---\n([^]*)/.exec(read(pagesFolder, page))!;
      if (!document!.endsWith('.md')) return [];
      const sections = sectionsOf(markdown!);
      if (sections[0]) sections[0].text += ` ${summaries.get(page) ?? ''}`;
      return [[page, sections] as const];
    });
  return new Map([...manual, ...referenceSections(pages.filter((page) => page.startsWith('reference/')))]);
}

/** A member that many types inherit is indexed once: on `Store`, or else on the page with the shortest path. */
function referenceSections(pages: readonly string[]): [string, Section[]][] {
  const rank = (page: string) => (page.endsWith('/Store.md') ? 0 : page.length);
  const seen = new Set<string>();
  const isFirst = ({ titles, text }: Section) => {
    const key = `${titles.at(-1)} ${text}`;
    return text !== '' && !seen.has(key) && Boolean(seen.add(key));
  };
  return pages
    .filter((page) => !page.endsWith('/index.md'))
    .toSorted((a, b) => rank(a) - rank(b))
    .map((page) => {
      const entry = page.split('/').slice(1, -2).join('/');
      const markdown = read(pagesFolder, page).replaceAll(/^(?:Types: |## ).*/gm, '');
      const sections = sectionsOf(markdown).filter(isFirst);
      return [page, sections.map((section) => ({ ...section, titles: [entry, ...section.titles] }))];
    });
}

function sectionsOf(markdown: string): Section[] {
  const sections: Section[] = [];
  const tokens = parse(markdown);
  let heading: Section | undefined;
  let current: Section | undefined;
  let path: { tag: string; title: string }[] = [];
  for (const [at, token] of tokens.entries()) {
    const anchor = token.attrGet('id')?.toString();
    if (token.type === 'heading_open') {
      path = [
        ...path.filter(({ tag }) => tag < token.tag),
        { tag: token.tag, title: titleOf(textOf(tokens[at + 1]!)) },
      ];
      heading = { anchor: anchor!, titles: path.map(({ title }) => title), text: '' };
      current = heading;
      sections.push(current);
    } else if (anchor !== undefined) {
      current = { anchor, titles: [...(heading?.titles ?? []), titleOf(textOf(tokens[at + 2]!))], text: '' };
      sections.push(current);
    } else if (token.type === 'tr_close') current = heading;
    else if (token.type === 'inline' && current && tokens[at - 1]!.type !== 'heading_open') {
      current.text += ` ${textOf(token)}`;
    }
  }
  return sections;
}

/** VitePress shows titles as HTML. */
const titleOf = (text: string): string => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
