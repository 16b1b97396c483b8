import { EXIT, Failure } from '../failure.js';

export function isPostgresUrl(text: string): boolean {
  return /^postgres(?:ql)?:\/\//i.test(text);
}

/** True for any URL, for `user:password@host`, and for libpq's `host=… password=…`. A drive such as `C:` is none. */
export function resemblesAddress(text: string): boolean {
  const isUrl = text.replace(/^[a-z]:/i, '').includes('://');
  return isUrl || /^[^/\\]{2,}:.*@/s.test(text) || /(?:^|[\s?&])password\s*=/i.test(text);
}

/** The URL without its password and parameters. Fails unless it is certain where the password ends. */
export function publicUrl(url: string): string {
  const [, scheme, authority = '', path = '', rest = ''] = /^(\w+:\/\/)([^/?#]*)([^?#]*)(.*)$/s.exec(url)!;
  const at = authority.lastIndexOf('@');
  const host = authority.slice(at + 1);
  // After a / ? or # in a password, `pg` would take the part before it for the host or port, and name that in errors.
  if (/[@#]|password=/i.test(path) || /[@#]/.test(rest) || !/^(?:\[[^\]]*\]|[^:=]*)(?::\d*)?$/.test(host))
    throw new Failure(
      EXIT.usage,
      'the URL is not valid: write postgres://user@host:port/database, and set PGPASSWORD. Within a password or a ' +
        'parameter of the URL, percent-encode / ? # and @',
    );
  const user = at < 0 ? '' : `${authority.slice(0, at).split(':')[0]}@`;
  return `${scheme}${user}${host}${path}`;
}

/** Where an argument can have a password: what comes before it, the password, and what ends it. */
const PASSWORDS = [
  /^\s*\S*?:\/+[^:]*(:)(.+)(@)/s,
  /^(?![a-z]:\\)[^:/\s]+(:)(?!\/)(.+)(@)/is, // not a path such as C:\app\@types
  /^(?:\s*\S*?|[\w-]+=.*?)(password=)(.+)/is,
];

/**
 * Removes the passwords of a command line from a message. Errors repeat an argument that is in the wrong place, as the
 * name of a command, an option, a table or a file.
 */
export function withoutPasswords(message: string, args: readonly string[]): string {
  let text = message;
  for (const arg of args) {
    for (const pattern of PASSWORDS) {
      const [, before, password, after = ''] = pattern.exec(arg) ?? [];
      if (password === undefined) continue;
      text = text.replaceAll(`${before}${password}${after}`, `${before}***${after}`);
    }
  }
  return text;
}
