import stringWidth from 'string-width';

const characters = new Intl.Segmenter();

/** The number of columns that text takes in a terminal. */
export { stringWidth as textWidth };

export function padToWidth(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - stringWidth(text)));
}

/** Cuts text that takes more columns than there are. */
export function cutToWidth(text: string, columns: number): string {
  // No UTF-16 unit takes more than two columns.
  if (2 * text.length <= columns || stringWidth(text) <= columns) return text;
  let width = 0;
  for (const { segment, index } of characters.segment(text)) {
    width += stringWidth(segment);
    if (width >= columns) return `${text.slice(0, index)}…`;
  }
  return text;
}
