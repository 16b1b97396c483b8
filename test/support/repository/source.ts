import { parseSync } from 'vite';

/** A file of the repository: its path from the root, with forward slashes, and its text. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

/** A node of the syntax tree. Its fields depend on its `type`. */
export interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

/** An import by `import`, `export … from`, `import()` or `import('…').T`, also of types. */
export interface Import {
  readonly specifier: string;
  /** The imported names, as exported by the other file; `*` for all, `default` for the default export. */
  readonly names: readonly string[];
  readonly typeOnly: boolean;
  readonly line: number;
}

export interface Export {
  /** The exported name. */
  readonly name: string;
  /** The declared name, in this file or in the one that it is re-exported from. */
  readonly local: string;
  readonly kind: 'value' | 'type';
  /** The specifier of the other file if this is a re-export. */
  readonly from?: string;
  readonly line: number;
}

export interface Parsed extends Source {
  readonly root: Node;
  /** All nodes of the syntax tree, parents first. */
  readonly nodes: readonly Node[];
  readonly imports: readonly Import[];
  readonly exports: readonly Export[];
  readonly comments: readonly { readonly text: string; readonly start: number; readonly end: number }[];
  lineOf(position: number): number;
}

const TYPE_DECLARATIONS = new Set(['TSInterfaceDeclaration', 'TSTypeAliasDeclaration']);

/** Parses TypeScript with the parser of Vite. @throws if the text has syntax errors */
export function parse({ path, text }: Source): Parsed {
  const { program, module, comments, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path} does not parse: ${errors[0]!.message}`);
  const root = program as unknown as Node;
  const lineOf = (position: number) => text.slice(0, position).split('\n').length;
  const types = new Set<string>();
  for (const statement of root['body'] as Node[]) {
    const declared = (statement['declaration'] ?? statement) as Node;
    if (TYPE_DECLARATIONS.has(declared.type)) types.add((declared['id'] as { name: string }).name);
  }
  const exports: Export[] = [];
  const imports: Import[] = module.staticImports.map((found) => ({
    specifier: found.moduleRequest.value,
    names: found.entries.map((entry) => importedName(entry.importName)),
    typeOnly: found.entries.length > 0 && found.entries.every((entry) => entry.isType),
    line: lineOf(found.start),
  }));
  for (const found of module.staticExports)
    for (const entry of found.entries) {
      const from = entry.moduleRequest?.value;
      const line = lineOf(entry.start);
      const name = entry.exportName.kind === 'Default' ? 'default' : (entry.exportName.name ?? '*');
      const local = from === undefined ? (entry.localName.name ?? name) : importedName(entry.importName);
      const kind = entry.isType || types.has(local) ? 'type' : 'value';
      exports.push({ name, local, kind, line, ...(from !== undefined && { from }) });
      if (from !== undefined) imports.push({ specifier: from, names: [local], typeOnly: entry.isType, line });
    }
  const nodes: Node[] = [];
  addNodes(root, nodes);
  for (const node of nodes) {
    if (node.type !== 'ImportExpression' && node.type !== 'TSImportType') continue;
    const specifier = (node['source'] as Node | undefined)?.['value'];
    if (typeof specifier !== 'string') continue;
    imports.push({ specifier, names: ['*'], typeOnly: node.type === 'TSImportType', line: lineOf(node.start) });
  }
  const texts = comments.map(({ value, start, end }) => ({ text: value, start, end }));
  return { path, text, root, nodes, imports, exports, comments: texts, lineOf };
}

function importedName(entry: { readonly kind: string; readonly name?: string | null | undefined }): string {
  return entry.kind === 'Name' ? (entry.name ?? '*') : entry.kind === 'Default' ? 'default' : '*';
}

/** Adds a node and all its descendants, parents first. Not a generator: the repository has millions of nodes. */
function addNodes(node: Node, to: Node[]): void {
  to.push(node);
  for (const field in node) {
    const value = node[field];
    if (Array.isArray(value)) {
      for (const item of value) if (isNode(item)) addNodes(item, to);
    } else if (isNode(value)) addNodes(value, to);
  }
}

function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && typeof (value as Partial<Node>).type === 'string';
}

/** A top-level declaration, with the text of its TSDoc comment. */
export interface Declaration {
  readonly name: string;
  readonly type: string;
  readonly doc: string | undefined;
  readonly line: number;
}

/** The top-level declarations of a file, in order. An overloaded function has one for each overload. */
export function declarations(file: Parsed): Declaration[] {
  const found: Declaration[] = [];
  for (const statement of file.root['body'] as Node[]) {
    const declared = (statement['declaration'] ?? statement) as Node;
    const named = declared.type === 'VariableDeclaration' ? (declared['declarations'] as Node[]) : [declared];
    const comment = file.comments.findLast((c) => c.end <= statement.start);
    const touches = comment !== undefined && file.text.slice(comment.end, statement.start).trim() === '';
    const doc = touches && comment.text.startsWith('*') ? docText(comment.text) : undefined;
    for (const one of named) {
      const name = (one['id'] as { name?: string } | null | undefined)?.name;
      if (name !== undefined) found.push({ name, type: declared.type, doc, line: file.lineOf(statement.start) });
    }
  }
  return found;
}

/** The text of a TSDoc comment without its stars, with the same line numbers. */
export function docText(comment: string): string {
  return comment
    .split('\n')
    .map((line) => line.replace(/^\s*\*+ ?/, ''))
    .join('\n');
}
