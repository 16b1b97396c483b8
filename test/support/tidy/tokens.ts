import type { Node, Parsed, Source } from '../repository/source.js';

const COLUMNS_MAX = 120;
const DRAWERS = /^(utils?|helpers?|common|shared|misc)(\.|$)/;

/** Lines that are too long. */
export function widthProblems(files: readonly Source[]): string[] {
  return files.flatMap(({ path, text }) =>
    text
      .split('\n')
      .flatMap((line, i) =>
        line.length > COLUMNS_MAX ? [`${path}:${i + 1} has ${line.length} columns; ${COLUMNS_MAX} is the limit`] : [],
      ),
  );
}

/** Files and folders with names that do not describe their content. */
export function drawerProblems(paths: readonly string[]): string[] {
  return paths.filter((path) => path.split('/').some((part) => DRAWERS.test(part)));
}

/** Comments that mark unfinished work, and uses of the type `any`. */
export function markProblems(files: readonly Parsed[]): string[] {
  return files.flatMap((file) => [
    ...file.comments.flatMap(({ text, start }) => {
      const mark = /\b(TODO|FIXME|XXX)\b/.exec(text);
      return mark === null ? [] : [`${file.path}:${file.lineOf(start + mark.index)} says ${mark[1]}`];
    }),
    ...file.nodes
      .filter((node) => node.type === 'TSAnyKeyword')
      .map((node) => `${file.path}:${file.lineOf(node.start)} has the type any`),
  ]);
}

/** Declarations that put several variables on one line: `const [a, b] = [x, y]`. */
export function tupleProblems(files: readonly Parsed[]): string[] {
  const isTuple = (node: Node | null) =>
    node?.type === 'ArrayExpression' && (node['elements'] as Node[]).every(({ type }) => type !== 'SpreadElement');
  return files.flatMap((file) =>
    file.nodes
      .filter((node) => node.type === 'VariableDeclarator' && (node['id'] as Node).type === 'ArrayPattern')
      .filter((node) => isTuple(node['init'] as Node | null))
      .map((node) => `${file.path}:${file.lineOf(node.start)} declares several variables`),
  );
}

/** Calls that read the clock, except for `Date.now`, which oxlint reports. */
export function dateProblems(files: readonly Parsed[]): string[] {
  return files.flatMap((file) =>
    file.nodes
      .filter(
        (node) => /^(New|Call)/.test(node.type) && /^(new )?Date(\(\))?$/.test(file.text.slice(node.start, node.end)),
      )
      .map((node) => `${file.path}:${file.lineOf(node.start)} reads the clock`),
  );
}

/** Tests whose title contains `should`. */
export function testNameProblems(files: readonly Parsed[]): string[] {
  return files.flatMap((file) =>
    file.nodes.flatMap((node) => {
      if (node.type !== 'CallExpression') return [];
      const callee = file.text.slice((node['callee'] as Node).start, (node['callee'] as Node).end);
      const title = (node['arguments'] as Node[])[0];
      if (!/^(it|test|describe)\b/.test(callee) || title === undefined) return [];
      const name = file.text.slice(title.start, title.end);
      const isText = title.type === 'Literal' || title.type === 'TemplateLiteral';
      return isText && /\bshould\b/i.test(name) ? [`${file.path}:${file.lineOf(node.start)} is called ${name}`] : [];
    }),
  );
}

/** Names of paths and tools that exist only on the machine of a developer. */
export function privateProblems(files: readonly Source[]): string[] {
  // Split, so that this file does not contain them.
  const words = [['/wo', 'rk/'].join(''), ['far', 'm-'].join('')];
  return files.flatMap(({ path, text }) =>
    text
      .split('\n')
      .flatMap((line, i) => words.filter((word) => line.includes(word)).map((word) => `${path}:${i + 1} says ${word}`)),
  );
}

/** Documents that do not have exactly one top-level heading. Code blocks are ignored. */
export function headingProblems(files: readonly Source[]): string[] {
  return files.flatMap(({ path, text }) => {
    const prose = text.replace(/^(`{3,}|~{3,})[^\n]*\n[\s\S]*?^\1\s*$/gm, '');
    const count = [...prose.matchAll(/^# /gm)].length;
    return count === 1 ? [] : [`${path} has ${count} headings of the first level`];
  });
}
