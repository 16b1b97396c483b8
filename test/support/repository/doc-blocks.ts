import { docText, parse, type Parsed, type Source } from './source.js';

/** A fenced block of TypeScript in a document or in a TSDoc comment. */
export interface DocBlock {
  /** The file and the first line of the code, such as `README.md:12`. */
  readonly name: string;
  readonly line: number;
  readonly code: string;
  /** The reason after `ignore` in the fence; '' without a reason; undefined without `ignore`. */
  readonly ignored?: string;
  /** The expected output, from the `text` block that follows. */
  readonly output?: string;
}

const FENCE = /^([ \t]*)(`{3,})([^\n`]*)\n([\s\S]*?)^[ \t]*\2[ \t]*$/gm;

/** Text that may stand between a block and its output: up to 200 characters without a heading. */
const BETWEEN = /^(?!\s*#)[^#]{0,200}$/;

/**
 * The TypeScript blocks of a Markdown text that starts at `firstLine` of a file. One that is marked `continued` becomes
 * a part of the last one before it that is not ignored.
 */
export function blocksIn({ path, text }: Source, firstLine = 1): DocBlock[] {
  const fences = [...text.matchAll(FENCE)];
  const blocks: DocBlock[] = [];
  for (const [i, found] of fences.entries()) {
    const [whole, indent, , info, body] = found as unknown as [string, string, string, string, string];
    const [language, ...rest] = info.trim().split(/\s+/);
    if (language !== 'ts' && language !== 'typescript') continue;
    const line = firstLine + text.slice(0, found.index).split('\n').length;
    const next = fences[i + 1];
    const between = text.slice(found.index + whole.length, next?.index);
    const isOutput = next?.[3]?.trim() === 'text' && BETWEEN.test(between);
    const dedent = (block: string) => block.replaceAll(new RegExp(`^${indent}`, 'gm'), '');
    const block = {
      name: `${path}:${line}`,
      line,
      code: dedent(body),
      ...(rest[0] === 'ignore' && { ignored: rest.slice(1).join(' ') }),
      ...(isOutput && { output: dedent(next[4]!).trimEnd() }),
    };
    const last = blocks.findLastIndex(({ ignored }) => ignored === undefined);
    if (rest[0] === 'continued') blocks[last] = joined(blocks[last]!, block);
    else blocks.push(block);
  }
  return blocks;
}

/** Empty lines in place of the text between them keep the line numbers. */
function joined(first: DocBlock, next: DocBlock): DocBlock {
  const gap = '\n'.repeat(next.line - first.line - (first.code.split('\n').length - 1));
  const outputs = [first.output, next.output].filter((one) => one !== undefined);
  return { ...first, code: first.code + gap + next.code, ...(outputs.length > 0 && { output: outputs.join('\n') }) };
}

/** The TypeScript blocks in the TSDoc comments of a source file. */
export function exampleBlocks(file: Parsed): DocBlock[] {
  return file.comments
    .filter((comment) => comment.text.startsWith('*'))
    .flatMap((comment) => blocksIn({ path: file.path, text: docText(comment.text) }, file.lineOf(comment.start)));
}

/** The expected output of a `console.log(…)`, from a comment at the end of its line. */
export interface Claim {
  /** The position of the call in the code. */
  readonly start: number;
  /** The printed text. The texts of several calls are joined with `, then `. */
  readonly expected: string;
}

export function claimsIn({ name, code }: DocBlock): Claim[] {
  const file = parse({ path: `${name}.ts`, text: code });
  const calls = file.nodes.filter(
    (node) => node.type === 'CallExpression' && code.startsWith('console.log(', node.start),
  );
  return file.comments.flatMap((comment) => {
    const call = calls.findLast((node) => node.end <= comment.start);
    if (call === undefined || !code.startsWith('//', comment.start)) return [];
    const isAtEnd = /^[ \t;,)}\]]*$/.test(code.slice(call.end, comment.start));
    return isAtEnd ? [{ start: call.start, expected: comment.text.trim() }] : [];
  });
}

/** Whether the block is run, because it has an expected output. */
export function isRun(block: DocBlock): boolean {
  return block.ignored === undefined && (block.output !== undefined || claimsIn(block).length > 0);
}

/** The code of a block, changed so that it reports its output, and that of each claim, to `globalThis.docs[at]`. */
export function instrumented(block: DocBlock, at: number): string {
  let code = block.code;
  for (const [i, { start }] of [...claimsIn(block).entries()].toReversed())
    code = `${code.slice(0, start)}docs.claim(${i})${code.slice(start + 'console.log'.length)}`;
  return `const docs = globalThis.docs[${at}], console = docs.console; ${code}\nexport {};\n`;
}
