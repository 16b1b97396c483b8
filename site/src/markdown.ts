import GithubSlugger from 'github-slugger';
import MarkdownIt, { type Token } from 'markdown-it';

const parser = new MarkdownIt({ html: true });

export function parse(markdown: string): Token[] {
  const tokens = parser.parse(markdown, {});
  addAnchors(tokens);
  return tokens;
}

/** The words of an inline token, without markup. */
export function textOf({ children }: Token): string {
  const words = (children ?? []).filter(({ type }) => type !== 'html_inline' && type !== 'image');
  return words.map(({ type, content }) => (type === 'softbreak' ? ' ' : content)).join('');
}

/** The targets of the links and images in some tokens. */
export function linksIn(tokens: readonly Token[]): string[] {
  return tokens
    .flatMap(({ children }) => children ?? [])
    .flatMap((token) => token.attrGet('href') ?? token.attrGet('src') ?? [])
    .map(String);
}

/** Gives each cell of a table the heading of its column, which a narrow screen shows above the cell. */
export function addColumnLabels(tokens: readonly Token[]): void {
  let labels: string[] = [];
  let column = 0;
  for (const [at, token] of tokens.entries()) {
    if (token.type === 'table_open') labels = [];
    else if (token.type === 'tr_open') column = 0;
    else if (token.type === 'th_open') labels.push(textOf(tokens[at + 1]!));
    else if (token.type === 'td_open') token.attrSet('data-label', labels[column++] ?? '');
  }
}

/**
 * Gives headings the ids that they have on GitHub. A table row that begins with code, such as an option or an error
 * code, gets an id too, so that the search can lead to it.
 */
export function addAnchors(tokens: readonly Token[]): void {
  const slugger = new GithubSlugger();
  for (const [at, token] of tokens.entries()) {
    if (token.type === 'heading_open') token.attrSet('id', slugger.slug(textOf(tokens[at + 1]!)));
    if (token.type === 'tr_open' && tokens[at + 1]!.type === 'td_open') {
      const cell = tokens[at + 2]!;
      if (cell.content.startsWith('`')) token.attrSet('id', slugger.slug(`row ${textOf(cell)}`));
    }
  }
}
