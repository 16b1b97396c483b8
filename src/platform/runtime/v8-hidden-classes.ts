const retained: object[] = [];

/**
 * Keeps an instance of a class whose instances are otherwise short-lived. When a full garbage collection finds no
 * instance, V8 drops the hidden class and all compiled code that depends on it, so the next thousands of transactions
 * are slow. On Node 26, `--trace-deopt` then says "embedded weak objects cleared". Call it at module level only.
 */
export function retainHiddenClass(instance: object): void {
  retained.push(instance);
}
