import { format } from 'oxfmt';
import { type Context, type SignatureReflection, UnknownType } from 'typedoc';
import ts from 'typescript';

const SIGNATURE = /^```signature\n([^]*?)\n```/gm;

/** Marks a code block as a signature, as opposed to an example. */
export const asSignature = (block: string): string => block.replace('```ts', '```signature');

/** Gives type parameters their constraints as written: TypeDoc spells out an alias such as `Tables`. */
export function keepConstraints(_: Context, signature: SignatureReflection, declaration?: ts.Node): void {
  if (declaration === undefined || !ts.isFunctionLike(declaration)) return;
  for (const [at, parameter] of (signature.typeParameters ?? []).entries()) {
    const written = declaration.typeParameters?.[at];
    if (written?.constraint) parameter.type = new UnknownType(written.constraint.getText());
    if (written?.default) parameter.default = new UnknownType(written.default.getText());
  }
}

/** Lays out the signatures in a page as in the source: TypeDoc breaks lines without regard to their length. */
export async function formatSignatures(page: string): Promise<string> {
  const blocks = await Promise.all([...page.matchAll(SIGNATURE)].map(([, code]) => formatted(code!)));
  return page.replaceAll(SIGNATURE, () => `\`\`\`ts\n${blocks.shift()}\n\`\`\``);
}

async function formatted(signature: string): Promise<string> {
  const line = signature.replaceAll(/\s+/g, ' ');
  const isMember = !/^(?:const|function|type) /.test(line);
  const source = isMember ? `interface Owner { ${line} }` : `declare ${line}`;
  const { code, errors } = await format('signature.ts', source, { printWidth: 96, singleQuote: true });
  if (errors.length > 0) return signature;
  return isMember
    ? code.split('\n').slice(1, -2).join('\n').replaceAll(/^ {2}/gm, '')
    : code.slice('declare '.length, -1);
}
